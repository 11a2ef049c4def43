// The figures of a node's cold storage: its requests, and what its streams have told it.
//
// Any thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "actors/observe/cold_snapshot.hpp"
#include "storage/cold/blob_store.hpp"

namespace troupe::jetstream {

class cold_board {
public:
  /// Returns a store that does what `store` does, and counts its requests here.
  std::shared_ptr<storage::blob_store> counting(std::shared_ptr<storage::blob_store> store);

  /// Returns whether the store has answered the last request.
  bool is_store_up() const;

  /// `owner` tells the streams apart, since one may begin before its namesake has ended.
  void set(const void* owner, observe::cold_stream_snapshot figures);
  void erase(const void* owner);

  /// Notes an object that cannot be read. Returns whether that is news.
  bool set_bad_object(const std::string& account, const std::string& stream,
                      observe::bad_cold_object bad);
  void clear_bad_object(const std::string& name);

  /// Sets the bytes of the cold messages of the streams that other nodes lead, by account.
  void set_bytes_elsewhere(std::map<std::string, std::uint64_t> by_account);
  /// Returns those of an account, together with the streams that are led here.
  std::uint64_t bytes_of(const std::string& account) const;

  /// Returns the counters and the streams.
  observe::cold_snapshot snapshot() const;

private:
  class counting_store;
  struct requests {
    std::mutex mutex;
    observe::cold_snapshot figures;
  };

  struct bad_object {
    std::string account, stream;
    observe::bad_cold_object what;
  };

  const std::shared_ptr<requests> requests_ = std::make_shared<requests>();
  mutable std::mutex mutex_; // of the members below
  std::map<const void*, observe::cold_stream_snapshot> streams_;
  std::map<std::string, std::uint64_t> led_, elsewhere_;
  std::map<std::string, bad_object> bad_objects_; // by their names
};

} // namespace troupe::jetstream
