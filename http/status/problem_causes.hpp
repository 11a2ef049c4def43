// Joins the problems that the servers of a cluster report into one entry for each cause.
//
// Pure. The result does not depend on which server joins them.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "protocol/json/value.hpp"
#include "protocol/json/writer.hpp"

namespace troupe::http {

/// A problem as it stands in a server's page. Its kind is a text, since a later release has more.
struct reported_problem {
  std::string server;
  std::string kind, severity, title, reason, advice, since, last, age, counts;
  std::string account, user, stream, consumer, link;
  std::uint64_t cid = 0, count = 0;
  std::uint64_t stands_for = 1; // problems, if their names are withheld
};

struct server_problems {
  std::string server;
  std::vector<reported_problem> listed;
  std::map<std::string, std::uint64_t> unlisted; // by kind
  std::set<std::string> away;                    // servers that have left by lame duck mode
};

/// Reads a /statusz. Without `with_names` it makes one problem of each kind, from the numbers.
server_problems read_server_problems(const std::string& server, json_value page, bool with_names);

struct problem_cause {
  reported_problem first; // the most severe, and among those a cause before its effects
  std::vector<std::string> servers;
  std::vector<reported_problem> also; // the first few with other titles or reasons
  std::uint64_t also_unlisted = 0;
};

struct joined_problems {
  std::vector<problem_cause> causes; // in the order of their first problems
  std::uint64_t unlisted = 0;        // causes that no server has listed
  std::set<std::string> away;        // servers whose absence is planned, and not yet too long
};

/// `servers`: all that have answered.
joined_problems join_by_cause(std::vector<server_problems> servers);

void write_cause(json_writer& w, const problem_cause& cause);

} // namespace troupe::http
