// What a restore changes in the streams of one account: their names, account and placement, and
// all that refers to a name in configurations, consumers and messages.
//
// Pure, and safe on any bytes.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/jetstream/consumer_config.hpp"
#include "protocol/jetstream/stream_config.hpp"
#include "storage/message.hpp"

namespace troupe::jetstream {

/// An empty member changes nothing.
struct restore_changes {
  std::int64_t replicas = 0;
  std::string account{};
  std::map<std::string, std::string, std::less<>> names{};
  std::optional<stream_placement> placement{};
  std::vector<std::string> subjects{};
  bool drops_consumers = false;
};

class stream_mapping {
public:
  stream_mapping(const restore_changes& changes, std::string account);
  /// Each stream that the backup has of the account, before any other call.
  void add(const stream_config& saved);

  const std::string& account() const {
    return changes_.account.empty() ? saved_account_ : changes_.account;
  }
  std::string name_of(std::string_view saved) const;
  stream_config config_of(stream_config saved) const;
  /// Of the archive of the stream that was saved as `stream`.
  result<std::string> documents_of(const std::string& stream, std::string_view saved) const;
  /// Its views live until the next call, and no longer than those of `saved`.
  storage::message_view message_of(storage::message_view saved);

private:
  std::string subject_of(std::string_view saved) const;
  stream_source source_of(stream_source saved) const;
  consumer_config consumer_of(consumer_config saved) const;
  void follow_copy(consumer_config& consumer) const;
  std::string source_line_of(const std::string& saved) const;
  std::string positions_of(std::string_view saved) const;
  std::string headers_of(std::string_view saved) const;
  std::string source_header_of(std::string_view saved) const;
  std::string object_info_of(std::string_view saved, unsigned depth) const;

  const restore_changes& changes_;
  std::string saved_account_;
  std::map<std::string, std::string, std::less<>> prefixes_; // of the subjects of renamed buckets
  /// By the saved name of a copy: the saved and the new source_key() of its origins.
  std::map<std::string, std::map<std::string, std::string>> copies_;
  std::map<std::string, std::string> source_keys_; // those of them that change
  std::string subject_, headers_, body_;
};

} // namespace troupe::jetstream
