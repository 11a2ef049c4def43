// The node's log. With an even first byte the rest changes bytes of a log's files: the start then
// finds all entries, or all groups are in doubt. With an odd one the rest is records with right
// sums. Either way each entry that a start lists can be read, and the next start finds the same.
// Bit 1 of the first byte encrypts the files, and bit 2 puts the entries' messages into a draft.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "storage/bytes.hpp"
#include "storage/files/memory_file_system.hpp"
#include "storage/log/node_log.hpp"
#include "storage/replica/entry_format.hpp"
#include "storage/segment/draft.hpp"

namespace {

using namespace troupe;
using namespace troupe::storage;

template <class T>
void require(const T& holds) {
  if (!holds) __builtin_trap();
}

struct log_case {
  static constexpr raft::group_id group{5};
  static constexpr uint64_t count = 6;
  memory_file_system files;
  log_options options{"log", "quarantine", {}, false, 2048, 8, 1};

  std::unique_ptr<node_log> open() {
    auto log = node_log::open(files, options);
    require(log);
    options.must_exist = true;
    return std::move(*log);
  }

  void write_entries(bool is_drafted) {
    const auto log = open();
    data_key_ptr key;
    if (!options.keys.key.empty()) key = std::make_shared<data_key>("secret", cipher_kind::aes);
    const drafted_entries all{raft::log_index{1}, raft::log_index{count},
                              std::make_shared<draft>(9, stream_seq{1}, key)};
    for (uint64_t i = 1; i <= count; ++i) {
      const std::string payload(i * 100, 'x');
      std::string body;
      format::put_message(body, {stream_seq{i}, 7, "a", "", payload});
      log_write write{.group = group, .newest_members = raft::membership{{raft::node_id{1}}, {}}};
      write.term_before = raft::term_number{i - 1};
      write.entries = {{{raft::log_index{i}, raft::term_number{i}},
                        raft::entry_kind::command,
                        std::make_shared<const std::string>(std::move(body))}};
      if (is_drafted) write.drafts = {all};
      require(log->commit({&write, 1}));
    }
    require(log->confirm());
    require(static_cast<bool>(files.open("log/9.draft")) == is_drafted);
  }

  void change_bytes(format::byte_reader in) {
    const auto names = *files.list("log");
    while (!in.rest().empty()) {
      const std::string path = "log/" + names[in.number() % names.size()].name;
      std::string bytes = *read_file(files, path);
      const size_t at = in.number() % bytes.size();
      bytes[at] = in.fixed<char>();
      require(replace_file(files, path, bytes));
    }
  }

  void write_records(format::byte_reader in) {
    open();
    log_format::frame_builder frame{nullptr};
    while (!in.rest().empty()) {
      log_format::record one{in.fixed<log_format::record_kind>(), raft::group_id{in.number()}};
      for (uint64_t* field : {&one.first, &one.second, &one.third})
        *field = in.number();
      one.detail = in.fixed<uint8_t>();
      one.body = std::make_shared<const std::string>(in.sized());
      frame.add(std::move(one));
    }
    std::string bytes = read_file(files, "log/1.log")->substr(0, 2 * log_format::sector_bytes);
    for (const iovec& piece : frame.finish({*log_format::decode_part_header(bytes, 1), 2, 1, 1}))
      bytes.append(static_cast<const char*>(piece.iov_base), piece.iov_len);
    require(replace_file(files, "log/1.log", bytes.append(log_format::sector_bytes, '\0')));
  }

  void check(bool has_entries) {
    const auto first = open();
    if (has_entries) require(first->was_damaged() || first->load(group).entries.size() == count);
    const auto second = open();
    require(!second->was_damaged() && second->groups() == first->groups());
    for (const raft::group_id id : first->groups()) {
      const stored_group before = first->load(id), after = second->load(id);
      require(!first->was_damaged() || (before.checkpoint && before.checkpoint->is_in_doubt));
      require(after.vote == before.vote && after.checkpoint == before.checkpoint
              && after.newest_members == before.newest_members
              && after.before_entries == before.before_entries
              && after.entries.size() == before.entries.size());
      for (size_t i = 1; i <= after.entries.size(); ++i)
        require(second->read(id, after.before_entries.index + i, 0));
    }
  }
};

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size < 1) return 0;
  const format::byte_reader in{{reinterpret_cast<const char*>(data) + 1, size - 1}};
  log_case one;
  if ((data[0] & 2) != 0) one.options.keys.key = "key";
  const bool has_entries = data[0] % 2 == 0;
  if (has_entries) {
    one.write_entries((data[0] & 4) != 0);
    one.change_bytes(in);
  } else {
    one.write_records(in);
  }
  one.check(has_entries);
  return 0;
}
