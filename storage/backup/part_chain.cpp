#include "storage/backup/part_chain.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "storage/backup/archive_documents.hpp"
#include "storage/bytes.hpp"

namespace troupe::storage {
namespace {

constexpr std::size_t most_head_bytes = std::size_t{512} << 20;
constexpr std::uint64_t highest_gap_number = std::uint64_t{1} << 62;

result<std::vector<sequence_range>> read_gaps(std::string_view bytes) {
  std::vector<sequence_range> gaps;
  for (std::uint64_t end = 0; !bytes.empty();) {
    const auto distance = format::take_number(bytes);
    const auto count = distance ? format::take_number(bytes) : std::nullopt;
    if (!count || std::max({*distance, *count, end}) > highest_gap_number)
      return error{errc::malformed, "the list of removed messages is damaged"};
    gaps.push_back({stream_seq{end + *distance}, *count});
    end += *distance + *count;
  }
  return gaps;
}

/// Returns the first entry that is no document.
result<archive_entry> read_head(packed_archive& from, archive_head& head) {
  head.documents = archive_magic;
  for (bool is_first = true;; is_first = false) {
    auto entry = from.next();
    if (!entry) return entry;
    if (is_first) {
      if (entry->subject != archive_state_name)
        return error{errc::malformed, "the archive does not begin with its state"};
      auto state = read_archived_state(entry->body);
      if (!state) return state.error();
      head.state = std::move(*state);
    }
    if (entry->sequence != stream_seq{} || is_archive_end(*entry)) return entry;
    if (entry->subject == archive_gaps_name) {
      auto gaps = read_gaps(entry->body);
      if (!gaps) return gaps.error();
      head.gaps = std::move(*gaps);
    } else if (head.documents.size() > most_head_bytes) {
      return error{errc::malformed, "the consumers are too large"};
    } else {
      append_archive_entry(head.documents, *entry);
    }
  }
}

/// Picks the messages of a stream's last part, and those of earlier parts that it still had then.
class message_filter {
public:
  message_filter(const archive_head& head, std::uint64_t from) : head_(head), from_(from) {}

  bool takes(stream_seq seq, bool is_of_last_part) {
    if (seq <= taken_ || value(seq) < head_.state.first_seq) return false;
    if (!is_of_last_part) {
      while (gap_ < head_.gaps.size() && end_of(head_.gaps[gap_]) <= seq)
        ++gap_;
      if (value(seq) >= from_ || (gap_ < head_.gaps.size() && head_.gaps[gap_].first <= seq))
        return false;
    }
    taken_ = seq;
    return true;
  }

private:
  const archive_head& head_;
  std::uint64_t from_;
  std::size_t gap_ = 0;
  stream_seq taken_{};
};

} // namespace

void gap_writer::add(sequence_range gap) {
  format::put_number(bytes_, gap.first - end_);
  format::put_number(bytes_, gap.count);
  end_ = end_of(gap);
}

std::uint64_t archive_head::messages_before(std::uint64_t from) const {
  const std::uint64_t first = std::max<std::uint64_t>(state.first_seq, 1);
  if (from <= first) return 0;
  std::uint64_t count = from - first;
  for (const sequence_range& gap : gaps)
    count -=
        std::clamp(value(end_of(gap)), first, from) - std::clamp(value(gap.first), first, from);
  return count;
}

result<void> walk_documents(std::string_view documents,
                            const std::function<result<void>(const archive_entry&)>& visit) {
  archive_reader reader;
  reader.add(documents);
  while (true) {
    const auto entry = reader.next();
    if (!entry) return entry.error();
    if (!*entry) return {};
    if (auto ok = visit(**entry); !ok) return ok;
  }
}

result<void> walk_archive(packed_archive::byte_source bytes, const archive_visitor& visit) {
  packed_archive archive(std::move(bytes));
  archive_head head;
  result<archive_entry> entry = read_head(archive, head);
  if (!entry) return entry.error();
  if (visit.on_head)
    if (auto ok = visit.on_head(std::move(head)); !ok) return ok;
  for (; entry && !is_archive_end(*entry); entry = archive.next())
    if (auto ok = visit.on_message(*entry); !ok) return ok;
  return entry ? result<void>{} : entry.error();
}

result<void> walk_chain(const backup_set& set, const saved_stream& stream,
                        const archive_visitor& visit,
                        const std::function<result<void>()>& on_skip) {
  const auto of_file = [&set](const backup_part& part, const error& why) {
    const bool names_it = why.context.find(set.path_of(part)) != std::string::npos;
    return names_it ? why : error{why.code, set.path_of(part) + ": " + why.context};
  };
  const backup_part& last = stream.parts.back();
  archive_head head;
  packed_archive newest(bytes_of(set, last));
  if (const auto ok = read_head(newest, head); !ok) return of_file(last, ok.error());
  if (visit.on_head)
    if (auto ok = visit.on_head({head.state, std::move(head.documents), {}}); !ok) return ok;
  message_filter filter(head, last.from);
  std::uint64_t messages = 0;
  for (const backup_part& part : stream.parts) {
    result<void> visited;
    const auto take = [&](const message_view& m) {
      if (!filter.takes(m.sequence, &part == &last))
        return visited = on_skip ? on_skip() : result<void>{};
      ++messages;
      return visited = visit.on_message(m);
    };
    if (const auto ok = walk_archive(bytes_of(set, part), {{}, take}); !ok)
      return visited ? of_file(part, ok.error()) : visited.error();
  }
  if (messages == stream.messages) return {};
  return error{errc::malformed, "the backup has " + std::to_string(messages) + " of its "
                                    + std::to_string(stream.messages) + " messages"};
}

} // namespace troupe::storage
