#include "storage/index/page_reader.hpp"

#include <algorithm>
#include <utility>

#include "storage/cold/cold_object.hpp"
#include "storage/files/deferred_file.hpp"

namespace troupe::storage {

result<std::shared_ptr<file>> page_reader::file_of(const index_file_ptr& index) {
  if (index->is_kept()) return index->open_file(*files_); // which calls nothing then
  const uint64_t number = index->number();
  for (const open_index& one : open_)
    if (one.number == number) return one.handle;
  auto opened = files_->opener ? files_->system->open_cached(index->path(*files_))
                               : index->open_file(*files_);
  if (!opened && files_->opener) {
    if (open_.size() == max_open_files) open_.erase(open_.begin());
    const auto how = [system = files_->system, path = index->path(*files_)] {
      return system->open(path);
    };
    open_.push_back({index, number, std::make_shared<deferred_file>(files_->opener, how), nullptr});
    return open_.back().handle;
  }
  if (!opened || !*opened) return opened;
  if (open_.size() == max_open_files) open_.erase(open_.begin());
  if (open_permit permit = files_->system->permit(file_use::reading))
    open_.push_back({index, number, *opened, std::move(permit)});
  return opened;
}

page_ptr page_reader::page(segment& in, const page_request& request) {
  const page_cache::key key = in.pages->key_of(request);
  if (holding_ != holding::off)
    if (const auto held = held_.find(key); held != held_.end()) return held->second;
  page_ptr found = files_->cache->find(key);
  if (!found && fetched_) found = fetched_->find(key);
  if (!found)
    if (const auto from =
            in.cold && !is_of_list(request.kind) ? std::shared_ptr<file>{} : file_of(in.pages))
      if (auto read = in.pages->read(*files_, from->get(), request, wait_mode::no_wait))
        found = std::move(*read);
  if (!found) note_miss(in, request);
  else if (holding_ == holding::collects) held_.emplace(key, found);
  return found;
}

void page_reader::reject(segment& in) { note_miss(in, std::nullopt); }

bool page_reader::keep_index(segment& in) {
  if (in.pages->is_kept()) return true;
  if (files_->opener && !in.new_pages) {
    if (in.pages->keep_if_cached(*files_)) return true;
    note_miss(in, std::nullopt, true);
    return false;
  }
  // The name may belong to newer pages by now.
  const auto kept = in.new_pages ? error{errc::not_found, {}} : in.pages->keep_open(*files_);
  if (kept) return true;
  if (kept.error().code == errc::unavailable) unkept_ = kept.error();
  else reject(in);
  return false;
}

void page_reader::try_to_keep_index(const segment& in) {
  std::erase_if(kept_, [](const auto& one) { return one.expired(); });
  if (in.pages->is_kept() || in.new_pages || kept_.size() == max_open_files) return;
  const open_permit permit = files_->system->permit(file_use::reading);
  if (!permit) return;
  const auto keep = [index = in.pages, files = files_, permit] {
    return static_cast<bool>(index->keep_open(*files, permit));
  };
  if (files_->opener ? in.pages->keep_if_cached(*files_, permit) || files_->opener->run(keep)
                     : keep())
    kept_.push_back(in.pages);
}

void page_reader::note_miss(segment& in, const std::optional<page_request>& request, bool keeps) {
  if (!in.pages->is_failing()) ++waits_;
  last_miss_ = only_pages;
  if (holding_ == holding::relies || adopt_successor(in)) return;
  if (request && in.cold && !is_of_list(request->kind))
    return note_cold_miss(in, in.gaps->next_message({}).value_or(in.first()));
  if (misses_.size() == max_misses) return;
  misses_.emplace(in.pages->key_of(request.value_or(page_request{})),
                  miss{in.pages, request, in.first(), keeps});
}

bool page_reader::adopt_successor(segment& in) {
  if (in.pages->head().is_group) return in.pages->is_lost(); // the members' lists serve
  const index_file_ptr newer = in.pages->successor();
  if (!newer && !in.pages->is_lost()) return false;
  if (newer && adopt(in, newer)) in.has_summary = in.has_summary && !newer->is_in_memory();
  else if (in.cold)
    failure_ =
        error{errc::io_failed, files_->list_path(in.salt) + " is damaged, and is fetched anew"};
  else
    failure_ = error{errc::io_failed, files_->segment_path(in.number)
                                          + (newer ? " has lost messages, and so has its index"
                                                   : " is gone, and its index cannot be read")};
  return true;
}

bool page_reader::adopt(segment& in, index_file_ptr newer) const {
  if (!newer->stored().covers(*in.gaps, index_.settled_before())) return false;
  in.pages = std::move(newer);
  return true;
}

slot_reader* page_reader::slots_of(segment& in, uint64_t distance) {
  const uint64_t number = in.pages->number();
  for (recent_slots& one : recent_)
    if (one.index == number && distance >= one.low && distance < one.high
        && (one.is_held || holding_ != holding::collects))
      return &one.slots;
  return read_slots(in, distance);
}

slot_reader* page_reader::read_slots(segment& in, uint64_t distance) {
  const uint64_t number = in.pages->number();
  const page_ptr directory = page(in, {page_kind::slot_directory, in.pages->head().slot_directory});
  if (!directory) return nullptr;
  const index_page::child* const child = slots_child(*directory, distance);
  if (child == nullptr) {
    reject(in);
    return nullptr;
  }
  const auto before = std::ranges::find_if(recent_, [&](const recent_slots& one) {
    return one.index == number && (one.high == child->first || one.low == child->first);
  });
  const bool is_pass = before != recent_.end() || child == directory->children.data();
  const page_ptr slots =
      page(in, {page_kind::slots, child->place, is_pass ? page_use::pass : page_use::lookup});
  if (!slots) return nullptr;
  const uint64_t high = child == &directory->children.back() ? UINT64_MAX : child[1].first;
  recent_slots& kept = before != recent_.end() ? *before : recent_[next_recent_++ % recent_.size()];
  kept = {
      number, child->first, high, slots, slot_reader{slots->bytes}, holding_ == holding::collects};
  return &kept.slots;
}

std::optional<record_spot> page_reader::stored_record(segment& in, stream_seq sequence) {
  if (in.cold) [[unlikely]]
    if (const carried_message* const copy = in.cold->object->row().find_carried(sequence))
      return record_spot{&in, copy->offset, copy->record.size(), copy->has_headers};
  const uint64_t distance = sequence - in.index.first();
  slot_reader* const slots = slots_of(in, distance);
  if (slots == nullptr) return std::nullopt;
  const index_slot& at = slots->slot();
  if (slots->seek(distance) && uint64_t{at.offset} + at.size <= in.end)
    return record_spot{&in, at.offset, at.size, at.has_headers};
  reject(in);
  return std::nullopt;
}

attempt<record_spot> page_reader::locate(stream_seq sequence) {
  if (const auto at = index_.find(sequence)) return {at.record()};
  if (sequence >= index_.resident_from() || sequence < index_.marks.live) return {};
  segment& in = **index_.segment_from(sequence);
  if (!in.is_paged() || !in.gaps->has_message(sequence)) return {};
  if (const auto record = stored_record(in, sequence)) return {*record};
  return {{}, sequence};
}

std::function<result<void>()> page_reader::take_misses() {
  // A miss may be old: its file may have gone for a good reason since.
  for (auto at = misses_.begin(); at != misses_.end();) {
    const segment& in = **index_.segment_from(at->second.first);
    at->second.is_written = in.has_summary && !in.new_pages;
    at = in.pages == at->second.index || at->second.index->head().is_group ? std::next(at)
                                                                           : misses_.erase(at);
  }
  if (!fetched_ && !misses_.empty()) fetched_ = std::make_shared<page_cache>(fetched_bytes);
  const std::optional<error> unkept = std::exchange(unkept_, std::nullopt);
  return [misses = std::exchange(misses_, {}), files = files_, fetched = fetched_,
          failure = failure_ ? failure_ : unkept] {
    result<void> all = failure ? *failure : result<void>{};
    for (const auto& [key, one] : misses) {
      if (one.keeps) {
        auto done = one.index->keep_open(*files);
        if (!done && done.error().code != errc::unavailable)
          done = one.index->replace(*files, one.is_written);
        if (!done) all = std::move(done);
      } else if (!one.request) {
        if (auto done = one.index->replace(*files, one.is_written); !done) all = std::move(done);
      } else if (auto page = one.index->fetch(*files, *one.request, one.is_written); !page) {
        all = page.error();
      } else if (*page) {
        fetched->insert(key, std::move(*page), page_use::lookup);
      }
    }
    return all;
  };
}

void page_reader::release_pages() {
  held_.clear();
  for (recent_slots& one : recent_)
    one.is_held = false;
}

void page_reader::close_removed() {
  std::erase_if(open_, [](const open_index& one) { return one.of.expired(); });
}

void page_reader::rest() {
  open_.clear();
  recent_.fill({});
  held_.clear();
  if (fetched_.use_count() == 1) fetched_ = nullptr;
}

} // namespace troupe::storage
