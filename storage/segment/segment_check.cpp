#include "storage/segment/segment_check.hpp"

#include <utility>

#include "storage/cold/cold_log.hpp"
#include "storage/index/group_list.hpp"
#include "storage/segment/segment_walk.hpp"

namespace troupe::storage {

segment_check::segment_check(stream_files files, std::shared_ptr<const segment> in,
                             uint64_t cold_record)
    : files_(std::move(files)), in_(std::move(in)), pages_(in_->pages), number_(in_->number),
      durable_(in_->durable), cold_record_(cold_record), erasures_(in_->erasures) {
  if (const auto& list = in_->group;
      list && list->is_usable() && list->first() == in_->index.first())
    group_ = list->whole.pages;
}

result<bool> segment_check::is_intact() const {
  if (cold_record_ > 0) {
    const auto log = read_file(*files_.system, files_.cold_log_path());
    if (!log) return log.error();
    if (!decode_cold_log(*log, {cold_record_}, files_.key.get())) return false;
  }
  auto file = find_segment(files_, number_);
  if (!file) return file.error();
  if (!file->has_header || file->size < durable_) return false;
  file->size = durable_;
  const auto bytes = load_segment(files_, *file);
  if (!bytes) return bytes.error();
  segment_walk walk{*bytes, file->header};
  while (walk.next())
    if (walk.what == segment_walk::item::damage) return false;
  return walk.end() == durable_;
}

void segment_check::run() {
  const result<bool> found = durable_ == 0 ? result<bool>(true) : is_intact();
  has_verdict_ =
      found || (found.error().code != errc::unavailable && found.error().code != errc::unsupported);
  is_damaged_ = has_verdict_ && !(found && *found);
  if (pages_ && has_verdict_ && !is_damaged_) pages_->check(files_);
  if (group_) check_group_list(files_, *group_);
}

} // namespace troupe::storage
