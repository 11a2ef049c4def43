#include "storage/index/run_walk.hpp"

namespace troupe::storage {

bool visited_run::read(stream_seq low, stream_seq high, std::vector<stream_seq>& out) const {
  out.clear();
  low = std::max(low, from_);
  if (last() < low || first() >= high) return true;
  page_ptr postings;
  if (run_.has_postings() && run_.postings_page < directory_.postings.size()) {
    const page_place place = directory_.postings[run_.postings_page];
    postings = pages_.page(in_, {page_kind::postings, place, page_use::pass});
    if (!postings) return false;
  }
  std::vector<uint32_t> distances;
  if (!run_.read_sequences(postings ? postings->bytes : std::string_view{}, distances)) {
    pages_.reject(in_);
    return false;
  }
  pages_.index().steps += distances.size() / message_index::slots_per_step;
  const bool is_checked = has_removals();
  for (const uint32_t distance : distances)
    if (const stream_seq at = in_.index.first() + distance;
        at >= low && at < high && (!is_checked || in_.gaps->has_message(at)))
      out.push_back(at);
  return true;
}

std::optional<message_span> visited_run::count_postings(stream_seq low, stream_seq high) const {
  std::vector<stream_seq> all;
  if (!read(low, high, all)) return std::nullopt;
  return all.empty() ? message_span{} : message_span{all.size(), all.front(), all.back()};
}

} // namespace troupe::storage
