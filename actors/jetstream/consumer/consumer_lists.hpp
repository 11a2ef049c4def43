// The configurations of the durable consumers of memory streams, as the catalog keeps them.
//
// Pure. A copy shares the configurations.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace troupe {
class field_reader;
class field_writer;
} // namespace troupe

namespace troupe::jetstream {

struct kept_consumer {
  std::string name, config;
  std::int64_t created = 0;

  bool operator==(const kept_consumer&) const = default;
  std::uint64_t weight() const { return name.size() + config.size() + 128; }
};
using kept_ptr = std::shared_ptr<const kept_consumer>;

/// A call to the meta leader, and then its entry. It counts only on top of the revision `base`.
struct consumer_edit {
  std::string account, stream;
  std::uint64_t id = 0; // of the stream
  std::uint64_t base = 0;
  std::vector<kept_ptr> puts{};
  std::vector<std::string> removals{};

  bool is_empty() const { return puts.empty() && removals.empty(); }
};

struct consumer_list {
  std::uint64_t id = 0;       // of the stream
  std::uint64_t revision = 0; // counts its edits
  std::map<std::string, kept_ptr> consumers{};
};

class consumer_lists {
public:
  /// Streams take no more consumers once their account has this weight. They decide on a catalog
  /// that lags, so the meta leader allows twice as much.
  static constexpr std::uint64_t most_account_weight = 64 << 20;

  /// Empty: there is none.
  std::string objection_to(const consumer_edit& edit) const;
  void apply(const consumer_edit& edit);
  void erase(const std::string& account, const std::string& stream);

  /// Of the stream that the edit names; an empty one if it has none.
  const consumer_list& find(const consumer_edit& of) const;
  std::uint64_t weight_of(const std::string& account) const;
  std::uint64_t weight() const;
  /// The edits that build these lists from nothing.
  std::vector<consumer_edit> image() const;

private:
  std::map<std::pair<std::string, std::string>, consumer_list> lists_; // by account and stream
  std::map<std::string, std::uint64_t> weights_;                       // by account
};

void fields(field_writer& io, kept_ptr& x);
void fields(field_reader& io, kept_ptr& x);
void fields(auto& io, consumer_edit& x) {
  io(x.account, x.stream, x.id, x.base, x.puts, x.removals);
}

} // namespace troupe::jetstream
