#include "storage/segment/segment_file.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include "storage/ids/stored_id.hpp"
#include "storage/segment/compressed_segment.hpp"
#include "storage/segment/draft.hpp"
#include "storage/segment/segment_walk.hpp"

namespace troupe::storage {
namespace {

/// For a file whose first header is damaged.
void guess_header(std::string_view bytes, bool has_key, segment_file& segment) {
  format::segment_header& header = segment.header;
  const auto salt = format::guess_salt(bytes);
  const auto spare = format::decode_header(
      bytes.substr(bytes.size() - std::min(bytes.size(), format::header_bytes)));
  if (spare && spare->codec != 0 && spare->salt == salt.value_or(spare->salt)) {
    header = *spare;
    segment.has_header = true;
    return;
  }
  header.salt = salt.value_or(0);
  header.cipher = has_key ? 1 : 0;
  if (salt)
    header.first =
        format::decode_frame(bytes.substr(format::find_frame(bytes, 0, *salt)), *salt)->live;
}

/// The same frames with encrypted messages. Each frame vouches for those before it.
std::string with_encrypted_records(std::string_view bytes, const format::segment_header& header,
                                   const data_key& key) {
  std::string out{bytes.substr(0, format::header_bytes)}, body;
  for (segment_walk walk{bytes, header}; walk.next();) {
    if (walk.what == segment_walk::item::frame_end) {
      walk.frame->durable = static_cast<uint32_t>(out.size());
      format::append_frame(out, *walk.frame, body);
      body.clear();
    } else if (walk.what == segment_walk::item::record
               && walk.record.kind == format::record_kind::message) {
      format::append_record(body, walk.record.kind, walk.record.message, &key);
    } else if (walk.what == segment_walk::item::record
               && walk.record.kind == format::record_kind::ids) {
      message_view record = walk.record.message;
      const std::string packed =
          pack_ids(unpack_ids(record.body, &key).value_or(std::vector<stored_id>{}), &key);
      record.body = packed;
      format::append_record(body, walk.record.kind, record, nullptr);
    } else {
      (walk.frame ? body : out).append(walk.bytes);
    }
  }
  return out;
}

/// The file may have been replaced by a copy without the message.
bool blank_if_there(std::span<char> record, const message_bytes& message) {
  const auto claim = format::claim_of({record.data(), record.size()});
  if (!claim || claim->size != message.size || claim->sequence != message.sequence) return false;
  format::blank_record(record);
  return true;
}

result<void> erase_compressed(const stream_files& files, const segment_file& segment,
                              const message_bytes& message) {
  auto plain = load_segment(files, segment);
  if (!plain) return plain.error();
  if (!blank_if_there({&(*plain)[message.offset], message.size}, message)) return {};
  const auto stored = read_file(*files.system, segment.path);
  if (!stored) return stored.error();
  return replace_file(*files.system, segment.path,
                      recompress_part(*stored, *plain, message.offset, message.size,
                                      segment.header.cipher != 0 ? files.key.get() : nullptr));
}

result<void> erase_in_copy(const stream_files& files, const segment_file& segment,
                           const message_bytes& message) {
  auto bytes = load_segment(files, segment);
  if (!bytes) return bytes.error();
  if (bytes->size() < message.offset + message.size
      || !blank_if_there({&(*bytes)[message.offset], message.size}, message))
    return {};
  const auto done = replace_file(*files.system, segment.path, *bytes);
  // The log needs that space to retire the draft, after which no copy is needed.
  if (is_no_space(done)) (void)remove_file(*files.system, segment.path + ".new");
  return done;
}

result<void> remove_index_durably(const stream_files& files, uint64_t number) {
  if (auto done = remove_index(files, number); !done) return done;
  if (auto done = remove_file(*files.system, files.group_path(number)); !done) return done;
  return files.system->sync_directory(files.directory);
}

} // namespace

result<segment_file> find_segment(const stream_files& files, uint64_t number) {
  segment_file segment;
  segment.path = files.segment_path(number);
  const auto opened = files.system->open(segment.path);
  if (!opened) return opened.error();
  const auto size = (*opened)->size();
  if (!size) return size.error();
  segment.is_linked = (*opened)->is_linked();
  auto bytes = read_part(**opened, 0, format::header_bytes);
  if (bytes && !format::decode_header(*bytes)) bytes = read_part(**opened, 0, *size);
  if (!bytes) return bytes.error();
  if (const auto header = format::decode_header(*bytes)) {
    segment.header = *header;
    segment.has_header = true;
  } else if (header.error().code == errc::unsupported) {
    return error{errc::unsupported, segment.path + ": " + header.error().context};
  } else {
    guess_header(*bytes, files.key != nullptr, segment);
  }
  if (segment.header.cipher != 0 && !files.key)
    return error{errc::unauthorized, segment.path + " is encrypted, and its stream has no key"};
  segment.header.number = number;
  segment.header.last_number = std::max(segment.header.last_number, number);
  // Snappy's blocks expand at most 22-fold.
  segment.size =
      segment.is_compressed() ? std::min(segment.header.complete_bytes, 32 * *size) : *size;
  return segment;
}

result<std::string> load_segment(const stream_files& files, const segment_file& segment) {
  auto opened = files.system->open(segment.path);
  if (!opened) return opened.error();
  if (segment.is_compressed())
    *opened =
        expanding_file(*opened, segment.size, segment.header.cipher != 0 ? files.key : nullptr);
  return read_part(**opened, 0, segment.size);
}

result<void> remove_index(const stream_files& files, uint64_t number) {
  for (const std::string& path : files.derived_paths(number))
    if (auto done = remove_file(*files.system, path); !done) return done;
  return {};
}

result<void> encrypt_segment(const stream_files& files, segment_file& segment) {
  auto bytes = load_segment(files, segment);
  if (!bytes) return bytes.error();
  format::segment_header& header = segment.header;
  if (!segment.is_compressed()) *bytes = with_encrypted_records(*bytes, header, *files.key);
  header.cipher = 1;
  header.bytes = format::header_bytes;
  header.complete_bytes = segment.size = bytes->size();
  if (segment.has_header) format::encode_header(header, bytes->data());
  if (segment.is_compressed()) *bytes = compress_segment(*bytes, files.key.get());
  if (auto done = remove_index_durably(files, header.number); !done) return done;
  return replace_file(*files.system, segment.path, *bytes);
}

result<void> erase(const stream_files& files, const message_bytes& message, bool takes_records) {
  const auto segment = find_segment(files, message.segment);
  if (!segment) return segment.error().code == errc::not_found ? result<void>{} : segment.error();
  if (message.offset + message.size > segment->size) return {};
  if (auto done = remove_index_durably(files, message.segment); !done) return done;
  if (segment->is_compressed()) return erase_compressed(files, *segment, message);
  if (segment->is_linked && !takes_records && draft_rules_in_force.spares_linked_files)
    return erase_in_copy(files, *segment, message);
  const auto opened = files.system->open(segment->path);
  if (!opened) return opened.error();
  auto record = read_part(**opened, message.offset, message.size);
  if (!record) return record.error();
  if (!blank_if_there(*record, message)) return {};
  if (auto done = write_part(**opened, message.offset, *record); !done) return done;
  return (*opened)->sync_data();
}

} // namespace troupe::storage
