// The requests of JetStream's API that one stream answers: info, purge, reading and removing
// messages.
//
// A request is worked on in steps, for two reasons: it may need a message that only the disk has,
// and one that removes or sends much must not hold up others. Pure: answers go into a sink.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "actors/jetstream/stream/batch_limits.hpp"
#include "actors/jetstream/stream/stream_core.hpp"
#include "protocol/jetstream/api_request.hpp"
#include "protocol/jetstream/api_subject.hpp"
#include "protocol/jetstream/stream_info.hpp"
#include "protocol/jetstream/stream_requests.hpp"
#include "protocol/raft/ids.hpp"

namespace troupe::jetstream {

/// In a STREAM.INFO that another node has passed on: the cluster at which it has entered.
inline constexpr std::string_view entry_cluster_header = "Troupe-Entry-Cluster";

/// Where answers go.
class answer_sink {
public:
  /// `depends_on`: the answer says something about messages up to this one, and waits until those
  /// are as durable as the stream promises.
  virtual void answer(std::string_view headers, std::string_view body, stream_seq depends_on) = 0;

protected:
  ~answer_sink() = default;
};

/// What infos tell beside the store's state.
struct stream_facts {
  api_time created;
  std::string domain;
  std::optional<cluster_info> cluster;
  std::int64_t consumers = 0;
  std::int64_t max_direct_bytes = 0; // of all answers to a request
  unknown_fields strict = unknown_fields::refused;
  std::size_t size_factor = 1;                                              // of request_bounds.hpp
  std::shared_ptr<batch_limits> batches = std::make_shared<batch_limits>(); // the node's
  std::function<void(stream_info&)> complete; // adds the mirror and the sources
  std::function<std::vector<stream_alternate>(std::string_view nearest_cluster)> alternates;
  // These are set by a replica.
  std::function<void(const std::string& name)> on_consumer_created;
  std::function<cluster_info()> describe_group;
  std::function<std::optional<api_error>(const stream_placement&)> step_down;
  std::function<std::vector<raft::node_id>()> voters;

  bool is_clustered() const { return cluster && cluster->is_in_catalog; }
  cluster_info describe_cluster() const {
    return describe_group ? describe_group() : cluster.value_or(cluster_info{});
  }
};

struct info_progress {
  stream_info_request asked;
  std::string next_subject;
  std::int64_t matches = 0;
  std::int64_t listed = 0;
  std::string subjects; // of the page: a comma and a JSON member for each
  bool has_subjects = false;
  stream_seq next_deleted{};
  std::size_t found_deleted = 0;
  bool has_gaps = false;
  std::vector<storage::sequence_range> gaps; // not in `deleted` yet, descending
  std::string deleted;                       // a comma and a number for each
  std::string response;                      // a long one leaves in a step of its own
};

struct purge_progress {
  std::optional<keep_search> kept; // comes first, and sets `removal.before`
  storage::purge_request removal;
  stream_seq front{}; // after the removal; the answer waits until all before it is settled
};

/// Of a direct get with `batch` or `multi_last`.
struct direct_batch_progress {
  std::optional<next_search> matches;
  std::optional<storage::message_count> count; // until `pending` is known
  last_per_subject_search lasts;
  std::optional<stream_seq> up_to;
  stream_seq next{}, last{};
  std::uint64_t pending = 0; // messages that follow
  std::int64_t sent = 0, sent_bytes = 0;
};

struct stream_request {
  api_call call = api_call::unknown;
  std::uint64_t number = 0; // in the order of arrival
  std::string reply;
  std::string headers;
  std::string body;
  std::string key; // of DIRECT.GET: the subject that is wanted, if the request's subject names it

  /// Forgets the progress. False: it holds too much memory to be kept for another request.
  bool reuse();

  // How far it has come.
  bool is_held = false;   // one of its answers waits for a commit, so all later ones have to
  bool is_parsed = false; // into `get`
  message_get_request get{};
  single_search search{};
  read_attempts reads{};
  stream_seq unreadable{}; // the cold store has not given it, so the request fails
  std::unique_ptr<info_progress> info{};
  std::unique_ptr<purge_progress> purge{};
  std::unique_ptr<direct_batch_progress> batch{};
  std::string response{}; // of a direct get
};

struct request_step {
  enum class outcome : uint8_t { done, again, needs_read } what = outcome::done;
  stream_seq sequence{}; // needs_read

  /// The step after a search that has no value yet.
  template <class T>
  static request_step after(const answer<T>& unfinished) {
    if (unfinished.needs_read) return {outcome::needs_read, *unfinished.needs_read};
    return {outcome::again};
  }
  /// The step that one of the store amounts to.
  static request_step of(const storage::step_result& step) {
    if (step.needs_read) return {outcome::needs_read, *step.needs_read};
    return {step.is_done ? outcome::done : outcome::again};
  }
};

/// Each of them may concern all consumers.
inline std::size_t removals_per_step(std::size_t consumers) {
  constexpr std::size_t consumers_per_item = 32, fewest = 32;
  return std::max(fewest, items_per_step / (1 + consumers / consumers_per_item));
}

/// One step. `now`: nanoseconds since 1970.
request_step serve(stream_request& request, stream_core& core, const stream_facts& facts,
                   std::int64_t now, answer_sink& out);

/// DIRECT.GET, the part of it that reads; direct_get.cpp.
request_step serve_direct_get(stream_request& request, const stream_core& core,
                              const stream_facts& facts, answer_sink& out);

/// The info without subjects and deleted sequences.
stream_info make_stream_info(const stream_core& core, const stream_facts& facts, std::int64_t now);

} // namespace troupe::jetstream
