// The role of a stream without a group: it serves all its life, and a change counts once its own
// files have it.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "actors/jetstream/stream/stream_role.hpp"

namespace troupe::jetstream {

class single_role final : public stream_role {
public:
  explicit single_role(const role_parts& parts) : s_(parts) {}

  commit_core::policy commit_policy() const override;
  bool logs_consumers() const override { return s_.setup.store.kind == storage::medium::disk; }
  void use_files(const role_files& files) override;
  void on_failure(bool lacks_space) override;
  bool give_up_files() override;
  reopening plan_reopening() const override { return {s_.setup.tools->compactors}; }
  void on_reopened(const error*) override { send_answers(commits_->give_up()); }
  retired_ids replace_store(opened_store next, storage::hole_kind hole) override;

  void on_change() override;
  void begin_turn() override;
  void write(std::optional<commit_unit> due) override;
  void end_turn() override;
  void on_written(const commit_unit& unit) override;
  void finish(bool is_deleted) override;
  unfiled_state unfiled() const override { return {s_.service.list_entries()}; }

  std::uint64_t unit_of_change() const override { return checkpoint_unit_; }
  std::int64_t consumer_count() const override { return s_.setup.facts.consumers; }
  stream_report begin_report(stream_info info, const report_stream& wanted) const override;

private:
  void check_extent(const result<void>& written);
  void after_commit();
  void send_answers(const held_answers& answers);

  role_parts s_;
  commit_core* commits_ = nullptr;
  std::vector<storage::stored_consumer> carried_; // from `replace_store` to `use_files`
  std::uint64_t checkpoint_unit_ = 0;             // the last unit with a checkpoint of the sources
  bool has_staged_checkpoint_ = false;            // in this turn
  bool has_flushed_ = false;                      // for `give_up_files`
  nanos extent_warning_at_ = nanos::min();        // the earliest time for the next
};

} // namespace troupe::jetstream
