#include "storage/index/index_file.hpp"

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>

#include "protocol/invariant.hpp"
#include "storage/cold/cold_object.hpp"

namespace troupe::storage {
namespace {

constexpr size_t index_read_ahead_bytes = 256 * 1024;

uint64_t next_index_number() {
  static std::atomic<uint64_t> last{0};
  return ++last;
}

/// The file has to be replaced. After any other error the next attempt may succeed.
bool is_unusable(const error& why) {
  return why.code == errc::malformed || why.code == errc::not_found || why.code == errc::io_failed;
}

/// Returns where a page of the object's index stands in its list file, or else behind any end.
uint64_t offset_in_list(const cold_row& row, uint32_t offset) {
  return offset < row.list_offset ? UINT32_MAX : offset - row.list_offset + index_prefix::bytes;
}

} // namespace

const index_page::child* slots_child(const index_page& directory, uint64_t distance) {
  const auto& all = directory.children;
  const auto behind = std::ranges::upper_bound(all, distance, {}, &index_page::child::first);
  return behind == all.begin() ? nullptr : &behind[-1];
}

result<std::string> read_head_page(file& from, const index_prefix& prefix, const data_key* key) {
  const error damaged{errc::malformed, "the head is damaged"};
  const auto size = from.size();
  if (!size) return size.error();
  if (uint64_t{prefix.head.offset} + prefix.head.size != *size) return damaged;
  auto page = read_part(from, prefix.head.offset, prefix.head.size);
  if (page && !open_page(*page, prefix.head.offset, prefix, key)) return damaged;
  return page;
}

index_file::index_file(const stream_files& files, segment_file segment, index_prefix prefix,
                       index_head head, std::string bytes, std::shared_ptr<cold_object> object)
    : number_(next_index_number()), cache_(files.cache), segment_(std::move(segment)),
      prefix_(std::move(prefix)), head_(std::move(head)), bytes_(std::move(bytes)),
      object_(std::move(object)) {}

index_file::~index_file() { cache_->forget(number_); }

index_file_ptr index_file::open(const stream_files& files, const segment_file& segment,
                                segment_summary& summary) {
  const auto opened = files.system->open(files.index_path(segment.header.number));
  if (!opened) return nullptr;
  const auto begin = read_part(**opened, 0, index_prefix::bytes);
  const auto prefix = begin ? decode_index_prefix(*begin, segment) : std::nullopt;
  if (!prefix) return nullptr;
  const auto page = read_head_page(**opened, *prefix, files.key.get());
  auto head = page ? decode_index_head(*page, segment, summary) : std::nullopt;
  if (!head) return nullptr;
  return std::make_shared<index_file>(files, segment, *prefix, std::move(*head), std::string{});
}

index_file_ptr index_file::of_bytes(const stream_files& files, const segment_file& segment,
                                    std::string bytes, home where) {
  const auto prefix = decode_index_prefix(bytes, segment);
  invariant(prefix.has_value());
  std::string page = bytes.substr(prefix->head.offset, prefix->head.size);
  invariant(open_page(page, prefix->head.offset, *prefix, files.key.get()));
  segment_summary unused;
  auto head = decode_index_head(page, segment, unused);
  invariant(head.has_value());
  if (where == home::disk) bytes.clear();
  bytes.shrink_to_fit();
  return std::make_shared<index_file>(files, segment, *prefix, std::move(*head), std::move(bytes));
}

index_file_ptr index_file::of_list(const stream_files& files, std::shared_ptr<cold_object> object,
                                   std::string bytes, home where, segment_summary& summary) {
  const segment_file segment = cold_segment_file(object->row());
  const auto prefix = decode_index_prefix(bytes, segment);
  const uint64_t at = prefix ? offset_in_list(object->row(), prefix->head.offset) : 0;
  if (!prefix || at + prefix->head.size != bytes.size()) return nullptr;
  std::string page = bytes.substr(at);
  if (!open_page(page, prefix->head.offset, *prefix, object->key())) return nullptr;
  auto head = decode_index_head(page, segment, summary);
  if (!head || summary.marks.next != object->row().end) return nullptr;
  return std::make_shared<index_file>(files, segment, *prefix, std::move(*head),
                                      where == home::memory ? std::move(bytes) : std::string{},
                                      std::move(object));
}

result<index_file_ptr> index_file::open_list(const stream_files& files,
                                             const std::shared_ptr<cold_object>& object,
                                             segment_summary& summary) {
  const cold_row& row = object->row();
  const std::string path = files.list_path(row.salt);
  auto stored = read_file(*files.system, path);
  if (!stored && !is_unusable(stored.error())) return stored.error();
  if (stored)
    if (auto pages = of_list(files, object, std::move(*stored), home::disk, summary)) return pages;
  const auto directory = object->directory(wait_mode::may_wait);
  if (!directory)
    return error{errc::unavailable,
                 path + " is damaged, and so is needed from " + directory.error().context};
  const std::string bytes = cold_list_of(row, (*directory)->bytes);
  auto pages = of_list(files, object, bytes, home::memory, summary);
  if (!pages)
    return error{errc::io_failed, "the index of the cold object " + row.name + " is malformed"};
  if (files.on_bad_index) files.on_bad_index(path);
  return replace_file(*files.system, path, bytes) ? pages->on_disk(files) : pages;
}

result<index_file_ptr> index_file::build(const stream_files& files, const segment_file& segment,
                                         file* from) {
  auto summary = scan_stored_segment(files, segment, from);
  if (!summary) return summary.error();
  summary->end = std::min(summary->end, segment.size);
  auto bytes = encode_index(*summary, segment, files.key.get());
  invariant(bytes.has_value());
  return of_bytes(files, segment, std::move(*bytes), home::memory);
}

result<std::shared_ptr<file>> index_file::open_file(const stream_files& files) const {
  if (const std::lock_guard lock(mutex_); is_in_memory() || kept_) return kept_;
  return files.system->open(path(files));
}

result<void> index_file::keep_open(const stream_files& files, open_permit permit) const {
  const auto opened = open_file(files);
  is_failing_ = !opened && opened.error().code != errc::not_found;
  if (!opened) return opened.error();
  const std::lock_guard lock(mutex_);
  kept_ = *opened;
  permit_ = std::move(permit);
  return {};
}

bool index_file::keep_if_cached(const stream_files& files, open_permit permit) const {
  const auto opened = files.system->open_cached(path(files));
  if (!opened) return false;
  is_failing_ = false;
  const std::lock_guard lock(mutex_);
  kept_ = *opened;
  permit_ = std::move(permit);
  return true;
}

bool index_file::is_kept() const {
  const std::lock_guard lock(mutex_);
  return is_in_memory() || kept_;
}

result<page_ptr> index_file::read(const stream_files& files, file* from,
                                  const page_request& request, wait_mode mode) const {
  const auto damaged = [] { return error{errc::malformed, "a page is damaged"}; };
  const page_place place = request.place;
  if (uint64_t{place.offset} + place.size > prefix_.head.offset) return damaged();
  const uint64_t offset = object_ ? offset_in_list(object_->row(), place.offset) : place.offset;
  std::string bytes;
  if (object_ && !is_of_list(request.kind)) {
    const auto directory = object_->directory(mode);
    if (!directory) return directory.error();
    bytes = (*directory)->bytes.substr(place.offset, place.size);
  } else if (is_in_memory()) {
    bytes = bytes_.substr(std::min<uint64_t>(offset, bytes_.size()), place.size);
  } else {
    const bool reads_ahead = mode == wait_mode::prefetch && request.use == page_use::pass;
    bytes.resize(place.size + (reads_ahead ? index_read_ahead_bytes : 0));
    const auto got = from->read_at(bytes.data(), bytes.size(), offset, mode);
    if (!got) return got.error();
    if (*got < place.size) return damaged();
    if (reads_ahead) bytes = bytes.substr(0, place.size);
  }
  if (!open_page(bytes, place.offset, prefix_, object_ ? object_->key() : files.key.get()))
    return damaged();
  if (bytes.capacity() > 2 * bytes.size() + 64) bytes.shrink_to_fit();
  page_ptr page = decode_page(request.kind, std::move(bytes));
  if (!page) return damaged();
  cache_->insert(key_of(request), page, request.use);
  return page;
}

result<page_ptr> index_file::cached_or_read(const stream_files& files,
                                            const page_request& request) const {
  if (page_ptr page = cache_->find(key_of(request))) return page;
  if (object_ && !is_of_list(request.kind))
    return read(files, nullptr, request, wait_mode::may_wait);
  const auto opened = open_file(files);
  if (!opened) return opened.error();
  return read(files, opened->get(), request, wait_mode::prefetch);
}

result<page_ptr> index_file::fetch(const stream_files& files, const page_request& request,
                                   bool is_written) const {
  auto page = cached_or_read(files, request);
  if (page || !is_unusable(page.error())) {
    is_failing_ = !page;
    return page;
  }
  if (auto done = replace(files, is_written); !done) return done.error();
  return page_ptr{};
}

result<page_ptr> index_file::own_slots(const stream_files& files, stream_seq message) const {
  const uint64_t distance = message - segment_.header.first;
  auto directory = cached_or_read(files, {page_kind::slot_directory, head_.slot_directory});
  if (!directory) return directory;
  const index_page::child* const child = slots_child(**directory, distance);
  if (child == nullptr) return page_ptr{};
  auto page = cached_or_read(files, {page_kind::slots, child->place, page_use::pass});
  if (page && !slot_reader{(*page)->bytes}.seek(distance)) return page_ptr{};
  return page;
}

result<page_ptr> index_file::fetch_slots(const stream_files& files, stream_seq message,
                                         file& segment) const {
  if (!stored().has_message(message))
    return error{errc::malformed, "message " + std::to_string(value(message)) + " is damaged"};
  if (object_) { // its directory has the row's sum, so no other index would be better
    auto page = own_slots(files, message);
    if (page ? *page != nullptr : page.error().code != errc::malformed) return page;
    return error{errc::io_failed,
                 "the index of the cold object " + segment_.path + " is malformed"};
  }
  if (!successor()) {
    auto page = own_slots(files, message);
    if (page ? *page != nullptr : !is_unusable(page.error())) return page;
    if (auto done = replace(files, false, &segment); !done) return done.error();
  }
  return successor()->fetch_slots(files, message, segment);
}

void index_file::check(const stream_files& files) const {
  if (is_in_memory() || object_) return;
  const auto bytes = read_file(*files.system, path(files));
  if (bytes ? !decode_index(*bytes, segment_, files.key.get())
            : bytes.error().code == errc::io_failed)
    static_cast<void>(replace(files, false)); // after a failure, a reader tries again
}

result<void> index_file::replace(const stream_files& files, bool is_written, file* segment) const {
  if (head_.is_group) {
    if (give_up() && files.on_bad_index && !files.owner.expired()) files.on_bad_index(path(files));
    return {};
  }
  if (object_) {
    return give_up() && !files.owner.expired() ? remove_file(*files.system, path(files))
                                               : result<void>{};
  }
  const std::lock_guard one_at_a_time(replacing_);
  if (successor()) return {};
  auto done = make_successor(files, is_written, segment);
  is_failing_ = !done;
  return done;
}

/// Each reader of a bad page tries many times, and a scan may fail only near the segment's end.
result<index_file_ptr> index_file::rebuild(const stream_files& files, file* segment) const {
  constexpr uint64_t retries_per_scan = 16;
  if (failed_scan_ && ++retries_ % retries_per_scan != 1) return *failed_scan_;
  auto built = build(files, segment_, segment);
  if (!built && built.error().code != errc::unavailable && built.error().code != errc::not_found)
    failed_scan_ = built.error();
  return built;
}

result<void> index_file::make_successor(const stream_files& files, bool is_written,
                                        file* segment) const {
  invariant(!is_in_memory());
  const uint64_t number = segment_.header.number;
  const auto named = find_segment(files, number);
  if (!named && named.error().code != errc::not_found) return named.error();
  const bool has_name = named && named->header.salt == segment_.header.salt;
  const bool has_file = has_name && files.system->open(path(files));
  segment_summary unused;
  index_file_ptr next = has_file ? open(files, segment_, unused) : nullptr;
  if (next && next->prefix_.identity == prefix_.identity) next = nullptr;
  if (!next && (has_name || segment != nullptr)) {
    auto built = rebuild(files, segment);
    if (!built && built.error().code != errc::not_found) return built.error();
    if (built) next = std::move(*built);
  }
  if (has_name && next && next->is_in_memory() && !files.owner.expired()) {
    if ((is_written || has_file) && files.on_bad_index) files.on_bad_index(path(files));
    if (has_file) static_cast<void>(remove_index(files, number)); // so that a start scans
  }
  const std::lock_guard lock(mutex_);
  successor_ = std::move(next);
  is_lost_ = !successor_;
  if (is_lost_ && segment != nullptr) return error{errc::io_failed, segment_.path + " is gone"};
  return {};
}

index_file_ptr index_file::successor() const {
  const std::lock_guard lock(mutex_);
  return successor_;
}

bool index_file::give_up() const {
  const std::lock_guard lock(mutex_);
  return !std::exchange(is_lost_, true);
}

bool index_file::is_lost() const {
  const std::lock_guard lock(mutex_);
  return is_lost_;
}

} // namespace troupe::storage
