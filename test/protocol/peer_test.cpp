// The protocol between servers, rule by rule, and a recorded conversation of nats-server's.
#include <fstream>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "protocol/peer/documents.hpp"
#include "test/catch.hpp"
#include "test/data_path.hpp"
#include "test/protocol/peer_rewrite.hpp"

using namespace troupe;

namespace {

peer_op read_peer(std::string_view in, const peer_parser_limits& limits = {}) {
  peer_op o;
  next_peer_op(in, limits, o);
  return o;
}

violation peer_error(std::string_view in, const peer_parser_limits& limits = {}) {
  const peer_op o = read_peer(in, limits);
  CHECK(o.kind == peer_op_kind::violation);
  return o.error;
}

std::vector<std::string> names_of(const name_list& list) {
  std::vector<std::string> out;
  for (const std::string_view name : list)
    out.emplace_back(name);
  return out;
}

/// What one side said on one connection.
struct said {
  std::string bytes;
  std::string account; // the route is dedicated to it
};

std::string document_again(const peer_op& o) {
  if (o.kind == peer_op_kind::info) {
    const auto info = parse_peer_info(o.argument);
    REQUIRE(info);
    return encode_peer_info(*info);
  }
  const auto connect = parse_peer_connect(o.argument);
  REQUIRE(connect);
  return encode_peer_connect(*connect);
}

/// Reads what was said and compares each operation with what this server would have written.
std::map<peer_op_kind, int> reread(const said& side) {
  std::map<peer_op_kind, int> count;
  const peer_parser_limits limits{.accounts = side.account.empty()};
  for (std::string_view rest = side.bytes; !rest.empty();) {
    const peer_op o = read_peer(rest, limits);
    const std::string_view line = rest.substr(0, rest.find('\r'));
    INFO(line);
    REQUIRE(o.consumed > 0);
    ++count[o.kind];
    if (o.kind == peer_op_kind::info || o.kind == peer_op_kind::connect) {
      CHECK(document_again(o) == o.argument.substr(0, o.argument.find_last_not_of(' ') + 1));
    } else {
      CHECK(test::rewrite(o) == rest.substr(0, o.consumed));
    }
    rest.remove_prefix(o.consumed);
  }
  return count;
}

} // namespace

TEST_CASE("Peer: a message names its account, reply and queue groups", "[protocol][peer]") {
  peer_op o = read_peer("RMSG ACC foo 5\r\nhello\r\n");
  REQUIRE(o.kind == peer_op_kind::message);
  CHECK(o.account == "ACC");
  CHECK(o.subject == "foo");
  CHECK(o.reply.empty());
  CHECK(o.queues.empty());
  CHECK(o.payload == "hello");
  CHECK(o.header_bytes == -1);
  CHECK(o.consumed == 23);

  o = read_peer("HMSG ACC foo + _INBOX.x workers others 12 14\r\nNATS/1.0\r\n\r\nhi\r\n");
  REQUIRE(o.kind == peer_op_kind::message);
  CHECK(o.reply == "_INBOX.x");
  CHECK(names_of(o.queues) == std::vector<std::string>{"workers", "others"});
  CHECK(o.header_bytes == 12);

  o = read_peer("LMSG edge ACC foo | workers 0 2\r\nhi\r\n");
  REQUIRE(o.kind == peer_op_kind::message);
  CHECK(o.leaf);
  CHECK(o.origin == "edge");
  CHECK(o.reply.empty());
  CHECK(names_of(o.queues) == std::vector<std::string>{"workers"});
}

TEST_CASE("Peer: a single token before the size is a reply, whatever it looks like",
          "[protocol][peer]") {
  CHECK(read_peer("RMSG A foo | 0\r\n\r\n").reply == "|");
  CHECK(read_peer("RMSG A foo + 0\r\n\r\n").reply == "+");
  CHECK(read_peer("RMSG A foo 7 0\r\n\r\n").reply == "7");
  CHECK(read_peer("RMSG A foo + r 0\r\n\r\n").reply == "r");
}

TEST_CASE("Peer: a dedicated route names no account", "[protocol][peer]") {
  const peer_parser_limits dedicated{.accounts = false};
  const peer_op message = read_peer("RMSG foo r 0\r\n\r\n", dedicated);
  CHECK(message.subject == "foo");
  CHECK(message.reply == "r");
  const peer_op interest = read_peer("RS+ foo q 3\r\n", dedicated);
  CHECK(interest.subject == "foo");
  CHECK(interest.queue == "q");
  CHECK(interest.weight == 3);
}

TEST_CASE("Peer: interest comes with the weight of its group", "[protocol][peer]") {
  peer_op o = read_peer("RS+ ACC orders.* workers 3\r\n");
  REQUIRE(o.kind == peer_op_kind::subscribe);
  CHECK(o.account == "ACC");
  CHECK(o.subject == "orders.*");
  CHECK(o.queue == "workers");
  CHECK(o.weight == 3);
  CHECK(read_peer("RS+ ACC foo q x\r\n").weight == 1);
  CHECK(read_peer("RS+ ACC foo q 0\r\n").weight == 1);
  CHECK(peer_error("RS+ ACC foo q\r\n") == violation::bad_arguments);
  CHECK(peer_error("RS+ ACC foo q 1 2\r\n") == violation::bad_arguments);
  CHECK(peer_error("RS+ ACC\r\n") == violation::bad_arguments);
  o = read_peer("RS- ACC foo q\r\n");
  REQUIRE(o.kind == peer_op_kind::unsubscribe);
  CHECK(o.queue == "q");
  CHECK(peer_error("RS- ACC foo q 1\r\n") == violation::bad_arguments);
}

TEST_CASE("Peer: interest of leaf nodes names their cluster", "[protocol][peer]") {
  CHECK(read_peer("LS+ edge ACC foo\r\n").origin == "edge");
  CHECK(read_peer("LS+ _ ACC foo\r\n").origin.empty());
  CHECK(read_peer("LS+ _ ACC foo\r\n").leaf);
  CHECK(read_peer("LS- edge ACC foo\r\n").subject == "foo");
  CHECK(read_peer("LS- ACC foo\r\n", {.origin_in_unsubscribe = false}).subject == "foo");
}

TEST_CASE("Peer: a message is read alike with its name in either case", "[protocol][peer]") {
  const std::vector<std::string> words{"",   " a",  " 2",  " 0",         " |",
                                       " +", "  b", "\tc", " 1234567890"};
  const auto fields = [](const peer_op& o) {
    const peer_op m = o.kind == peer_op_kind::message ? o : peer_op{};
    return std::tuple(o.kind, o.error, o.consumed, o.needed, m.leaf, m.origin, m.account, m.subject,
                      m.reply, m.queues.text(), m.argument, m.payload, m.header_bytes);
  };
  const peer_parser_limits limits =
      GENERATE(peer_parser_limits{}, peer_parser_limits{.max_payload = 1},
               peer_parser_limits{.accounts = false}, peer_parser_limits{.max_control_line = 1},
               peer_parser_limits{.accounts = false, .leaf_lines = true});
  const std::string_view name = GENERATE("Rr", "Hh", "Ll");
  size_t messages = 0;
  for (size_t n = 0; n < 59049; ++n) {
    std::string rest = "MSG";
    for (size_t digits = n; digits != 0; digits /= words.size())
      rest += words[digits % words.size()];
    rest += "\r\nxy\r\n";
    const std::string upper = name[0] + rest, lower = name[1] + rest;
    const peer_op usual = read_peer(upper, limits);
    if (fields(usual) != fields(read_peer(lower, limits))) FAIL(upper);
    if (usual.kind == peer_op_kind::message) ++messages;
  }
  CHECK((messages == 0) == (limits.max_payload == 1 || (limits.leaf_lines && name == "Rr")));
}

TEST_CASE("Peer: bad lines are refused", "[protocol][peer]") {
  CHECK(peer_error("PUB foo 0\r\n") == violation::unknown_op);
  CHECK(peer_error("RMSX") == violation::unknown_op);
  CHECK(peer_error("RMSG ACC foo\r\n") == violation::bad_arguments);
  CHECK(peer_error("RMSG ACC 5\r\n") == violation::bad_arguments);
  CHECK(peer_error("RMSG ACC foo x y 5\r\n") == violation::bad_arguments);
  CHECK(peer_error("RMSG ACC foo 9999999999\r\n") == violation::bad_arguments);
  CHECK(peer_error("RMSG ACC foo 2\r\nabc") == violation::unknown_op);
  CHECK(peer_error("HMSG ACC foo 5 4\r\n") == violation::bad_header_size);
  CHECK(peer_error("HMSG ACC foo x 4\r\n") == violation::bad_header_size);
  CHECK(peer_error("RMSG ACC foo 11\r\n", {.max_payload = 10}) == violation::payload_too_large);
  CHECK(peer_error("A+ \r\n") == violation::bad_arguments);
}

TEST_CASE("Peer: a line without an end is kept up to 16 control lines", "[protocol][peer]") {
  const std::string start = "RS+ ACC " + std::string(16 * 64 - 4, 'a');
  CHECK(read_peer(start, {.max_control_line = 64}).kind == peer_op_kind::need_more);
  CHECK(peer_error(start + "a", {.max_control_line = 64}) == violation::control_line_too_long);
}

TEST_CASE("Peer: a subject cannot hold the end of a line", "[protocol][peer]") {
  const peer_op o = read_peer("RMSG \nACC foo 0\r\n\r\n");
  REQUIRE(o.kind == peer_op_kind::message);
  CHECK(o.account == "ACC");
  CHECK(read_peer("RS+ ACC fo\ro\r\n").kind == peer_op_kind::violation);
}

TEST_CASE("Peer: interest is said as the peer understands it", "[protocol][peer]") {
  const peer_interest named{true, "edge", "ACC", "foo", "", 0};
  const peer_interest unnamed{true, "", "ACC", "foo", "", 0};
  const auto both = [](const peer_interest& interest, leaf_support support) {
    std::string out;
    append_subscribe(out, interest, support);
    append_unsubscribe(out, interest, support);
    return out;
  };
  CHECK(both(named, leaf_support::none) == "RS+ ACC foo\r\nRS- ACC foo\r\n");
  CHECK(both(named, leaf_support::announced) == "LS+ edge ACC foo\r\nLS- ACC foo\r\n");
  CHECK(both(named, leaf_support::withdrawn) == "LS+ edge ACC foo\r\nLS- edge ACC foo\r\n");
  CHECK(both(unnamed, leaf_support::withdrawn) == "RS+ ACC foo\r\nRS- ACC foo\r\n");
  CHECK(both(unnamed, leaf_support::clusterless) == "LS+ _ ACC foo\r\nLS- _ ACC foo\r\n");
}

TEST_CASE("Peer: a document of the wrong shape names the field", "[protocol][peer]") {
  CHECK(parse_peer_info(R"({"port":70000})").error().context
        == "INFO: field port has the wrong type");
  CHECK(parse_peer_info("[]").error().context == "INFO: not a JSON object");
  CHECK(parse_peer_connect(R"({"name":1})").error().context
        == "CONNECT: field name has the wrong type");
}

TEST_CASE("Peer: a conversation of nats-server is read and written as it was", "[protocol][peer]") {
  std::ifstream in(troupe::test::data_path("test/protocol/golden/routes.txt"));
  REQUIRE(in);
  std::map<std::string, said> sides; // "3>" is what the dialing side of connection 3 said
  for (std::string line; std::getline(in, line);) {
    const size_t blank = line.find(' ');
    const std::string side = line.substr(0, blank);
    if (side.find_first_of("<>") == side.npos) continue; // the end of a connection
    const std::string text = line.substr(blank + 1);
    sides[side].bytes.append(text).append(crlf);
    if (text.starts_with("INFO ") && !text.starts_with("INFO {\"server_id\":\"\"")) {
      const std::string account = parse_peer_info(std::string_view{text}.substr(5))->route_account;
      const std::string number = side.substr(0, side.size() - 1);
      if (!account.empty()) sides[number + ">"].account = sides[number + "<"].account = account;
    }
  }
  std::map<peer_op_kind, int> count;
  for (const auto& [name, side] : sides) {
    INFO("connection " << name);
    for (const auto& [kind, times] : reread(side))
      count[kind] += times;
  }
  for (const peer_op_kind kind :
       {peer_op_kind::message, peer_op_kind::subscribe, peer_op_kind::unsubscribe,
        peer_op_kind::ping, peer_op_kind::pong, peer_op_kind::connect, peer_op_kind::info}) {
    INFO(static_cast<int>(kind));
    CHECK(count[kind] > 0);
  }
}

TEST_CASE("Words: each byte counts, at each length", "[protocol][peer]") {
  CHECK(is_same_text({}, ""));
  for (size_t n = 1; n < 40; ++n) {
    const std::string plain(n, '\xff');
    CHECK(is_same_text(plain, std::string(plain)));
    CHECK_FALSE(is_same_text(plain, plain + '\xff'));
    CHECK_FALSE(has_blank_or_control(plain));
    for (size_t at = 0; at < n; ++at)
      for (const char c : {' ', '\t', '\r', '\n', '\0', '!'}) {
        std::string other = plain;
        other[at] = c;
        CHECK_FALSE(is_same_text(plain, other));
        CHECK(is_line_word(other) == (c == '\0' || c == '!'));
      }
  }
}

TEST_CASE("peer encoder: flaws of lines", "[protocol][peer]") {
  using word = std::string_view peer_message::*;
  const std::pair<word, std::string_view> words[] = {{&peer_message::origin, "origin"},
                                                     {&peer_message::account, "account"},
                                                     {&peer_message::subject, "subject"},
                                                     {&peer_message::reply, "reply"}};
  peer_message sound;
  sound.subject = "s";
  sound.queues = "one two";
  CHECK_FALSE(flaw_of(sound, 100));
  CHECK(flaw_of(sound, 20).part == "length");
  CHECK(flaw_of(peer_message{}, 100).part == "subject");
  for (const auto& [member, part] : words) {
    peer_message broken = sound;
    broken.*member = "a\r\nb";
    CHECK(flaw_of(broken, 100).part == part);
  }
  peer_interest interest;
  interest.subject = "s";
  CHECK_FALSE(flaw_of(interest, 100));
  interest.account = "a b";
  CHECK(flaw_of(interest, 100).part == "account");
  interest.queue = "one two";
  CHECK(flaw_of(interest, 100).part == "queue");
  CHECK(is_line_word(to_line_word(" a\t\r\nb ")));
  CHECK(from_line_word(to_line_word(" a\t\r\nb ")) == " a\t\r\nb ");
}
