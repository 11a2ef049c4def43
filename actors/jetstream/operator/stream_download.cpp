#include "actors/jetstream/operator/stream_download.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "protocol/jetstream/config_difference.hpp"
#include "protocol/jetstream/history_check.hpp"
#include "storage/backup/archive_documents.hpp"
#include "storage/backup/part_chain.hpp"
#include "storage/backup/retention.hpp"

namespace troupe::jetstream {
namespace {

using storage::backup_part;
using storage::saved_stream;
using verdict = history_check::verdict;

/// Bounds each manifest, also in a directory that keeps all runs.
constexpr std::size_t most_chain_parts = 1000;

/// What an archive has.
struct part_content {
  storage::archive_head head;
  std::uint64_t messages = 0, first = 0, last = 0;
  std::int64_t first_time = 0, last_time = 0;
};

class stream_download {
public:
  stream_download(api_client& server, const storage::backup_set& to, const download_order& order,
                  const run_output& out)
      : server_(server), set_(to), order_(order), out_(out), part_{order.run, ++order.last_part} {}

  result<downloaded_stream> run() {
    const auto before = server_.stream(order_.name);
    if (!before) return before.error();
    const bool is_known = order_.earlier != nullptr && order_.earlier->created == before->created;
    result<bool> done = is_known ? save(*before, order_.earlier) : false;
    if (done && !*done) done = save(*before, nullptr);
    if (!done) {
      remove_part();
      return done.error();
    }
    const std::size_t parts = next_.parts.size();
    if (parts > most_chain_parts || (order_.merges && is_wasteful_ && parts > 1)) merge();
    return downloaded_stream{std::move(next_), new_messages_};
  }

private:
  void remove_part() const {
    static_cast<void>(storage::remove_file(set_.files(), set_.path_of(part_)));
  }

  void warn(const std::string& text) const {
    out_.line({"warning", order_.account, order_.name, text});
  }

  /// False: `earlier` cannot be continued.
  result<bool> save(const foreign_stream& stream, const saved_stream* earlier) {
    next_ = {order_.account, order_.name, to_json(stream.config), stream.created};
    part_.from = earlier != nullptr ? earlier->anchor : 0;
    const auto added = fetch();
    if (!added) return added.error();
    // The counts of an increment add up only within one history.
    const verdict history = earlier != nullptr ? check_history(*added, *earlier) : verdict::same;
    if (history == verdict::rewound)
      warn("it is saved in full, since its sequences have gone back: the last run had come to "
           + std::to_string(earlier->last_seq));
    if (history != verdict::same) return false;
    if (auto ok = compare(stream, *added); !ok) return ok.error();
    extend_chain(*added, earlier);
    const auto checked = storage::check_chain(
        set_, next_, [this](stream_seq at) { out_.show("comparing ", next_, value(at)); });
    if (checked) is_wasteful_ = *checked;
    else if (earlier == nullptr) return checked.error();
    else warn("it is saved in full, since its earlier runs do not fit: " + checked.error().context);
    return static_cast<bool>(checked);
  }

  /// Writes the part's file.
  result<part_content> fetch() {
    storage::part_file_writer file(set_, part_);
    const auto chunks = server_.snapshot(order_.name, part_.from);
    if (!chunks) return chunks.error();
    const auto copy = [&]() -> result<std::string> {
      auto bytes = (*chunks)();
      if (auto ok = bytes ? file.add(*bytes) : bytes.error(); !ok) return ok.error();
      return bytes;
    };
    part_content sent;
    const auto on_head = [&](storage::archive_head head) {
      next_.last_seq = head.state.last_seq;
      sent.head = std::move(head);
      return result<void>{};
    };
    const auto on_message = [&](const storage::message_view& m) {
      sent.last = value(m.sequence);
      sent.last_time = m.time;
      if (++sent.messages == 1) std::tie(sent.first, sent.first_time) = std::tie(sent.last, m.time);
      out_.show("saving ", next_, sent.last);
      return result<void>{};
    };
    if (auto ok = storage::walk_archive(copy, {on_head, on_message}); !ok) return ok.error();
    if (auto ok = file.finish(); !ok) return ok.error();
    std::tie(part_.first, part_.last) = std::tie(sent.first, sent.last);
    return sent;
  }

  /// With the counts that the server has announced, and with its configuration now.
  result<void> compare(const foreign_stream& before, const part_content& added) {
    const stream_state& state = added.head.state;
    const auto lacks = [](std::uint64_t sent, auto announced, const char* what) {
      return error{errc::unavailable, "the server has sent " + std::to_string(sent) + " of its "
                                          + std::to_string(announced) + what};
    };
    next_.messages = added.head.messages_before(part_.from) + added.messages;
    if (next_.messages != state.messages) return lacks(next_.messages, state.messages, " messages");
    const auto count = [this](const storage::archive_entry& entry) {
      if (entry.subject.starts_with(storage::archive_consumer_prefix)
          && storage::read_archived_consumer(entry.body))
        ++next_.consumers;
      return result<void>{};
    };
    if (auto ok = storage::walk_documents(added.head.documents, count); !ok) return ok;
    if (std::cmp_not_equal(next_.consumers, state.consumer_count))
      return lacks(next_.consumers, state.consumer_count, " consumers");
    const auto after = server_.stream(order_.name);
    if (!after) return after.error();
    if (after->created != before.created)
      return error{errc::unavailable, "it was created anew during its backup"};
    if (const std::string fields = differing_fields(before.config, after->config); !fields.empty())
      return error{errc::unavailable, "its configuration changed during its backup: " + fields};
    return {};
  }

  void extend_chain(const part_content& added, const saved_stream* earlier) {
    if (earlier != nullptr) {
      std::tie(next_.anchor, next_.anchor_time) = std::tie(earlier->anchor, earlier->anchor_time);
      for (const backup_part& old : earlier->parts)
        if (old.last != 0 && old.last >= added.head.state.first_seq && old.first < part_.from)
          next_.parts.push_back(old);
    }
    if (added.messages > 0)
      std::tie(next_.anchor, next_.anchor_time) = std::tie(added.last, added.last_time);
    next_.parts.push_back(part_);
    new_messages_ = added.messages - (part_.from != 0 && added.first == part_.from ? 1 : 0);
  }

  void merge() {
    auto merged = storage::merge_chain(set_, next_, {order_.run, ++order_.last_part});
    if (!merged)
      return warn("its files are not merged, so old ones stay: " + merged.error().context);
    next_ = std::move(*merged);
    remove_part();
  }

  /// 0: it is not saved.
  std::int64_t saved_time_of(const saved_stream& stream, std::uint64_t sequence) const {
    std::int64_t time = 0;
    const auto look = [&](const storage::message_view& m) {
      if (value(m.sequence) == sequence) time = m.time;
      return result<void>{};
    };
    for (const backup_part& part : stream.parts)
      if (part.first <= sequence && sequence <= part.last
          && !storage::walk_archive(storage::bytes_of(set_, part), {{}, look}))
        return 0;
    return time;
  }

  /// Compares the newest message that both sides have. `undecided`: the earlier runs cannot be
  /// continued for another reason.
  verdict check_history(const part_content& added, const saved_stream& earlier) {
    const stream_state& state = added.head.state;
    const auto judge = [&](const history_anchor& saved, std::int64_t time) {
      history_check check({earlier.last_seq, saved});
      check.on_report({state.last_seq, time});
      return check.result();
    };
    const bool has_anchor = added.first == earlier.anchor;
    const verdict by_anchor =
        judge({earlier.anchor, earlier.anchor_time}, has_anchor ? added.first_time : 0);
    if (by_anchor == verdict::rewound) return by_anchor;
    const std::uint64_t kept = added.head.messages_before(earlier.anchor);
    if (kept > earlier.messages || (kept > 0 && state.first_seq < earlier.parts.front().first))
      return verdict::rewound;
    if (has_anchor || kept == 0) return verdict::same;
    std::uint64_t newest = earlier.anchor - 1;
    for (auto gap = added.head.gaps.rbegin(); gap != added.head.gaps.rend(); ++gap)
      if (value(gap->first) <= newest && newest < value(end_of(*gap)))
        newest = value(gap->first) - 1;
    const auto body = server_.call(message_query(earlier.name, newest));
    const auto message = body ? read_foreign_message(*body) : body.error();
    return message ? judge({newest, saved_time_of(earlier, newest)}, message->time)
                   : verdict::undecided;
  }

  api_client& server_;
  const storage::backup_set& set_;
  const download_order& order_;
  const run_output& out_;
  backup_part part_;
  saved_stream next_;
  std::uint64_t new_messages_ = 0;
  bool is_wasteful_ = false;
};

} // namespace

result<downloaded_stream> download_stream(api_client& server, const storage::backup_set& to,
                                          const download_order& order, const run_output& out) {
  return stream_download(server, to, order, out).run();
}

} // namespace troupe::jetstream
