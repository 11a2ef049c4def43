#include "storage/index/group_list.hpp"

#include <string>
#include <utility>

namespace troupe::storage {
namespace {

/// The header of a segment whose index file would have the name of the group's list.
format::segment_header header_of_group(const stream_files& files, const segment& first) {
  format::segment_header header;
  header.number = stream_files::index_numbers + files.group_of(first.number);
  header.first = first.first();
  return header;
}

struct group_start {
  index_prefix prefix;
  index_head head;
};

result<group_start> read_group_start(file& from, const data_key* key) {
  const error damaged{errc::malformed, "the head is damaged"};
  const auto begin = read_part(from, 0, index_prefix::bytes);
  if (!begin) return begin.error();
  auto prefix = decode_group_prefix(*begin);
  constexpr uint32_t max_head_bytes = 4096;
  if (!prefix || prefix->head.size > max_head_bytes) return damaged;
  const auto page = read_head_page(from, *prefix, key);
  if (!page) return page.error();
  auto head = decode_group_head(*page);
  if (!head) return damaged;
  return group_start{std::move(*prefix), std::move(*head)};
}

result<void> read_all_pages(const stream_files& files, const index_file& list) {
  const auto opened = list.open_file(files);
  if (!opened) return opened.error();
  if (const auto start = read_group_start(**opened, files.key.get()); !start) return start.error();
  const auto read = [&](page_kind kind, page_place place) {
    return list.read(files, opened->get(), {kind, place, page_use::pass}, wait_mode::may_wait);
  };
  const auto directory = read(page_kind::list_directory, list.head().list_directory);
  if (!directory) return directory.error();
  for (const index_page::child& child : (*directory)->children)
    if (const auto page = read(page_kind::list, child.place); !page) return page.error();
  return {};
}

} // namespace

group_list::group_list(const stream_files& files, const member_range& members)
    : whole(header_of_group(files, members.front()), files.group_path(members.front().number)) {
  for (const auto& in : members) {
    bounds_.push_back(in->first());
    whole.messages += in->messages;
  }
  bounds_.push_back((*members.behind)->first());
}

size_t group_list::member_at(stream_seq sequence) const {
  const auto behind = std::upper_bound(bounds_.begin() + 1, bounds_.end() - 1, sequence);
  return static_cast<size_t>(behind - bounds_.begin()) - 1;
}

uint64_t group_list::removed(const message_index& index) const {
  uint64_t left = 0;
  for (auto at = index.segment_from(first());
       at != index.segments.end() && (*at)->group.get() == this; ++at)
    left += (*at)->messages;
  return whole.messages - left;
}

result<std::string> group_list::read_head(const stream_files& files, file& from) {
  const auto start = read_group_start(from, files.key.get());
  if (!start) return start.error();
  segment_file named;
  named.header.number = whole.number;
  whole.pages = std::make_shared<index_file>(files, named, start->prefix, start->head, "");
  return start->prefix.identity;
}

void group_list::drop() {
  is_dropped_ = true;
  if (whole.pages) whole.pages->give_up(); // a read that is under way must not report the file
}

member_range members_of(const stream_files& files, const message_index& index, uint64_t number) {
  const auto& all = index.segments;
  const auto group_of = [&files](const auto& in) {
    return stream_files::rank_of(files.group_of(in->number));
  };
  const uint64_t rank = stream_files::rank_of(files.group_of(number));
  const auto first = std::ranges::lower_bound(all, rank, {}, group_of);
  const auto end = std::ranges::upper_bound(all, rank, {}, group_of);
  const bool is_whole = end - first > 1 && end != all.end() && end[-1]->is_paged()
                        && !end[-1]->cold == !(*end)->cold && (*first)->cut == stream_seq{}
                        && (*end)->first() - (*first)->first() <= UINT32_MAX;
  return {is_whole ? first : end, end};
}

void drop_group_list(const segment& in) {
  if (in.group) in.group->drop();
}

void open_group_lists(const stream_files& files, const message_index& index,
                      std::span<const uint64_t> numbers) {
  for (const uint64_t number : numbers) {
    const member_range members = members_of(files, index, number);
    if (members.empty()) continue;
    const auto opened = files.system->open(files.group_path(number));
    if (!opened) continue; // the start removes it when it encrypts a member
    const auto list = std::make_shared<group_list>(files, members);
    const auto identity = list->read_head(files, **opened);
    if (!identity && files.on_bad_index) files.on_bad_index(files.group_path(number));
    if (!identity || *identity != group_identity(members)) continue;
    list->is_in_place = true;
    for (const auto& in : members)
      in->group = list;
  }
}

result<void> remove_unused_group_lists(const stream_files& files, const message_index& index,
                                       std::span<const uint64_t> numbers) {
  for (const uint64_t number : numbers) {
    const member_range members = members_of(files, index, number);
    if (!members.empty() && members.front().group && members.front().group->is_usable()) continue;
    if (auto done = remove_file(*files.system, files.group_path(number)); !done) return done;
  }
  return {};
}

void check_group_list(const stream_files& files, const index_file& list) {
  if (const auto read = read_all_pages(files, list);
      !read && read.error().code != errc::unavailable)
    static_cast<void>(list.replace(files, true));
}

} // namespace troupe::storage
