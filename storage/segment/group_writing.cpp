// The compaction that writes the list of a group of paged segments.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "storage/compaction.hpp"
#include "storage/index/group_list.hpp"
#include "storage/index/paged_builder.hpp"

namespace troupe::storage {
namespace {

class group_writing final : public compaction {
public:
  group_writing(std::shared_ptr<const stream_files> files, const member_range& members,
                size_t max_bytes)
      : files_(std::move(files)), list_(std::make_shared<group_list>(*files_, members)),
        max_bytes_(max_bytes) {
    for (const auto& in : members) {
      sources_.push_back({in, in->erasures});
      format::segment_header header;
      header.number = in->number;
      header.first = in->index.first();
      header.salt = in->salt;
      segment& copy = *rows_.segments.emplace_back(std::make_shared<segment>(header, ""));
      copy.gaps = in->gaps;
      copy.pages = in->pages;
      copy.messages = in->messages;
      if (in->cold) copy.cold = std::make_shared<cold_part>(*in->cold);
    }
  }

  result<void> run() override {
    auto done = write();
    may_succeed_later_ = !done && (is_no_space(done) || done.error().code == errc::unavailable);
    return done;
  }

  void install(message_index&, stream_writer& writer) const override {
    const std::string& path = list_->whole.file->path;
    const bool is_unchanged = std::ranges::all_of(sources_, [](const source& from) {
      return from.in->file && from.in->erasures == from.erasures;
    });
    if (is_unchanged && list_->whole.pages) writer.rename(path + ".tmp", path);
    else writer.discard(path + ".tmp");
    if (!is_unchanged || may_succeed_later_) return;
    // A list without pages keeps the group from being planned again before a member changes.
    if (!list_->whole.pages) writer.discard(path);
    for (const source& from : sources_) {
      drop_group_list(*from.in);
      from.in->group = list_;
    }
  }

private:
  struct source {
    std::shared_ptr<segment> in; // for the store's thread
    size_t erasures = 0;
  };

  /// Returns false if the list would be too large, or a member's index is not true any more.
  result<bool> merge(group_encoder& list) {
    page_reader pages{files_, rows_};
    paged_builder lists{rows_, pages};
    const auto distance = [this](stream_seq at) {
      return static_cast<uint32_t>(at - list_->first());
    };
    const auto add = [&](std::string_view subject, const message_span& part) {
      list.add(subject, static_cast<uint32_t>(part.messages), distance(part.first),
               distance(part.last));
    };
    for (const auto& in : rows_.segments) {
      auto fits = in->messages == 0 ? result<bool>(true) : lists.visit_list(*in, add);
      if (pages.failure()) return false; // the store has erased or removed, or will see the loss
      if (!fits || !*fits) return fits;
      list.end_member();
      if (list.bytes() > max_bytes_) return false;
    }
    return true;
  }

  result<void> write() {
    group_encoder list;
    const auto is_merged = merge(list);
    if (!is_merged) return is_merged.error();
    if (!*is_merged) return {};
    const data_key* const key = files_->key.get();
    const std::string bytes =
        list.encode(group_identity({rows_.segments.begin(), rows_.segments.end()}), key);
    const auto created = files_->system->create(list_->whole.file->path + ".tmp");
    if (!created) return created.error();
    if (auto done = write_part(**created, 0, bytes); !done) return done;
    // So that a start after a power cut has no torn list to report.
    if (auto done = (*created)->sync_data(); !done) return done;
    const auto identity = list_->read_head(*files_, **created);
    return identity ? result<void>{} : identity.error();
  }

  std::shared_ptr<const stream_files> files_;
  std::shared_ptr<group_list> list_;
  size_t max_bytes_;
  std::vector<source> sources_;
  message_index rows_{medium::disk}; // copies of the members, for the thread of run()
  bool may_succeed_later_ = true;
};

} // namespace

std::shared_ptr<compaction> plan_group_list(const std::shared_ptr<const stream_files>& files,
                                            const message_index& index, size_t max_bytes) {
  member_range neediest;
  uint64_t most_removed = 0;
  for (auto at = index.segments.begin(); at != index.segments.end() && (*at)->is_paged();) {
    const member_range members = members_of(*files, index, (*at)->number);
    const segment& first = **at;
    // The list of a group at the front would soon go with its first member.
    const bool is_at_front =
        first.index.first() < index.marks.live
        || (at == index.segments.begin() && first.number != files->group_of(first.number));
    const std::shared_ptr<group_list> list = first.group;
    if (list) list->is_in_place = true;
    const bool lacks_list = !list || list->is_dropped();
    for (; at != members.end(); ++at)
      if (lacks_list) (*at)->group = nullptr;
    const bool is_readable = std::all_of(members.begin(), members.end(), [](const auto& in) {
      return in->pages->is_in_memory() || (in->has_summary && !in->new_pages);
    });
    if (members.empty() || is_at_front || !is_readable) continue;
    const uint64_t removed = lacks_list ? UINT64_MAX : list->is_usable() ? list->removed(index) : 0;
    // A few removals are not worth a new list: they only make counts read the members.
    if (removed <= most_removed || (!lacks_list && removed < list->whole.messages / 1024)) continue;
    most_removed = removed;
    neediest = members;
  }
  return most_removed == 0 ? nullptr : std::make_shared<group_writing>(files, neediest, max_bytes);
}

} // namespace troupe::storage
