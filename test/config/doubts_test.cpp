#include "config/doubts.hpp"
#include "config/load.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace troupe::config;

namespace {

parse_environment world_of_file(const std::string& text) {
  return {[text](const std::string& path) -> result<std::string> {
            if (path == "d.conf") return text;
            return troupe::error{errc::not_found, "open " + path + ": no such file or directory"};
          },
          nullptr};
}

/// The notices about a file, one a line.
std::string doubts_about(const std::string& text) {
  auto loaded = load_file("d.conf", world_of_file(text));
  CHECK(loaded.to_string() == "");
  std::string out;
  for (auto& one : loaded.notices)
    out += one.to_string() + "\n";
  return out;
}

std::string problem_between(const std::string& text) {
  auto loaded = load_file("d.conf", world_of_file(text));
  auto valid = validate(loaded.options);
  return valid ? "" : valid.error().context;
}

} // namespace

TEST_CASE("doubts: characters that nobody sees are named with their place, but no secret",
          "[config]") {
  CHECK(doubts_about("server_name: caf\xC3\xA9\nserver_tags: [\"it\xE2\x80\x99s\"]\n") == "");
  CHECK(doubts_about("authorization {\n  user: a\n  password: \"s3cr3t\xC2\xA0\"\n}")
        == "d.conf:3:3: \"password\" has a no-break space (U+00A0) in it: is that meant?\n");
  CHECK(doubts_about("accounts {\n \"A\xE2\x80\x93"
                     "B\" { users: [ {user: a, password: b} ] }\n}")
        == "d.conf:2:3: the name \"A\xE2\x80\x93"
           "B\" has a typographic dash (U+2013) in it: is that meant?\n");
  CHECK(doubts_about("authorization { user: a, password: ' x' }")
        == "d.conf:1:25: \"password\" begins or ends with a blank, which counts\n");
}

TEST_CASE("doubts: a bcrypt hash that no password fits", "[config]") {
  const std::string hash = "$2a$11$W2zko751KUvVy59mUTWmpOdWjpEm5qhcCZRd05GjI/sSOT.xtiHyG";
  auto about = [](const std::string& text) {
    return doubts_about("authorization { user: a, password: " + text + " }");
  };
  CHECK(about(hash) == "");
  CHECK(about(hash.substr(0, 50)).find("has 60 characters, not 50") != std::string::npos);
  CHECK(about('"' + hash.substr(0, 59) + "_\"").find("only letters") != std::string::npos);
}

TEST_CASE("doubts: the same option twice, of one file or of two", "[config]") {
  CHECK(doubts_about("max_payload: 1000\n\nmax_payload: 2000")
        == "d.conf:3:1: \"max_payload\" stands here again and replaces what d.conf:1:0 says\n");
}

TEST_CASE("doubts: options that let in more than they seem to", "[config]") {
  auto about = [](const server_options& o) {
    std::string out;
    for (auto& one : find_doubtful_options(o))
      out += one.text;
    return out;
  };
  server_options o;
  CHECK(about(o) == "");
  o.authorization.defined = true;
  CHECK(about(o).find("everybody may connect") != std::string::npos);
  o.tls = tls_options{};
  o.tls->verify = true;
  CHECK(about(o) == "");
  o.tls.reset();
  o.authorization.user = "a";
  CHECK(about(o) == "");
  o.authorization.default_permissions = permissions{};
  CHECK(about(o).find("its only user, \"a\"") != std::string::npos);
  o = {};
  o.operators.trusted_keys = {"O"};
  CHECK(about(o).find("no system account") != std::string::npos);
  o.system_account = "A";
  CHECK(about(o) == "");
}

TEST_CASE("doubts: route permissions that keep JetStream from replicating", "[config]") {
  const auto warns = [](bool jetstream, const permissions& rules) {
    server_options o;
    o.jetstream = jetstream;
    o.cluster.perms = rules;
    return !find_doubtful_options(o).empty();
  };
  const auto imports = [](subject_permission rules) { return permissions{rules, {}, {}}; };
  const auto exports = [](subject_permission rules) { return permissions{{}, rules, {}}; };
  CHECK(warns(true, imports({{}, {"$NRG.>"}})));
  CHECK(warns(true, exports({{}, {"*.T.*.7"}})));
  CHECK(warns(true, exports({{"orders.>"}, {}})));
  CHECK(!warns(false, imports({{}, {"$NRG.>"}})));
  CHECK(!warns(true, imports({{"orders.>", "$NRG.>"}, {"$NRG.V.>"}})));
  CHECK(!warns(true, exports({{}, {"internal.>"}})));
}

TEST_CASE("validate: what asks for protection never starts open", "[config]") {
  CHECK(problem_between("authorization { password: x }").find("no user") != std::string::npos);
  CHECK(problem_between("resolver: MEM").find("operator") != std::string::npos);
  CHECK(problem_between("resolver: MEM\nauthorization { user: a, password: x }") == "");
}
