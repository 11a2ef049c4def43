// Asks the other nodes for their imported copies until this node holds none. Where its own copy is
// the one to go on, it fetches the consumers of the others, and has the manager release it.
//
// Part of the meta actor. It needs no meta leader.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "actors/jetstream/imported/copy_choice.hpp"
#include "actors/jetstream/manager/stream_catalog.hpp"
#include "actors/jetstream/meta/call_port.hpp"

namespace troupe::jetstream {

class copy_exchange {
public:
  copy_exchange(const meta_context& context, call_port& calls, const stream_catalog& local)
      : context_(context), calls_(calls), local_(local) {}

  /// Call it now and then, once this node has applied the catalog of `domain`.
  void survey(raft::domain_id domain);
  /// False: the call is of another kind.
  bool serve(const call_body& call, const call_port::on_reply& reply);
  /// Gives up the missing copies of the streams that have this name, or of all. Returns the text
  /// for the operator; it is empty if this node holds no such stream.
  std::string rescue(const std::string& name);

private:
  using stream_key = std::pair<std::string, std::string>;
  struct release {
    held_copy own;
    copy_choice choice;
    std::vector<storage::stored_consumer> consumers{};
  };

  std::vector<held_copy> own_copies() const;
  void on_copies(raft::node_id from, const call_reply& reply);
  void choose();
  void warn_of_wait(const held_copy& example, const copy_choice& choice, std::size_t streams);
  void fetch(std::string after);
  void on_page(const call_reply& reply);
  void on_released(const result<void>& how);
  void next_release();

  const meta_context& context_;
  call_port& calls_;
  const stream_catalog& local_;
  std::map<stream_key, std::vector<remote_copy>> others_; // of this survey
  std::deque<release> releases_;                          // the first one is under way
  std::set<std::uint64_t> rescued_;
  std::size_t unanswered_ = 0;
  nanos survey_at_{}, warn_at_{};
  bool has_heard_all_ = false;
  std::shared_ptr<void> alive_ = std::make_shared<char>();
};

} // namespace troupe::jetstream
