// Entries, slices and snapshots from a hostile leader, each with a byte for its kind and its size
// before it. Whatever a follower accepts, it has after a restart, and a transfer gives it to
// another.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "storage/bytes.hpp"
#include "storage/files/memory_file_system.hpp"
#include "test/storage/replica_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::storage;
using namespace troupe::storage::test;

template <class T>
void require(const T& holds) {
  if (!holds) __builtin_trap();
}

result<void> receive(test_replica& one, uint8_t kind, raft::log_position at,
                     std::string_view bytes) {
  if (kind % 4 == 0) return one.apply_slice(bytes);
  if (kind % 4 == 1) return one.install(at, bytes);
  return one.apply(at, bytes, kind % 4 == 2);
}

/// Only the messages: changes that no consumer makes can lead to states that no snapshot restores.
void require_same_messages(replica_content a, replica_content b) {
  require(a.consumers.size() == b.consumers.size());
  a.consumers = b.consumers = {};
  require(a == b);
}

void transfer_to_empty(const test_replica& from, raft::log_position at) {
  memory_file_system files;
  test_replica to{files, 0};
  require(to.open());
  const stream_seq last = from.store->totals().last;
  for (stream_seq next{1}; next <= last;) {
    const auto slice = from.files->read_slice(next, {}, last, 100);
    require(slice && slice->next > next && to.apply_slice(slice->bytes));
    next = slice->next;
  }
  require(to.install(at, from.files->snapshot()));
  require_same_messages(to.content(), from.content());
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  memory_file_system files;
  test_replica one{files, 400};
  require(one.open());
  uint64_t index = 0;
  for (format::byte_reader in{{reinterpret_cast<const char*>(data), size}}; !in.rest().empty();) {
    const auto kind = in.fixed<uint8_t>();
    if (!receive(one, kind, position(++index), in.sized())) return 0;
    if ((kind & 4) != 0) one.compact();
    require(one.write());
  }
  const replica_content before = one.content();
  const file_marks marks = one.files->marks();
  require(before.messages.size() == one.store->totals().messages);
  require(one.open() && one.log->notes().empty() && one.store->recovery().notes.empty());
  require(one.files->marks() == marks);
  require_same_messages(one.content(), before);
  transfer_to_empty(one, position(index + 1));
  return 0;
}
