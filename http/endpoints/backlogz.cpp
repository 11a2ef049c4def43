#include "http/endpoints/backlogz.hpp"

#include <algorithm>
#include <array>
#include <list>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "http/endpoints/historyz.hpp"
#include "http/render.hpp"

namespace troupe::http {
namespace {

std::string filter_excerpt(const consumer_config& config) {
  constexpr std::size_t longest = 256;
  std::string out;
  for (const std::string& one : config.filters())
    if (out.size() < longest) out.append(out.empty() ? "" : ", ").append(one);
  return out.substr(0, longest);
}

void write_backlog_position(json_writer& w, std::string_view name, const sequence_info& at) {
  w.key(name);
  w.begin_object();
  w.member("consumer_seq", at.consumer_seq);
  w.member("stream_seq", at.stream_seq);
  w.end_object();
}

struct merged_backlog {
  backlog_rank rank;
  json_value row;
  const leader_answer* from;
};

/// After a change of leaders two answers may list one stream: the younger one counts.
void write_merged_backlogs(json_writer& w, const std::list<leader_answer>& answers,
                           std::size_t limit) {
  std::multimap<std::chrono::milliseconds, const leader_answer*> by_age;
  for (const leader_answer& one : answers)
    by_age.emplace(one.age(), &one);
  std::map<std::pair<std::string_view, std::string_view>, const leader_answer*> leaders;
  std::vector<merged_backlog> rows;
  std::uint64_t unlisted = 0;
  for (const auto& [age, from] : by_age) {
    const std::vector<json_value> listed = from->figures()["consumers"].items();
    const std::uint64_t total = from->figures()["total"].number();
    unlisted += total - std::min<std::uint64_t>(total, listed.size());
    for (const json_value& row : listed) {
      const backlog_rank rank{row["account"].text(), row["stream_name"].text(), row["name"].text(),
                              row["trouble"].text(),
                              row["num_pending"].number() + row["num_ack_pending"].number()};
      if (leaders.try_emplace(std::pair(rank.account, rank.stream), from).first->second == from)
        rows.push_back({rank, row, from});
    }
  }
  std::ranges::sort(rows, &backlog_rank::is_before, &merged_backlog::rank);
  w.member("total", rows.size() + unlisted);
  w.key("consumers");
  w.begin_array();
  for (std::size_t i = 0; i < std::min(limit, rows.size()); ++i) {
    w.begin_object();
    for (const auto& [name, field] : rows[i].row.members()) {
      if (!field.exists()) continue;
      w.key(name);
      w.raw(field.json());
    }
    w.member("server", rows[i].from->server());
    w.member_if("stale", rows[i].from->is_stale());
    w.end_object();
  }
  w.end_array();
}

/// Returns their number.
std::uint64_t write_missing_streams(json_writer& w, const std::list<leader_answer>& answers,
                                    const std::vector<observe::cluster_stream>& streams) {
  constexpr std::uint64_t most_listed = 100;
  std::set<std::string_view> heard;
  for (const leader_answer& one : answers)
    if (one.figures().exists()) heard.insert(one.server());
  std::uint64_t count = 0;
  w.key("missing");
  w.begin_array();
  for (const observe::cluster_stream& stream : streams) {
    if (heard.contains(stream.leader) || (stream.has_figures && stream.consumers == 0)) continue;
    if (++count > most_listed) continue;
    w.begin_object();
    w.member("account", stream.account);
    w.member("stream", stream.name);
    w.member_if("server", stream.leader);
    w.member_if("consumers", stream.consumers);
    w.end_object();
  }
  w.end_array();
  w.member("missing_total", count);
  return count;
}

} // namespace

bool backlog_rank::is_before(const backlog_rank& other) const {
  if (trouble.empty() != other.trouble.empty()) return other.trouble.empty();
  return std::tie(other.backlog, account, stream, name)
         < std::tie(backlog, other.account, other.stream, other.name);
}

backlog_table::backlog_table(observe::jetstream_snapshot_ptr all,
                             const std::vector<problem>& problems)
    : all_(std::move(all)) {
  using names = std::array<std::string_view, 3>;
  std::map<names, std::string_view> troubles;
  for (const problem& p : problems)
    if (!p.consumer.empty())
      troubles.try_emplace(names{p.account, p.stream, p.consumer}, info_of(p.kind).name);
  const std::string_view has_failed = info_of(problem_kind::stream_failed).name;
  for (const observe::jetstream_account_snapshot& account : all_->accounts)
    for (const observe::stream_snapshot& stream : account.streams) {
      if (stream.is_follower()) continue;
      ++streams_;
      const std::string& of = stream.info.config.name;
      for (const consumer_info& c : stream.consumers) {
        const auto found = troubles.find(names{account.name, of, c.name});
        const auto trouble = found == troubles.end() ? std::string_view() : found->second;
        const std::uint64_t backlog = c.num_pending + static_cast<std::uint64_t>(c.num_ack_pending);
        rows_.push_back({{account.name, of, c.name, trouble, backlog}, &stream, &c});
      }
      for (const auto& [name, reason] : stream.offline_consumers)
        rows_.push_back({{account.name, of, name, has_failed, 0}, &stream, nullptr});
    }
  std::ranges::sort(rows_, &backlog_rank::is_before, &row::rank);
}

std::chrono::nanoseconds backlog_table::reuse_time() const {
  const std::chrono::microseconds time(100 * rows_.size() + 1000 * streams_);
  return std::min<std::chrono::nanoseconds>(time, survey_interval);
}

void backlog_table::write_row(json_writer& w, const row& one) {
  w.member("account", one.rank.account);
  w.member("stream_name", one.rank.stream);
  w.member("name", one.rank.name);
  w.member_if("trouble", one.rank.trouble);
  if (one.info == nullptr)
    return w.member("offline", one.stream->offline_consumers.at(std::string(one.rank.name)));
  const consumer_info& c = *one.info;
  w.member("ts", to_text(c.ts));
  w.member("num_pending", c.num_pending);
  w.member("num_ack_pending", c.num_ack_pending);
  w.member("num_redelivered", c.num_redelivered);
  w.member("num_waiting", c.num_waiting);
  w.member("max_ack_pending", c.config.max_ack_pending);
  write_backlog_position(w, "delivered", c.delivered);
  write_backlog_position(w, "ack_floor", c.ack_floor);
  w.member_if("paused", c.paused);
  w.member_if("push", c.config.is_push());
  w.member_if("filter", filter_excerpt(c.config));
  write_job_figures(w, *one.stream, c);
}

std::string backlog_table::answer(const leader_question& question, std::size_t max_bytes,
                                  std::chrono::nanoseconds age) const {
  return compact_document([&](json_writer& w) {
    w.member("state", leader_state::ok);
    w.member("age_ms", std::chrono::duration_cast<std::chrono::milliseconds>(age).count());
    std::uint64_t total = 0;
    std::size_t bytes = 0;
    w.key("consumers");
    w.begin_array();
    for (const row& one : rows_) {
      const backlog_rank& is = one.rank;
      if ((!question.account.empty() && is.account != question.account)
          || (!question.stream.empty() && is.stream != question.stream)
          || !matches_search(question.search, {is.name, is.stream, is.account}))
        continue;
      if (++total > std::min(question.limit, most_backlog_rows) || bytes > max_bytes) continue;
      const std::string written = compact_document([&](json_writer& to) { write_row(to, one); });
      bytes += written.size() + 1;
      if (bytes <= max_bytes) w.raw(written);
    }
    w.end_array();
    w.member("total", total);
  });
}

result<leader_question> parse_backlogz(const query& params) {
  constexpr std::uint64_t default_rows = 500;
  const auto limit = params.get_uint64("limit");
  if (!limit) return limit.error();
  return check_lengths({.account = params.get("acc"),
                        .stream = params.get("stream"),
                        .search = params.get("search"),
                        .limit = *limit == 0 ? default_rows : std::min(*limit, most_backlog_rows)});
}

std::string render_backlogz(const leader_question& question, const backlogz_view& view) {
  std::list<leader_answer> answers;
  for (const server_answer& one : view.answers)
    answers.emplace_back(one);
  return compact_document([&](json_writer& w) {
    w.member("now", format_time(view.now));
    w.key("servers");
    w.begin_array();
    for (const leader_answer& one : answers)
      one.write_server(w);
    w.end_array();
    const std::uint64_t missing = write_missing_streams(w, answers, view.streams);
    w.member("complete", view.knows_all_streams && missing == 0
                             && std::ranges::none_of(answers, &leader_answer::is_stale));
    write_merged_backlogs(w, answers, question.limit);
  });
}

} // namespace troupe::http
