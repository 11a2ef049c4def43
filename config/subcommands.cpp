#include "config/subcommands.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <utility>

#include "config/command_help.hpp"
#include "config/duration.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/text.hpp"

namespace troupe::config {
namespace {

flag_help flag(const char* name, const char* value, const char* doc) {
  return {"", {name}, value, doc};
}

std::vector<subcommand> server_commands(const flag_help& json, const flag_help& timeout) {
  const auto ca = flag("--tlscacert", "<file>", "Trust these authorities for https");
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
        flag("--cluster", "", "Exit with the verdict on all servers of the cluster"),
        flag("--may-stop", "", "Show instead whether a stop of the server would harm a stream"),
        flag("--wait", "<duration>", "With --may-stop: wait this long for a yes, such as 5m"),
        flag("--accept", "<effects>", "With --may-stop: allow these effects of every stop")},
       "",
       {"127.0.0.1:8222", "--may-stop --wait 5m"}},
      {"top",
       "[<address>]",
       "Show problems, rates and connections until interrupted",
       address + "<order> is one of: " + std::string(top_orders) + ".\n",
       {json, timeout, ca,
        flag("--interval", "<seconds>",
             "Time between two screens, or a duration such as 500ms (default: 2)"),
        flag("--count", "<number>", "End after this many screens"),
        flag("--sort", "<order>", "Order of the connections (default: pending)"),
        flag("--limit", "<number>", "Rows to show (default: 20)"),
        flag("--actors", "", "Show the busiest actors and accounts instead of connections")},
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
       "bootstrap, or found: ends a server's wait for others. Use it on one server, and only if "
       "the missing ones have no streams of a cluster: two clusters with streams never merge.\n"
       "rescue <stream>|--all: a stream without a quorum goes on from its longest replica that is "
       "up. Messages that only the missing servers have are LOST. <stream> may be ACCOUNT/STREAM.\n"
       "upgrade: ends a rolling upgrade. It raises the protocol level and names what that enables; "
       "no server can go back afterwards. It refuses while a server is down or older.\n"
       "raise-level: raises the level as far as all servers speak it, and prints it.\n"
       "Exit code: 0 done, 1 refused or no answer, 2 wrong use.\n",
       {json, timeout, flag("--all", "", "Rescue all streams, and the meta group")},
       "status bootstrap found rescue upgrade raise-level",
       {"upgrade", "rescue SHOP/ORDERS"}},
      {"migrate",
       "[<server>]",
       "Move the streams of a running nats-server cluster to this one",
       "All servers of Troupe need `migrate: true` in their jetstream block, and routes to "
       "nats-server; all clients have to be at Troupe. Each stream pauses once. nats-server keeps "
       "its data. After an interruption or a failure, run it again.\n"
       "Exit code: 0 all were moved and compared, or could move; 1 not all; 2 wrong use.\n",
       {json, timeout, flag("--dry-run", "", "Check and list the streams, and change nothing"),
        flag("--account", "<name>", "Only the streams of this account"),
        flag("--stream", "<name>", "Only this stream, and those that have to move with it"),
        flag("--force", "", "Accept the risks that a run without it has named")},
       "",
       {"--dry-run", "--account SHOP --stream ORDERS"}},
      {"mqtt",
       "delete <client id> [<server>]",
       "Delete a stored MQTT session and its messages",
       "A connected client is closed, and its will is published. /mqttz lists the sessions. Any "
       "server "
       "of the cluster will do. Write -- before a client id that begins with a dash.\n"
       "Exit code: 0 deleted, 1 refused or no answer, 2 wrong use.\n",
       {json, timeout, flag("--account", "<name>", "The session's account (default: $G)")},
       "delete",
       {"delete valve-7 --account PLANT"}},
  };
}

std::vector<subcommand> stream_commands(const flag_help& json, const flag_help& timeout) {
  const auto account = flag("--account", "<name>", "Only the streams of this account");
  const auto stream = flag("--stream", "<name>", "Only the streams of this name");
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
        flag("--keep", "<number>",
             "Keep so many complete runs, and free older ones (default: all)"),
        flag("--key-file", "<file>", "Encrypt with this key, from `openssl rand -base64 32`"),
        flag("--list", "", "List the directory's runs instead; needs no server"),
        flag("--verify", "", "Read and check all files of a run instead; needs no server"),
        flag("--run", "<number>", "With --verify: this run (default: the last)"),
        flag("--forget", "",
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
        flag("--run", "<number>", "This run of the backup (default: the last)"),
        flag("--key-file", "<file>", "The key of an encrypted backup"),
        flag("--rename", "<old>=<new>", "Give a stream another name; may be repeated"),
        flag("--subjects", "<list>", "With --stream: give it these subjects"),
        flag("--no-consumers", "", "Leave the consumers out"),
        flag("--to-account", "<name>", "Restore into this account"),
        flag("--cluster", "<name>", "Replace each placement: in this cluster"),
        flag("--tag", "<list>", "Replace each placement: on servers with these tags"),
        flag("--no-placement", "", "Remove each placement"),
        flag("--replicas", "<number>", "Give each stream so many replicas"),
        flag("--dry-run", "", "Only read the backup through; needs no server")},
       "",
       {"/mnt/backups/troupe", "/mnt/backups/troupe --run 3 --stream ORDERS"}},
      {"redrive",
       "<stream> [<server>]",
       "Send the dead letters in a stream back to where they came from",
       "Each job goes to the consumer where it died, and then its letter is deleted.\n"
       "Exit code: 0 all are sent back, 1 some are not, 2 wrong use.\n",
       {json, timeout, flag("--account", "<name>", "The stream's account (default: $G)"),
        flag("--subject", "<filter>", "Only the letters with such a subject"),
        flag("--origin", "<stream>", "Only those of this stream, also if no consumer fits them"),
        flag("--force", "",
             "With --origin: also forged, transformed or sourced ones. May drop a backlog"),
        flag("--count", "<number>", "At most so many"),
        flag("--dry-run", "", "Check and count them, and change nothing")},
       "",
       {"DEAD --account SHOP --dry-run"}},
  };
}

subcommand fail_subcommand(const flag_help& json, const flag_help& timeout) {
  std::string kinds;
  for (const actor_kind& kind : actor_kinds())
    kinds.append(kinds.empty() ? "" : " ").append(kind.word);
  return {"fail",
          "<kind> [<server>]",
          "Make an actor of a running server fail, to test its supervision",
          "The server has to run with --allow_actor_failures. Of several actors the first by name "
          "fails. Some kinds stop the server, and a memory stream with one replica loses its "
          "messages.\nWith the kind `lane`, the next job of the lane that --name gives throws.\n"
          "<kind> is one of: "
              + kinds + ".\nExit code: 0 injected, 1 refused or no answer, 2 wrong use.\n",
          {json, timeout, flag("--name", "<words>", "Only an actor with these words in its name"),
           flag("--hang", "", "Hold the lane's jobs instead, until --release or the server's stop"),
           flag("--release", "", "Let the lane work again")},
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
       flag("--config", "<file>",
            "The configuration file, for the key of an encrypted store; also -c"),
       flag("--replace", "", "With import: put a stream of <dir> aside if nats-server's differs"),
       flag("--force", "", "With import: go on without what a crashed nats-server would recover")},
      "check dump import",
      {"check /var/lib/troupe", "import /var/lib/nats /var/lib/troupe"}};
}

subcommand cold_subcommand(const flag_help& json) {
  return {"cold",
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
          {json, flag("--timeout", "<seconds>", "Time to wait for the result (default: 1h)"),
           flag("--all", "", "Recover all prefixes that have no stream")},
          "check claim recover drop",
          {"check", "recover --all"}};
}

subcommand access_subcommand(const flag_help& json) {
  return {"access",
          "-c <file> --user <name>|--token-file <file>",
          "Show the rights of a user or token, or why its login fails",
          "It needs no running server. For a token it fetches the issuer's keys.\n"
          "Exit code: 0 rights shown, 1 the login fails or cannot be judged, 2 wrong use.\n",
          {json, flag("--config", "<file>", "The configuration file; also -c"),
           flag("--user", "<name>", "A user or public nkey of that file"),
           flag("--token-file", "<file>", "An issuer's token, a user JWT or a .creds file")},
          "",
          {"-c /etc/troupe/troupe.conf --user billing"}};
}

std::vector<subcommand> make_subcommands() {
  const auto json = flag("--json", "", "Print each result or error as one line of JSON");
  const auto timeout = flag("--timeout", "<seconds>",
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

bool is_among_words(const std::string& word, std::string_view all) {
  return word.find(' ') == word.npos
         && (" " + std::string(all) + " ").find(" " + word + " ") != word.npos;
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
    out.verb = words[0] == "bootstrap" ? "found" : words[0];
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
  return out.name == "backup" ? check_backup_options(out) : out.restore.check(!out.stream.empty());
}

/// nullptr: the flag takes a value.
bool* switch_of(operator_command& out, std::string_view flag) {
  if (flag == "--json") return &out.json;
  if (flag == "--no-placement") return &out.restore.no_placement;
  if (flag == "--no-consumers") return &out.restore.no_consumers;
  if (flag == "--hang") return &out.hang;
  if (flag == "--release") return &out.release;
  if (flag == "--actors") return &out.actors;
  if (flag == "--may-stop") return &out.may_stop;
  if (flag == "--cluster" && out.name == "status") return &out.cluster;
  if (flag == "--list") return &out.list;
  if (flag == "--verify") return &out.verify;
  if (flag == "--forget") return &out.forget;
  if (flag == "--replace") return &out.replace;
  if (flag == "--all") return &out.all;
  if (flag == "--dry-run") return &out.dry_run;
  return flag == "--force" ? &out.force : nullptr;
}

/// nullptr: its value is no whole number.
int64_t* number_of(operator_command& out, std::string_view flag) {
  if (flag == "--count") return &out.count;
  if (flag == "--limit") return &out.limit;
  if (flag == "--keep") return &out.keep;
  if (flag == "--run") return &out.run;
  return flag == "--replicas" ? &out.replicas : nullptr;
}

/// Reads a whole text as a number, or returns NaN, which is in no range.
double read_flag_number(const std::string& text) {
  double n = 0;
  const char* const end = text.data() + text.size();
  const auto got = std::from_chars(text.data(), end, n);
  return got.ec == std::errc{} && got.ptr == end ? n : std::nan("");
}

/// Sets a time from seconds or from a duration. Returns what the flag expects otherwise.
std::string set_command_time(operator_command& out, std::string_view flag,
                             const std::string& text) {
  const auto span = parse_duration(text);
  const double seconds =
      span ? std::chrono::duration<double>(*span).count() : read_flag_number(text);
  const bool waits = flag == "--wait";
  if (waits && !(seconds >= 0.001 && seconds <= 24 * 3600))
    return "a duration from 1ms to 24h, such as 90s or 5m";
  if (!waits && !(seconds >= 0.01 && seconds <= 1e6))
    return "seconds from 0.01 to 1000000, or a duration such as 500ms or 5m";
  (waits                 ? out.wait
   : flag == "--timeout" ? out.timeout
                         : out.interval) = std::chrono::milliseconds(std::llround(seconds * 1000));
  return {};
}

/// Returns what the flag expects if `text` is no list of effects.
std::string add_accepted_effects(operator_command& out, const std::string& text) {
  for (size_t begin = 0; begin <= text.size();) {
    const size_t end = std::min(text.find(',', begin), text.size());
    if (!is_among_words(text.substr(begin, end - begin), stop_effect_words))
      return "some of " + std::string(stop_effect_words) + ", parted by commas";
    begin = end + 1;
  }
  if (!out.accepted.empty()) out.accepted += ',';
  out.accepted += text;
  return {};
}

/// Returns what the flag expects if `text` is not that.
std::string set_command_flag(operator_command& out, std::string_view flag,
                             const std::string& text) {
  if (auto wanted = out.restore.set(flag, text)) return std::move(*wanted);
  if (flag == "--tlscacert" || flag == "--key-file") {
    (flag == "--key-file" ? out.key_file : out.ca_file) = text;
    return text.empty() ? "a file" : "";
  }
  if (flag == "--account" || flag == "--stream") {
    (flag == "--account" ? out.account : out.stream) = text;
    return text.empty() ? "a name" : "";
  }
  if (flag == "--origin" || flag == "--name") {
    (flag == "--origin" ? out.origin : out.actor) = text;
    return text.empty() ? "a name" : "";
  }
  if (flag == "--config" || flag == "--token-file" || flag == "--user") {
    (flag == "--user" ? out.user : flag == "--config" ? out.config_file : out.token_file) = text;
    return text.empty() ? "a name" : "";
  }
  if (flag == "--accept") return add_accepted_effects(out, text);
  if (flag == "--subject") {
    out.subject = text;
    return text.empty() ? "a subject" : "";
  }
  if (flag == "--sort") {
    out.sort = text;
    return is_among_words(text, top_orders) ? "" : "one of " + std::string(top_orders);
  }
  int64_t* const number = number_of(out, flag);
  if (number == nullptr) return set_command_time(out, flag, text);
  const double n = read_flag_number(text);
  if (n != std::floor(n) || n < 1 || n > 1e6) return "a whole number from 1 to 1000000";
  *number = static_cast<int64_t>(n);
  return {};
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
    const auto is_named = [&](const flag_help& f) { return f.spellings.front() == name; };
    if (name == "--h" || name == "--help") {
      out.help = true;
    } else if (std::ranges::none_of(command->flags, is_named)) {
      // Without its value, which may be secret.
      return wrong("unknown flag " + go_quote(arg.substr(0, equals))
                   + suggest_flag(*command, name));
    } else if (bool* const is_set = switch_of(out, name)) {
      if (equals != arg.npos) return wrong(name + " takes no value");
      *is_set = true;
    } else {
      std::string value;
      if (equals != arg.npos) value = arg.substr(equals + 1);
      else if (++i < args.size()) value = args[i];
      if (std::string wanted = set_command_flag(out, name, value); !wanted.empty())
        return wrong(wanted.insert(0, name + " takes ") + ", not " + go_quote(value));
    }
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
