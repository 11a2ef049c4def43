#include "config/subcommands.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <concepts>
#include <ranges>
#include <utility>

#include "config/command_help.hpp"
#include "config/duration.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/jetstream/stream_rules.hpp"
#include "protocol/subject/subject.hpp"
#include "protocol/text.hpp"
#include "protocol/text_list.hpp"

namespace troupe::config {
namespace {

using call = operator_command;

bool is_among_words(std::string_view word, std::string_view all) {
  return std::ranges::any_of(std::views::split(all, ' '),
                             [&](auto one) { return std::string_view(one) == word; });
}

/// Reads a whole text as a number, or returns NaN, which is in no range.
double read_flag_number(const std::string& text) {
  double n = 0;
  const char* const end = text.data() + text.size();
  const auto got = std::from_chars(text.data(), end, n);
  return got.ec == std::errc{} && got.ptr == end ? n : std::nan("");
}

// Each `store` and each `set_` function returns what its flag expects if `text` is not that.

std::string store(bool& to, const std::string&, std::string_view) {
  to = true;
  return {};
}

std::string store(std::string& to, const std::string& text, std::string_view value) {
  to = text;
  if (!text.empty()) return {};
  return value == "<file>" ? "a file" : value == "<filter>" ? "a subject" : "a name";
}

std::string store(int64_t& to, const std::string& text, std::string_view) {
  const double n = read_flag_number(text);
  if (n != std::floor(n) || n < 1 || n > 1e6) return "a whole number from 1 to 1000000";
  to = static_cast<int64_t>(n);
  return {};
}

std::string store(std::chrono::milliseconds& to, const std::string& text, std::string_view value) {
  const auto span = parse_duration(text);
  const double seconds =
      span ? std::chrono::duration<double>(*span).count() : read_flag_number(text);
  if (value == "<duration>" && !(seconds >= 0.001 && seconds <= 24 * 3600))
    return "a duration from 1ms to 24h, such as 90s or 5m";
  if (value == "<seconds>" && !(seconds >= 0.01 && seconds <= 1e6))
    return "seconds from 0.01 to 1000000, or a duration such as 500ms or 5m";
  to = std::chrono::milliseconds(std::llround(seconds * 1000));
  return {};
}

/// An empty text counts as one empty item.
std::vector<std::string> comma_items(const std::string& text) {
  if (text.empty()) return {""};
  return std::views::split(text, ',') | std::ranges::to<std::vector<std::string>>();
}

std::string set_accepted(call& out, const std::string& text) {
  for (const std::string& effect : comma_items(text))
    if (!is_among_words(effect, stop_effect_words))
      return "some of " + std::string(stop_effect_words) + ", parted by commas";
  out.accepted += (out.accepted.empty() ? "" : ",") + text;
  return {};
}

std::string set_sort(call& out, const std::string& text) {
  out.sort = text;
  return is_among_words(text, top_orders) ? "" : "one of " + std::string(top_orders);
}

std::string set_tags(call& out, const std::string& text) {
  for (const std::string& tag : comma_items(text))
    if (out.restore.tags.emplace_back(trim_blanks(tag)).empty()) return "tags, parted by commas";
  return {};
}

std::string set_subjects(call& out, const std::string& text) {
  for (const std::string& subject : comma_items(text))
    if (!is_valid_subject(out.restore.subjects.emplace_back(trim_blanks(subject))))
      return "subjects, parted by commas";
  return {};
}

std::string set_new_name(call& out, const std::string& text) {
  const size_t equals = text.rfind('=');
  const std::string from = text.substr(0, equals), to = text.substr(equals + 1);
  if (equals == std::string::npos || !is_asset_name(from) || !is_asset_name(to))
    return "two names of streams as OLD=NEW";
  return out.restore.names.emplace(from, to).second ? "" : "each stream once";
}

/// Makes the row of a flag. `target` is a `set_` function, or the member of operator_command or
/// restore_flags that gets the value. A flag with an empty `value` takes none.
template <class Target>
flag_help flag(const char* name, const char* value, Target target, const char* doc) {
  return {"", {name}, value, doc, [=](call& out, const std::string& text) {
            if constexpr (std::invocable<Target, call&>) return store(out.*target, text, value);
            else if constexpr (std::invocable<Target, restore_flags&>)
              return store(out.restore.*target, text, value);
            else return target(out, text);
          }};
}

std::vector<subcommand> server_commands(const flag_help& json, const flag_help& timeout) {
  const auto ca =
      flag("--tlscacert", "<file>", &call::ca_file, "Trust these authorities for https");
  const std::string address =
      "<address> is the monitoring port: a port, host:port or URL (default: 127.0.0.1:8222).\n"
      "For a login set TROUPE_MONITOR_LOGIN=user:password or TROUPE_MONITOR_TOKEN.\n";
  return {
      {"reload",
       "[<server>]",
       "Reload the configuration of a running server and print the result",
       "Exit code: 0 reloaded, 1 refused or no answer, 2 wrong use.\n",
       {json, timeout},
       "",
       {"127.0.0.1:8222", "/run/troupe/troupe.pid"}},
      {"status",
       "[<address>]",
       "Show the problems of a cluster, and a server's figures and links",
       address
           + "Exit code: 0 no critical problem, 1 no answer, 2 wrong use, 3 a critical problem. "
             "The code judges this server, or with --cluster every server.\n"
             "With --may-stop: 0 yes, 3 not yet, 4 only with --accept. <effects> is a list such as "
             "offline,lost: offline for one replica in files, no_quorum for two replicas, lost for "
             "one replica in memory.\n",
       {json, timeout, ca,
        flag("--cluster", "", &call::cluster,
             "Exit with the verdict on all servers of the cluster"),
        flag("--may-stop", "", &call::may_stop,
             "Show instead whether a stop of the server would harm a stream"),
        flag("--wait", "<duration>", &call::wait,
             "With --may-stop: wait this long for a yes, such as 5m"),
        flag("--accept", "<effects>", set_accepted,
             "With --may-stop: allow these effects of every stop")},
       "",
       {"127.0.0.1:8222", "--may-stop --wait 5m"}},
      {"top",
       "[<address>]",
       "Show problems, rates and connections until interrupted",
       address + "<order> is one of: " + std::string(top_orders) + ".\n",
       {json, timeout, ca,
        flag("--interval", "<seconds>", &call::interval,
             "Time between two screens, or a duration such as 500ms (default: 2)"),
        flag("--count", "<number>", &call::count, "End after this many screens"),
        flag("--sort", "<order>", set_sort, "Order of the connections (default: pending)"),
        flag("--limit", "<number>", &call::limit, "Rows to show (default: 20)"),
        flag("--actors", "", &call::actors,
             "Show the busiest actors and accounts instead of connections")},
       "",
       {"127.0.0.1:8222 --sort msgs_to"}},
  };
}

std::vector<subcommand> data_commands(const flag_help& json, const flag_help& timeout) {
  return {
      {"cluster",
       "<command> [<server>]",
       "Bootstrap, rescue or upgrade a JetStream cluster",
       "status: the same as `troupe status --cluster`.\n"
       "bootstrap: ends a server's wait for others. Use it on one server, and only if "
       "the missing ones have no streams of a cluster: two clusters with streams never merge.\n"
       "rescue <stream>|--all: a stream without a quorum goes on from its longest replica that is "
       "up. Messages that only the missing servers have are LOST. <stream> may be ACCOUNT/STREAM.\n"
       "upgrade: ends a rolling upgrade. It raises the protocol level and names what that enables; "
       "no server can go back afterwards. It refuses while a server is down or older.\n"
       "raise-level: raises the level as far as all servers speak it, and prints it.\n"
       "Exit code: 0 done, 1 refused or no answer, 2 wrong use.\n",
       {json, timeout, flag("--all", "", &call::all, "Rescue all streams, and the meta group")},
       "status bootstrap rescue upgrade raise-level",
       {"upgrade", "rescue SHOP/ORDERS"}},
      {"migrate",
       "[<server>]",
       "Move the streams of a running nats-server cluster to this one",
       "All servers of Troupe need `migrate: true` in their jetstream block, and routes to "
       "nats-server; all clients have to be at Troupe. Each stream pauses once. nats-server keeps "
       "its data. After an interruption or a failure, run it again.\n"
       "Exit code: 0 all were moved and compared, or could move; 1 not all; 2 wrong use.\n",
       {json, timeout,
        flag("--dry-run", "", &call::dry_run, "Check and list the streams, and change nothing"),
        flag("--account", "<name>", &call::account, "Only the streams of this account"),
        flag("--stream", "<name>", &call::stream,
             "Only this stream, and those that have to move with it"),
        flag("--force", "", &call::force, "Accept the risks that a run without it has named")},
       "",
       {"--dry-run", "--account SHOP --stream ORDERS"}},
      {"mqtt",
       "delete <client id> [<server>]",
       "Delete a stored MQTT session and its messages",
       "A connected client is closed, and its will is published. /mqttz lists the sessions. Any "
       "server "
       "of the cluster will do. Write -- before a client id that begins with a dash.\n"
       "Exit code: 0 deleted, 1 refused or no answer, 2 wrong use.\n",
       {json, timeout,
        flag("--account", "<name>", &call::account, "The session's account (default: $G)")},
       "delete",
       {"delete valve-7 --account PLANT"}},
  };
}

std::vector<subcommand> stream_commands(const flag_help& json, const flag_help& timeout) {
  const auto account =
      flag("--account", "<name>", &call::account, "Only the streams of this account");
  const auto stream = flag("--stream", "<name>", &call::stream, "Only the streams of this name");
  return {
      {"backup",
       "<directory> [<server>]",
       "Save all streams of a running server or its cluster",
       "The first run in a directory saves everything, and each later one what is new. Each run "
       "can be restored. A directory is encrypted from its first run on, or not at all.\n"
       "A failed run is a problem in `troupe status` until a run to that directory succeeds. Root "
       "writes as the directory's owner.\n"
       "Exit code: 0 all are saved and compared, 1 some are not, 2 wrong use.\n"
       "With --list: 0 all runs are listed, 1 there is none or one is unreadable.\n"
       "With --verify: 0 the run has all its streams intact, 1 it has not.\n",
       {json, timeout, account, stream,
        flag("--keep", "<number>", &call::keep,
             "Keep so many complete runs, and free older ones (default: all)"),
        flag("--key-file", "<file>", &call::key_file,
             "Encrypt with this key, from `openssl rand -base64 32`"),
        flag("--list", "", &call::list, "List the directory's runs instead; needs no server"),
        flag("--verify", "", &call::verify,
             "Read and check all files of a run instead; needs no server"),
        flag("--run", "<number>", &call::run, "With --verify: this run (default: the last)"),
        flag("--forget", "", &call::forget,
             "Drop the directory from the server's status instead; deletes no run")},
       "",
       {"/mnt/backups/troupe --keep 28", "/mnt/backups/troupe --list"}},
      {"restore",
       "<directory> [<server>]",
       "Restore the streams of a backup to a running server or its cluster",
       "The accounts have to exist. A stream that exists is only compared, so you can run it "
       "again. --account and --stream go by the names in the backup.\n"
       "Exit code: 0 all messages, configurations and consumers are there, 1 some are not, 2 wrong "
       "use.\n",
       {json, timeout, account, stream,
        flag("--run", "<number>", &call::run, "This run of the backup (default: the last)"),
        flag("--key-file", "<file>", &call::key_file, "The key of an encrypted backup"),
        flag("--rename", "<old>=<new>", set_new_name,
             "Give a stream another name; may be repeated"),
        flag("--subjects", "<list>", set_subjects, "With --stream: give it these subjects"),
        flag("--no-consumers", "", &restore_flags::no_consumers, "Leave the consumers out"),
        flag("--to-account", "<name>", &restore_flags::account, "Restore into this account"),
        flag("--cluster", "<name>", &restore_flags::cluster,
             "Replace each placement: in this cluster"),
        flag("--tag", "<list>", set_tags, "Replace each placement: on servers with these tags"),
        flag("--no-placement", "", &restore_flags::no_placement, "Remove each placement"),
        flag("--replicas", "<number>", &call::replicas, "Give each stream so many replicas"),
        flag("--dry-run", "", &call::dry_run, "Only read the backup through; needs no server")},
       "",
       {"/mnt/backups/troupe", "/mnt/backups/troupe --run 3 --stream ORDERS"}},
      {"redrive",
       "<stream> [<server>]",
       "Send the dead letters in a stream back to where they came from",
       "Each job goes to the consumer where it died, and then its letter is deleted.\n"
       "Exit code: 0 all are sent back, 1 some are not, 2 wrong use.\n",
       {json, timeout,
        flag("--account", "<name>", &call::account, "The stream's account (default: $G)"),
        flag("--subject", "<filter>", &call::subject, "Only the letters with such a subject"),
        flag("--origin", "<stream>", &call::origin,
             "Only those of this stream, also if no consumer fits them"),
        flag("--force", "", &call::force,
             "With --origin: also forged, transformed or sourced ones. May drop a backlog"),
        flag("--count", "<number>", &call::count, "At most so many"),
        flag("--dry-run", "", &call::dry_run, "Check and count them, and change nothing")},
       "",
       {"DEAD --account SHOP --dry-run"}},
  };
}

subcommand fail_subcommand(const flag_help& json, const flag_help& timeout) {
  const std::string kinds = joined(actor_kinds(), " ", &actor_kind::word);
  return {"fail",
          "<kind> [<server>]",
          "Make an actor of a running server fail, to test its supervision",
          "The server has to run with --allow_actor_failures. Of several actors the first by name "
          "fails. Some kinds stop the server, and a memory stream with one replica loses its "
          "messages.\nWith the kind `lane`, the next job of the lane that --name gives throws.\n"
          "<kind> is one of: "
              + kinds + ".\nExit code: 0 injected, 1 refused or no answer, 2 wrong use.\n",
          {json, timeout,
           flag("--name", "<words>", &call::actor, "Only an actor with these words in its name"),
           flag("--hang", "", &call::hang,
                "Hold the lane's jobs instead, until --release or the server's stop"),
           flag("--release", "", &call::release, "Let the lane work again")},
          kinds,
          {"stream --name ORDERS"}};
}

subcommand store_subcommand(const flag_help& json) {
  return {
      "store",
      "<command> <dir> [<stream>|<dir>]",
      "Check, dump or import the streams of a stopped server",
      "check <dir>: reads every record and names what is damaged.\n"
      "dump <dir> [<stream>]: prints streams, consumers and messages, a line of JSON for each.\n"
      "import <from> [<dir>]: copies the streams and consumers of nats-server, whose files stay "
      "as they are. A stream that <dir> has already is compared. The default <dir> is <from>.\n"
      "<dir> and <from> are the store_dir of a stopped server. Only import writes, and only to "
      "<dir>/troupe.\n"
      "Exit code: 0 done, 1 damage or an error, 2 wrong use.\n",
      {json,
       flag("--config", "<file>", &call::config_file,
            "The configuration file, for the key of an encrypted store; also -c"),
       flag("--replace", "", &call::replace,
            "With import: put a stream of <dir> aside if nats-server's differs"),
       flag("--force", "", &call::force,
            "With import: go on without what a crashed nats-server would recover")},
      "check dump import",
      {"check /var/lib/troupe", "import /var/lib/nats /var/lib/troupe"}};
}

subcommand cold_subcommand(const flag_help& json) {
  return {
      "cold",
      "<command> [<prefix>|<object>] [<server>]",
      "Check, claim or recover from the cold store",
      "check: shows the claims and each stream's prefix. A stream's leader also names its "
      "missing and unknown objects.\n"
      "claim: deletes the claims of other clusters and copies. Stop their servers first.\n"
      "recover <prefix>|--all: brings a stream back from its objects, without its local "
      "messages and consumers. --all leaves deleted streams out.\n"
      "drop <object>: gives up a missing or damaged object, on its stream's leader. Its "
      "messages are LOST.\n"
      "Exit code: 0 done, 1 refused, incomplete or no answer, 2 wrong use.\n",
      {json,
       flag("--timeout", "<seconds>", &call::timeout, "Time to wait for the result (default: 1h)"),
       flag("--all", "", &call::all, "Recover all prefixes that have no stream")},
      "check claim recover drop",
      {"check", "recover --all"}};
}

subcommand access_subcommand(const flag_help& json) {
  return {"access",
          "-c <file> --user <name>|--token-file <file>",
          "Show the rights of a user or token, or why its login fails",
          "It needs no running server. For a token it fetches the issuer's keys.\n"
          "Exit code: 0 rights shown, 1 the login fails or cannot be judged, 2 wrong use.\n",
          {json, flag("--config", "<file>", &call::config_file, "The configuration file; also -c"),
           flag("--user", "<name>", &call::user, "A user or public nkey of that file"),
           flag("--token-file", "<file>", &call::token_file,
                "An issuer's token, a user JWT or a .creds file")},
          "",
          {"-c /etc/troupe/troupe.conf --user billing"}};
}

std::vector<subcommand> make_subcommands() {
  const auto json =
      flag("--json", "", &call::json, "Print each result or error as one line of JSON");
  const auto timeout = flag("--timeout", "<seconds>", &call::timeout,
                            "Time to wait for an answer, or a duration such as 5m (default: 30)");
  std::vector<subcommand> all = server_commands(json, timeout);
  std::ranges::move(stream_commands(json, timeout), std::back_inserter(all));
  std::ranges::move(data_commands(json, timeout), std::back_inserter(all));
  all.push_back(cold_subcommand(json));
  all.push_back(store_subcommand(json));
  all.push_back(access_subcommand(json));
  all.push_back(fail_subcommand(json, timeout));
  for (subcommand& command : all)
    if (command.arguments.contains("<server>"))
      command.description.insert(
          0,
          "<server> is a host:port as for `troupe status`, a pid or a pid file (default: the only "
          "server). Run the command on that server's machine, as root or as the server's user.\n");
  return all;
}

/// Returns what is wrong with the options of `troupe backup` as a whole.
std::string check_backup_options(const operator_command& out) {
  const auto modes = std::ranges::count(std::array{out.list, out.verify, out.forget}, true);
  if (modes > 1) return "give only one of --list, --verify and --forget";
  if (modes > 0 && out.keep > 0) return "--keep belongs to a run that saves";
  if (out.run > 0 && !out.verify) return "--run belongs to --verify";
  if (out.list && !(out.account.empty() && out.stream.empty()))
    return "--list takes no --account or --stream";
  if ((out.list || out.verify) && !out.target.empty())
    return "unexpected argument " + go_quote(out.target) + ": this needs no server";
  return {};
}

/// Takes the arguments behind the verb of `troupe store`. Returns what is wrong with them.
std::string set_store_words(operator_command& out, std::span<const std::string> words) {
  const bool imports = out.verb == "import";
  if ((out.replace || out.force) && !imports) return "--replace and --force belong to import";
  if (words.empty() || words[0].empty()) return "name the store_dir";
  const size_t max_words = out.verb == "check" ? 1 : 2;
  if (words.size() > max_words || words.back().empty())
    return "unexpected argument " + go_quote(words.back());
  out.directory = imports ? words.back() : words[0];
  if (imports) out.import_from = words[0];
  else if (words.size() > 1) out.stream = words[1];
  return {};
}

/// The arguments that are no flags. Returns what is wrong with them.
std::string set_command_words(operator_command& out, const subcommand& command,
                              std::span<const std::string> words) {
  if (!command.verbs.empty()) {
    if (words.empty()) return out.help ? "" : "name a command: " + command.verbs;
    if (!is_among_words(words[0], command.verbs))
      return "unknown command " + go_quote(words[0]) + suggest_verb(command, words[0]);
    out.verb = words[0];
    words = words.subspan(1);
  }
  if (out.name == "store") return out.help ? "" : set_store_words(out, words);
  if (out.all && out.verb != "rescue" && out.verb != "recover")
    return out.name == "cold" ? "--all belongs to recover" : "--all belongs to rescue";
  if ((out.verb == "recover" || out.verb == "drop") && !out.all && !out.help) {
    if (words.empty() || words[0].empty() || words[0] == "*")
      return out.verb == "drop" ? "name an object" : "name a prefix, or give --all";
    out.stream = words[0];
    words = words.subspan(1);
  }
  if ((out.hang || out.release) && out.verb != "lane") return "--hang and --release belong to lane";
  if (!out.may_stop && (out.wait.count() > 0 || !out.accepted.empty()))
    return "--wait and --accept belong to --may-stop";
  if (out.may_stop && out.cluster) return "--may-stop is about one server, not the cluster";
  if (out.hang && out.release) return "give either --hang or --release";
  if (out.verb == "rescue" && !out.all && !out.help) {
    if (words.empty() || words[0].empty() || words[0] == "*") return "name a stream, or give --all";
    out.stream = words[0];
    words = words.subspan(1);
  }
  if (out.verb == "delete" && !out.help) {
    if (words.empty() || words[0].empty()) return "name a client id";
    out.client_id = words[0];
    words = words.subspan(1);
  }
  if (out.name == "access" && !out.help) {
    if (!words.empty()) return "it takes only flags"; // not shown: the word may be a token
    if (out.config_file.empty()) return "name the configuration file with -c";
    if (out.user.empty() == out.token_file.empty()) return "give either --user or --token-file";
  }
  const bool redrives = out.name == "redrive";
  if ((redrives || out.name == "backup" || out.name == "restore") && !out.help) {
    if (words.empty() || words[0].empty()) return redrives ? "name a stream" : "name a directory";
    (redrives ? out.stream : out.directory) = words[0];
    words = words.subspan(1);
  }
  for (const std::string& word : words) {
    // An empty one is mostly a variable that is not set: the default may be another server.
    if (word.empty() || !out.target.empty()) return "unexpected argument " + go_quote(word);
    out.target = word;
  }
  if (out.restore.no_placement && out.restore.has_placement())
    return "--no-placement excludes --cluster and --tag";
  if (!out.restore.subjects.empty() && out.stream.empty()) return "--subjects needs --stream";
  return out.name == "backup" ? check_backup_options(out) : "";
}

} // namespace

const std::vector<subcommand>& subcommands() {
  static const std::vector<subcommand> all = make_subcommands();
  return all;
}

const std::vector<actor_kind>& actor_kinds() {
  static const std::vector<actor_kind> all{
      {"stream", {"stream"}},
      {"consumer", {"consumer"}},
      {"meta", {"meta"}},
      {"cold", {"cold"}},
      {"link", {"link"}},
      {"listener", {"listener"}},
      {"connection", {"client", "mqtt client"}},
      {"signals", {"signals"}},
      {"reload", {"reload"}},
      {"issuers", {"issuers"}},
      {"workers", {"workers"}},
      {"lane", {}},
      {"login-worker", {"login worker"}},
      {"handshake-worker", {"handshake worker"}},
      {"auth-callout", {"auth callout"}},
      {"mqtt-channel", {"mqtt channel"}},
      {"retained-memory", {"mqtt retained memory"}},
      {"monitor", {}},
      {"shard", {"shard"}},
      {"node", {"node"}},
      {"account", {"account"}},
      {"link-shard", {"links"}},
      {"hub", {"clients"}},
      {"cluster", {"cluster"}},
      {"gateways", {"gateways"}},
      {"leafnodes", {"leafnodes"}},
      {"link-directory", {"link directory"}},
      {"system", {"system"}},
      {"raft-port", {"raft port"}},
      {"raft-liveness", {"raft liveness"}},
  };
  return all;
}

const subcommand* find_subcommand(std::string_view name) {
  for (const subcommand& one : subcommands())
    if (one.name == name) return &one;
  return nullptr;
}

const flag_help* find_command_flag(std::string_view spelling) {
  for (const subcommand& command : subcommands())
    for (const flag_help& one : command.flags)
      if (one.spellings.front() == spelling) return &one;
  return nullptr;
}

result<operator_command> parse_operator_command(std::span<const std::string> args) {
  const auto wrong = [](std::string why) { return troupe::error{errc::malformed, std::move(why)}; };
  const subcommand* command = args.empty() ? nullptr : find_subcommand(args[0]);
  if (command == nullptr) return wrong("no such command");
  operator_command out;
  out.name = args[0];
  if (out.name == "mqtt" || out.name == "redrive") out.account = "$G";
  if (out.name == "cold") out.timeout = std::chrono::hours(1);
  std::vector<std::string> words;
  for (size_t i = 1; i < args.size(); ++i) {
    const std::string& arg = args[i];
    if (arg == "--") {
      words.insert(words.end(), args.begin() + static_cast<ptrdiff_t>(i) + 1, args.end());
      break;
    }
    if (out.name == "cluster" && words.empty() && arg == "status") {
      out.name = arg;
      out.cluster = true;
      command = find_subcommand(arg);
      continue;
    }
    if (!arg.starts_with('-')) {
      words.push_back(arg);
      continue;
    }
    const size_t equals = arg.find('=');
    std::string name = (arg.starts_with("--") ? "" : "-") + arg.substr(0, equals);
    if (name == "--c") name = "--config";
    if (name == "--h" || name == "--help") {
      out.help = true;
      continue;
    }
    const auto row = std::ranges::find(command->flags, name,
                                       [](const flag_help& f) { return f.spellings.front(); });
    if (row == command->flags.end()) // shown without its value, which may be secret
      return wrong("unknown flag " + go_quote(arg.substr(0, equals))
                   + suggest_flag(*command, name));
    if (row->value.empty() && equals != arg.npos) return wrong(name + " takes no value");
    std::string value;
    if (equals != arg.npos) value = arg.substr(equals + 1);
    else if (!row->value.empty() && ++i < args.size()) value = args[i];
    if (std::string wanted = row->set(out, value); !wanted.empty())
      return wrong(wanted.insert(0, name + " takes ") + ", not " + go_quote(value));
  }
  if (std::string why = set_command_words(out, *command, words); !why.empty())
    return wrong(std::move(why));
  return out;
}

std::string monitor_url(std::string_view target) {
  const std::string text(target.empty() ? "8222" : trim(target, "/"));
  if (std::ranges::all_of(text, is_digit)) return "http://127.0.0.1:" + text;
  return text.find("://") == text.npos ? "http://" + text : text;
}

} // namespace troupe::config
