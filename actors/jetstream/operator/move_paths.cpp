#include "actors/jetstream/operator/move_paths.hpp"

#include <string_view>
#include <utility>

#include "protocol/jetstream/asset_options.hpp"
#include "protocol/mqtt/store_subjects.hpp"

namespace troupe::jetstream {
namespace {

class path_finder {
public:
  explicit path_finder(const stream_survey& streams) : streams_(streams) {
    for (const entry& one : streams) {
      by_account_[one.first.account].push_back(&one);
      by_name_[one.first.name].push_back(&one);
    }
  }

  std::set<move_path> find() {
    for (const auto& [id, one] : streams_) {
      for (const std::string& subject : one.moves.letter_subjects.names())
        // Without the stream's own report, its mappings are not known.
        if (!add_letters(id, subject) && one.moves.letter_mark.empty()) add_letters(id, ">");
      if (one.config.mirror) add_origin(id, *one.config.mirror);
      for (const stream_source& source : one.config.sources)
        add_origin(id, source);
      add_mqtt(id);
    }
    return std::move(paths_);
  }

private:
  using entry = stream_survey::value_type;

  void add(const account_stream& from, const account_stream& to, move_path::kind how) {
    if (from != to && streams_.contains(to)) paths_.insert({from, to, how});
  }

  bool add_letters(const account_stream& from, const std::string& subject) {
    bool is_taken = false;
    for (const entry* to : by_account_[from.account])
      if (subject == ">" || stores_subject(to->second.config, subject)) {
        add(from, to->first, move_path::kind::letters);
        is_taken = true;
      }
    return is_taken;
  }

  /// The prefix of an external origin does not tell its account, but its consumer does.
  void add_origin(const account_stream& copy, const stream_source& source) {
    const bool is_external = source.external && !source.external->api.empty();
    for (const entry* origin : by_name_[source.name]) {
      const name_cover& readers = origin->second.moves.copying_accounts;
      if (!is_external && origin->first.account != copy.account) continue;
      if (origin->second.config.retention == retention_policy::limits)
        add(origin->first, copy, move_path::kind::copy);
      else if (!is_external || readers.has_all() || readers.names().contains(copy.account))
        add(origin->first, copy, move_path::kind::drain);
    }
  }

  /// Sessions move out of nats-server's streams, and wills become retained messages.
  void add_mqtt(const account_stream& from) {
    if (!from.name.starts_with("$MQTT_") || from.name == mqtt::retained_stream) return;
    const std::string_view to =
        from.name == mqtt::session_stream ? mqtt::retained_stream : mqtt::session_stream;
    add(from, {from.account, std::string(to)}, move_path::kind::mqtt);
  }

  const stream_survey& streams_;
  std::map<std::string_view, std::vector<const entry*>> by_account_, by_name_;
  std::set<move_path> paths_;
};

} // namespace

std::set<move_path> find_move_paths(const stream_survey& streams) {
  return path_finder(streams).find();
}

std::vector<account_stream> saving_order(const stream_survey& streams,
                                         const std::set<move_path>& paths) {
  // The moves and the copies that a stream still waits for. The least comes next.
  using waits = std::pair<std::size_t, std::size_t>;
  std::map<account_stream, waits> waiting;
  std::map<account_stream, std::vector<const move_path*>> followers;
  for (const move_path& path : paths) {
    const bool is_copy = path.how == move_path::kind::copy;
    ++(is_copy ? waiting[path.from].second : waiting[path.to].first);
    followers[is_copy ? path.to : path.from].push_back(&path);
  }
  std::set<std::pair<waits, account_stream>> left;
  for (const auto& [id, one] : streams)
    left.emplace(waiting[id], id);
  std::vector<account_stream> order;
  while (!left.empty()) {
    order.push_back(left.begin()->second);
    left.erase(left.begin());
    for (const move_path* path : followers[order.back()]) {
      const bool is_copy = path->how == move_path::kind::copy;
      const account_stream& next = is_copy ? path->from : path->to;
      waits& its = waiting[next];
      if (left.erase({its, next}) == 0) continue;
      --(is_copy ? its.second : its.first);
      left.emplace(its, next);
    }
  }
  return order;
}

} // namespace troupe::jetstream
