// Carries out the surveys and the rounds of `backup_order_core`, over all accounts.
//
// One thread, which waits.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "actors/jetstream/operator/backup_order_core.hpp"
#include "actors/jetstream/operator/operator_runs.hpp"

namespace troupe::jetstream {

/// The backup that a run writes. The client is in the stream's account during `save` and
/// `on_failure`.
class backup_target {
public:
  /// As this run or an earlier one has saved it; may be nullptr.
  virtual storage::saved_stream* find(const account_stream& id) = 0;
  virtual bool has_account(const std::string& account) const = 0;
  /// Once for each chosen account, with its streams in order.
  virtual void on_listed(const std::string& account, const std::vector<std::string>& names) = 0;
  virtual result<void> save(const account_stream& id) = 0;
  /// The stream may have been deleted.
  virtual void on_failure(const account_stream& id, const error& why) = 0;
  /// Without a name: the whole account.
  virtual void fail(const account_stream& id, const error& why) = 0;

protected:
  ~backup_target() = default;
};

/// Saves the chosen streams, and those of the target to which their messages have moved.
void save_in_rounds(api_client& server, const std::vector<std::string>& accounts,
                    const stream_choice& only, backup_target& target);

} // namespace troupe::jetstream
