// The compaction that writes the index files of full segments.
#include <string>
#include <utility>
#include <vector>

#include "storage/compaction.hpp"
#include "storage/index/index_file.hpp"

namespace troupe::storage {
namespace {

class summary_writing final : public compaction {
public:
  struct source {
    std::shared_ptr<segment> in; // for the store's thread
    uint64_t number = 0;
    size_t erasures = 0;
    uint64_t end = 0;  // of its content
    stream_seq next{}; // where the segment behind it begins
    result<void> how = error{errc::unavailable, "not written"};
    std::vector<segment_damage> damage{};
    index_file_ptr pages{};
  };
  static constexpr size_t max_sources = 8;

  summary_writing(stream_files files, std::vector<source> sources)
      : files_(std::move(files)), sources_(std::move(sources)) {}

  result<void> run() override {
    for (source& from : sources_) {
      from.how = write(from);
      if (!from.how && from.how.error().code != errc::not_found) return from.how;
    }
    return {};
  }

  void install(message_index& index, stream_writer& writer) const override {
    for (const source& from : sources_) {
      const std::string path = files_.index_path(from.number);
      const bool is_unchanged = from.in->file && from.in->erasures == from.erasures;
      from.in->is_damaged = is_unchanged && !from.how && from.how.error().code == errc::malformed;
      if (is_unchanged) report_damaged_messages(files_, index, *from.in, from.damage);
      from.in->has_summary = is_unchanged && from.how;
      from.in->new_pages = from.in->has_summary ? from.pages : nullptr;
      if (from.in->has_summary) writer.rename(path + ".tmp", path);
      else writer.discard(path + ".tmp");
    }
  }

private:
  /// Without a sync: a torn page is not used.
  result<void> write(source& from) const {
    const auto file = find_segment(files_, from.number);
    if (!file) return file.error();
    const auto summary = scan_stored_segment(files_, *file);
    if (!summary && summary.error().code != errc::unsupported) return summary.error();
    if (summary) from.damage = summary->damage;
    // A file that ends early at a frame's end, or whose end reads as zeros, is intact to the scan.
    if (summary && summary->end < from.end) {
      const stream_seq reached = std::min(summary->marks.next, from.next);
      from.damage.push_back(
          {summary->end, from.end - summary->end, {}, {reached, from.next - reached}});
    }
    const bool is_intact = summary && file->has_header && from.damage.empty();
    const auto bytes = is_intact ? encode_index(*summary, *file, files_.key.get()) : std::nullopt;
    if (!bytes) return error{errc::malformed, file->path + " is damaged"};
    if (files_.cache)
      from.pages = index_file::of_bytes(files_, *file, *bytes, index_file::home::disk);
    const auto created = files_.system->create(files_.index_path(from.number) + ".tmp");
    if (!created) return created.error();
    return write_part(**created, 0, *bytes);
  }

  stream_files files_;
  std::vector<source> sources_;
};

} // namespace

bool needs_index(const segment& in, bool pages) {
  return in.is_settled() && (!in.has_summary || (pages && !in.is_paged() && !in.new_pages));
}

std::shared_ptr<compaction> plan_summaries(const stream_files& files, const message_index& index,
                                           bool pages) {
  std::vector<summary_writing::source> sources;
  for (const auto& in : index.segments)
    if (in != index.segments.back() && needs_index(*in, pages)
        && sources.size() < summary_writing::max_sources)
      sources.push_back({in, in->number, in->erasures, in->end, index.segment_end(in->first())});
  if (sources.empty()) return nullptr;
  return std::make_shared<summary_writing>(files, std::move(sources));
}

} // namespace troupe::storage
