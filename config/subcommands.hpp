// The commands of `troupe <command>`: one table for their parser, help, manual page and completion.
// Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "config/flag_help.hpp"
#include "protocol/result.hpp"

namespace troupe::config {

struct subcommand {
  std::string name, arguments, summary, description;
  std::vector<flag_help> flags;
  std::string verbs;                 // that may follow the name, parted by blanks
  std::vector<std::string> examples; // of the arguments
};

const std::vector<subcommand>& subcommands();
/// nullptr: there is none of that name.
const subcommand* find_subcommand(std::string_view name);
/// Finds the flag of that spelling in any command, or returns nullptr.
const flag_help* find_command_flag(std::string_view spelling);

/// A kind that `troupe fail` takes, and the `name()` of its actors.
struct actor_kind {
  std::string_view word;
  std::vector<std::string_view> actors;
};
const std::vector<actor_kind>& actor_kinds();

inline constexpr std::string_view top_orders =
    "pending msgs_to msgs_from bytes_to bytes_from subs cid last idle uptime rtt";

/// The words of `status --accept`, as /stopz takes them.
inline constexpr std::string_view stop_effect_words = "offline no_quorum lost";

/// The flags by which `troupe restore` changes streams.
struct restore_flags {
  std::map<std::string, std::string, std::less<>> names; // the new ones, by the saved ones
  std::string account, cluster;
  std::vector<std::string> tags, subjects;
  bool no_placement = false, no_consumers = false;

  bool has_placement() const { return !cluster.empty() || !tags.empty(); }
};

/// A call of a command.
struct operator_command {
  std::string name;
  std::string target; // a pid, a pid file or an address; empty: the default
  std::string verb, stream;
  std::string client_id, account, directory, subject, origin, actor;
  std::string config_file, user, token_file, import_from;
  bool help = false, json = false, all = false, dry_run = false, force = false;
  bool hang = false, release = false, actors = false, may_stop = false, replace = false;
  bool cluster = false; // `status` exits with the verdict on all servers
  bool list = false, verify = false, forget = false; // of `backup`, instead of a run
  std::string accepted; // some of `stop_effect_words`, parted by commas
  std::string ca_file, key_file, sort = "pending";
  std::chrono::milliseconds timeout{30'000}, interval{2'000}, wait{0};
  int64_t count = 0, limit = 20, run = 0, replicas = 0, keep = 0;
  restore_flags restore;
};

/// `args` begin with the command's name.
result<operator_command> parse_operator_command(std::span<const std::string> args);

/// The URL, without a slash at its end, for "", "8222", "host:8222" or a URL.
std::string monitor_url(std::string_view target);

} // namespace troupe::config
