// The connection of one move to all nodes that are up, and to the copies of its streams. It renews
// their leases while the thread waits; at its end they let go of whatever they still hold.
//
// The command's thread.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "actors/jetstream/api/node_bus.hpp"
#include "actors/jetstream/migrate/migration_node.hpp"
#include "protocol/jetstream/client/api_query.hpp"

namespace troupe::jetstream {

struct run_parts {
  const migration_node& node;
  node_bus& port;
  run_journal& journal;
  const migration_options& options;

  /// Reports the risk. False: only --force goes on in spite of it.
  bool accepts(const std::string& account, const std::string& stream,
               const std::string& risk) const;
};

class move_session {
public:
  move_session(const run_parts& run, std::string account);
  ~move_session();
  move_session(const move_session&) = delete;
  move_session& operator=(const move_session&) = delete;

  /// Repeats it within `patience` at each node that asks for that. Returns the acks of all nodes.
  result<std::vector<seen_acks>> order(desk_step step, nanos patience,
                                       const std::vector<moving_stream>& streams = {});
  /// Orders the step `release`, and repeats it at each node that is silent or not ready, until
  /// `go_on` returns an error. It does not wait for a node without a route; that one gets the order
  /// with each renewal from then on.
  result<void> release(const std::vector<moving_stream>& streams,
                       const std::function<result<void>()>& go_on);
  /// Returns the nodes that report the copy of this stream. A silent node is an error: as a guess,
  /// it would later count as having lost the copy.
  result<std::vector<cluster_member>> holders_of(const moving_stream& stream);
  /// Returns an error if one of these nodes has lost its route or its copy. Silence is no such
  /// proof. Once the catalog has the stream, only its peers count.
  result<void> check_holders(std::vector<cluster_member> holders, const moving_stream& stream);
  /// After the step `prepare`.
  const routing::account_ptr& account();

  /// Has the meta leader check the stream and choose a node, which begins the copy. Returns its
  /// subject. `created` 0: only the check. `limit_exceeded`: the name is taken.
  result<std::string> begin_copy(const stream_config& config, std::int64_t created);
  /// The copy's failure is an error.
  result<copy_report> order_copy(const std::string& subject, const copy_order& order,
                                 nanos patience);
  /// A call of this cluster's API, after the step `prepare`.
  result<std::string> call(const api_query& query);
  /// One that is down and gets no orders. Empty: none.
  const std::string& absent_server() const { return absent_; }
  /// Returns a server that is up by now and gets no orders, or an empty name.
  std::string new_server() const;

private:
  bus_request request_to(raft::node_id node, const desk_order& order) const;
  /// Errors: `io_failed` after silence, `unavailable` without a route to a desk.
  std::vector<result<desk_answer>> ask(const std::vector<cluster_member>& nodes, desk_step step,
                                       const std::vector<moving_stream>& streams, nanos timeout);
  void renew();

  const run_parts& run_;
  const std::uint64_t move_;
  const std::string name_;
  routing::account_ptr account_;
  std::string absent_;
  std::vector<cluster_member> nodes_;
  std::vector<cluster_member> unreached_; // by the release of `released_`
  std::vector<moving_stream> released_;
  std::vector<std::string> copies_;
  nanos renew_at_{};
};

} // namespace troupe::jetstream
