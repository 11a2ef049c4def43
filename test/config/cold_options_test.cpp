#include "config/load.hpp"
#include "test/catch.hpp"

using namespace troupe::config;
using namespace std::chrono_literals;

namespace {

using variables = std::map<std::string, std::string>;

/// Only reads the text: nothing asks an endpoint.
load_result load_cold_text(const std::string& block, const std::string& beside = "",
                           const variables& known = {}) {
  parse_environment env;
  env.get_env = [&](const std::string& name) {
    return known.contains(name) ? std::optional(known.at(name)) : std::nullopt;
  };
  const auto tree = parse("jetstream { cold_storage {\n" + block + "\n}\n" + beside + "\n}\n"
                              + "accounts { SHOP { jetstream: enabled } }\n",
                          "t.conf", env);
  REQUIRE_FALSE(tree.failure);
  return load(tree.root, {}, &env);
}

cold_options cold_options_in(const std::string& block, const variables& known = {}) {
  const load_result loaded = load_cold_text(block, "", known);
  INFO(loaded.to_string());
  REQUIRE(loaded.errors.empty());
  return loaded.options.cold.value();
}

credential_source cold_source_in(const std::string& text, const variables& known = {}) {
  return std::get<s3_options>(cold_options_in("url: 's3://b', " + text, known).place).credentials;
}

} // namespace

TEST_CASE("cold_storage: a folder needs only its url, and no tenant gets a share",
          "[config][cold]") {
  const cold_options cold = cold_options_in("url: 'file:///mnt//cold/'");
  CHECK(std::get<std::string>(cold.place) == "/mnt/cold");
  CHECK(cold.accounts == decltype(cold.accounts){{"$G", -1}});
  CHECK(load_cold_text("url: 'file:///c'").notices.at(0).text.contains("add accounts"));
}

TEST_CASE("cold_storage: each option takes effect", "[config][cold]") {
  const cold_options cold = cold_options_in(
      "url: 's3://acme/a/b/', region: eu-1, endpoint: 'http://127.0.0.1:9/', tls { insecure: true "
      "}, "
      "credentials { access_key: a, secret_key: s, session_token: t }, key: k, prev_key: p, "
      "accounts { SHOP: 20TB, '*': -1 }, memory: 32MB, delete_after: '3h', read_only: true");
  s3_options place = std::get<s3_options>(cold.place);
  CHECK(place.tls.value().insecure);
  place.tls.reset();
  CHECK(place
        == s3_options{"acme", "a/b", "eu-1", "http://127.0.0.1:9", {}, fixed_keys{"a", "s", "t"}});
  CHECK((cold.key == "k" && cold.prev_key == "p" && cold.read_only));
  CHECK(cold.accounts == decltype(cold.accounts){{"SHOP", int64_t{20} << 40}, {"*", -1}});
  CHECK((cold.memory == 32 << 20 && cold.delete_after == 3h));
}

TEST_CASE("cold_storage: the named source takes what it lacks from AWS's variables",
          "[config][cold]") {
  const variables pod{{"AWS_ROLE_ARN", "arn"},
                      {"AWS_WEB_IDENTITY_TOKEN_FILE", "/web"},
                      {"AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://127.0.0.1:9/v1"},
                      {"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", "/pod"}};
  CHECK(cold_source_in("endpoint: 'http://127.0.0.1:8', credentials: web_identity", pod)
        == credential_source{web_identity_source{"http://127.0.0.1:8", "arn", "/web"}});
  CHECK(cold_source_in("credentials: container", pod)
        == credential_source{container_source{"http://127.0.0.1:9/v1", "/pod"}});
  CHECK(cold_source_in("credentials { source: instance, endpoint: 'http://[::1]:7/' }", pod)
        == credential_source{instance_source{"http://[::1]:7"}});
}

TEST_CASE("cold_storage: each fault has one error, with its remedy and no secret",
          "[config][cold]") {
  const std::string keys = ", credentials { access_key: a, secret_key: s3cret }";
  const std::string bucket = "url: 's3://b', endpoint: 'http://127.0.0.1:9'";
  const std::map<std::string, std::string> cases{
      {"key: s3cret", "needs a url"},
      {"url: 'https://u:s3cret@b'", "needs a url"},
      {"url: 'file://cold'", "needs a url"},
      {"url: 'file:///a/..'", "a folder of its own"},
      {"url: 'file:///c', region: r", "only with an s3:// url"},
      {"url: 'file:///c', memory: 15MB", "at least 16MB"},
      {"url: 'file:///c', delete_after: '179m'", "at least \"3h\""},
      {"url: 'file:///c', key: ''", "key is empty"},
      {"url: 'file:///c', accounts { SHOPS: 1GB }", "unknown account \"SHOPS\""},
      {"url: 'file:///c', accounts { SHOP: 0 }", "a size such as"},
      {"url: 'file:///c', bucket: b", "unknown field"},
      {"url: 's3://u:s3cret@b'" + keys, "letters, digits"},
      {"url: 's3://b/a/../c'" + keys, "letters, digits"},
      {"url: 's3://b--x-s3'" + keys, "directory bucket"},
      {"url: 's3://b', region: 'a/b'" + keys, "a region such as"},
      {"url: 's3://b', endpoint: 'http://u:s3cret@127.0.0.1'" + keys, "without a login"},
      {"url: 's3://b', endpoint: 'http://127.0.0.1/b'" + keys, "without a path"},
      {bucket, "needs credentials"},
      {bucket + ", credentials: s3cret", "needs credentials"},
      {bucket + ", credentials { access_key: a }", "\"secret_key\" in credentials"},
      {bucket + ", credentials { access_key: 'a s3cret', secret_key: s }", "without blanks"},
      {bucket + ", credentials: container", "\"endpoint\" in credentials"},
      {bucket + ", credentials { source: web_identity, role_arn: r }", "\"token_file\""},
      {bucket + ", credentials { access_key: a, secret_key: s3cret, role_arn: r }", "is not for"}};
  for (const auto& [text, why] : cases) {
    const load_result loaded = load_cold_text(text);
    const std::string errors = loaded.to_string();
    INFO(text << "\n" << errors);
    CHECK(loaded.errors.size() == 1);
    CHECK(errors.contains(why));
    CHECK_FALSE(errors.contains("s3cret"));
  }
  CHECK(load_cold_text("url: 'file:///c'", "key: s3cret").to_string().contains("needs a key"));
  CHECK(load_cold_text("url: 'file:///c', key: k", "key: s3cret").errors.empty());
}

TEST_CASE("cold_storage: the folder may lie beside the store's, but not in it", "[config][cold]") {
  const auto is_valid = [](const std::string& folder) {
    const auto loaded = load_cold_text("url: 'file://" + folder + "'", "store_dir: '/data/'");
    return static_cast<bool>(validate(loaded.options));
  };
  CHECK(is_valid("/data/troupe-cold"));
  CHECK_FALSE(is_valid("/data/troupe"));
  CHECK_FALSE(is_valid("/data/x/../troupe/cold"));
}
