#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "actors/jetstream/operator/copy_order.hpp"
#include "actors/jetstream/operator/operator_runs.hpp"
#include "actors/observe/snapshots.hpp"
#include "actors/observe/units.hpp"
#include "storage/backup/part_chain.hpp"
#include "storage/tools/stream_comparison.hpp"

namespace troupe::jetstream {
namespace {

using storage::backup_part;
using storage::saved_stream;

/// What an archive has.
struct part_content {
  storage::archive_head head;
  storage::message_digest digest;
  std::uint64_t messages = 0, first = 0, last = 0;
  std::int64_t first_time = 0, last_time = 0;
};

result<part_content> read_content(storage::packed_archive::byte_source bytes,
                                  const std::function<void(const part_content&)>& on_progress) {
  part_content out;
  const auto on_head = [&](storage::archive_head head) {
    out.head = std::move(head);
    return result<void>{};
  };
  const auto on_message = [&](const storage::message_view& m) {
    out.digest.add(m);
    out.last = value(m.sequence);
    out.last_time = m.time;
    if (++out.messages == 1) std::tie(out.first, out.first_time) = std::tie(out.last, m.time);
    on_progress(out);
    return result<void>{};
  };
  if (auto ok = storage::walk_archive(std::move(bytes), {on_head, on_message}); !ok)
    return ok.error();
  return out;
}

class backup_run {
public:
  backup_run(api_client& server, const storage::backup_set& to, const run_output& out,
             std::uint64_t run, storage::backup_manifest earlier)
      : server_(server), set_(to), out_(out), run_(run), unsaved_(std::move(earlier.failed)) {
    for (saved_stream& one : earlier.streams) {
      std::pair name{one.account, one.name};
      streams_.emplace(std::move(name), std::move(one));
    }
  }

  result<bool> run(const stream_choice& only) {
    auto accounts = server_.accounts();
    if (!accounts) return accounts.error();
    std::erase_if(unsaved_, [&](const storage::unsaved_stream& one) {
      return only.has_account(one.account) && only.has_stream(one.name);
    });
    drop_if([&](const saved_stream& one) {
      return only.has_account(one.account) && only.has_stream(one.name)
             && std::ranges::count(*accounts, one.account) == 0;
    });
    for (const std::string& account : *accounts)
      if (only.has_account(account) && !server_.is_broken()) save_account(account, only);
    if (server_.is_broken())
      return error{errc::io_failed, "the server has gone, so this run does not count"};
    if (saved_ + failed_ == 0 && !(only.account + only.stream).empty())
      return error{errc::not_found, "the server has no such stream"};
    storage::backup_manifest manifest;
    manifest.time = to_text(api_time::at(observe::wall_nanoseconds()));
    for (auto& [name, one] : streams_)
      manifest.streams.push_back(std::move(one));
    manifest.failed = std::move(unsaved_);
    if (auto ok = set_.commit(run_, manifest); !ok) return ok.error();
    std::string text = "Run " + std::to_string(run_) + ": "
                       + observe::format_count(saved_, "stream") + " saved and compared, "
                       + observe::format_bytes(bytes_) + " written";
    if (failed_ > 0) text += "; " + std::to_string(failed_) + " FAILED";
    out_.line({"summary", {}, {}, std::move(text)});
    return failed_ == 0;
  }

private:
  void fail(const std::string& account, const std::string& stream, const error& why) {
    ++failed_;
    unsaved_.push_back({account, stream});
    out_.line({"failed", account, stream, why.context});
  }

  void drop_if(const std::function<bool(const saved_stream&)>& is_gone) {
    std::erase_if(streams_, [&](const auto& one) {
      if (!is_gone(one.second)) return false;
      out_.line({"gone", one.second.account, one.second.name,
                 "the server does not have it; run " + std::to_string(run_ - 1) + " does"});
      return true;
    });
  }

  void save_account(const std::string& account, const stream_choice& only) {
    const auto entered = server_.enter(account);
    const auto names = entered ? server_.stream_names() : entered.error();
    if (!names) return fail(account, {}, names.error());
    drop_if([&](const saved_stream& one) {
      return one.account == account && only.has_stream(one.name)
             && !std::ranges::binary_search(*names, one.name);
    });
    // Copies go first, so that none is ahead of its origin.
    std::vector<foreign_stream> chosen;
    for (const std::string& name : *names) {
      if (!only.has_stream(name) || server_.is_broken()) continue;
      auto stream = server_.stream(name);
      if (stream) chosen.push_back(std::move(*stream));
      else on_failure(account, name, stream.error());
    }
    for (const foreign_stream* stream : copies_first(chosen)) {
      if (server_.is_broken()) return;
      result<void> ok = save(account, *stream);
      if (!ok && !server_.is_broken()) ok = save(account, *stream); // it may have a new leader
      if (!ok) on_failure(account, stream->config.name, ok.error());
    }
  }

  void on_failure(const std::string& account, const std::string& name, const error& why) {
    const auto now = server_.is_broken() ? why : server_.stream(name);
    if (server_.is_broken() || now || now.error().code != errc::not_found)
      return fail(account, name, why);
    streams_.erase({account, name});
    out_.line({"gone", account, name, "it was deleted during this run"});
  }

  static std::vector<const foreign_stream*> copies_first(const std::vector<foreign_stream>& all) {
    std::vector<const stream_config*> configs;
    configs.reserve(all.size());
    for (const foreign_stream& one : all)
      configs.push_back(&one.config);
    std::vector<const foreign_stream*> out;
    for (const std::size_t at : origins_first(configs))
      out.push_back(&all[at]);
    std::ranges::reverse(out);
    return out;
  }

  bool is_whole(const saved_stream& earlier) const {
    return std::ranges::all_of(earlier.parts, [this](const backup_part& part) {
      const auto file = set_.files().open(set_.path_of(part));
      const auto size = file ? (*file)->size() : file.error();
      return size && *size == part.bytes;
    });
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

  /// False if the stream's history has changed: a rescue, a restore or the restart of a memory
  /// stream reuses sequences. Compares the time of the newest message that both sides have.
  bool continues(const part_content& added, const saved_stream& earlier) {
    const stream_state& state = added.head.state;
    const std::uint64_t kept = added.head.messages_before(earlier.anchor);
    if (state.last_seq < earlier.last_seq || kept > earlier.messages
        || (kept > 0 && state.first_seq < earlier.parts.front().first))
      return false;
    if (added.first == earlier.anchor) return added.first_time == earlier.anchor_time;
    if (kept == 0) return true;
    std::uint64_t newest = earlier.anchor - 1;
    for (auto gap = added.head.gaps.rbegin(); gap != added.head.gaps.rend(); ++gap)
      if (value(gap->first) <= newest && newest < value(end_of(*gap)))
        newest = value(gap->first) - 1;
    const auto body = server_.call(message_query(earlier.name, newest));
    const auto message = body ? read_foreign_message(*body) : body.error();
    return message && message->time == saved_time_of(earlier, newest);
  }

  result<void> save(const std::string& account, const foreign_stream& stream) {
    saved_stream next{account, stream.config.name, to_json(stream.config), stream.created};
    const auto known = streams_.find({account, next.name});
    const saved_stream* earlier = known == streams_.end() ? nullptr : &known->second;
    if (earlier != nullptr && (earlier->created != next.created || !is_whole(*earlier)))
      earlier = nullptr;
    backup_part part{run_, ++parts_, 0, earlier != nullptr ? earlier->anchor : 0};
    result<part_content> added = fetch(next, part);
    if (added && earlier != nullptr && !continues(*added, *earlier)) {
      earlier = nullptr;
      part.from = 0;
      added = fetch(next, part);
    }
    if (!added) {
      static_cast<void>(storage::remove_file(set_.files(), set_.path_of(part)));
      return added.error();
    }
    const stream_state& state = added->head.state;
    if (earlier != nullptr) {
      std::tie(next.anchor, next.anchor_time) = std::tie(earlier->anchor, earlier->anchor_time);
      for (const backup_part& old : earlier->parts)
        if (old.last != 0 && old.last >= state.first_seq && old.first < part.from)
          next.parts.push_back(old);
    }
    if (added->messages > 0)
      std::tie(next.anchor, next.anchor_time) = std::tie(added->last, added->last_time);
    next.parts.push_back(part);
    next.messages = added->head.messages_before(part.from) + added->messages;
    next.last_seq = state.last_seq;
    next.consumers = static_cast<std::uint64_t>(state.consumer_count);
    tell(next, *added);
    streams_[{account, next.name}] = std::move(next);
    return {};
  }

  void tell(const saved_stream& saved, const part_content& added) {
    const backup_part& part = saved.parts.back();
    const std::uint64_t fresh =
        added.messages - (part.from != 0 && added.first == part.from ? 1 : 0);
    std::string text = observe::format_count(saved.messages, "message") + ", "
                       + std::to_string(fresh) + " of them new; "
                       + observe::format_count(saved.consumers, "consumer");
    if (saved.messages < added.head.state.messages)
      text += "; " + std::to_string(added.head.state.messages - saved.messages)
              + " more were removed before the backup reached them";
    ++saved_;
    bytes_ += static_cast<double>(part.bytes);
    out_.line({"saved", saved.account, saved.name, std::move(text)});
  }

  /// Writes the part's file, reads it again and compares.
  result<part_content> fetch(const saved_stream& of, backup_part& part) {
    const auto file = set_.files().create(set_.path_of(part));
    if (!file) return file.error();
    const auto chunks = server_.snapshot(of.name, part.from);
    if (!chunks) return chunks.error();
    part.bytes = 0;
    const auto copy = [&]() -> result<std::string> {
      auto bytes = (*chunks)();
      if (!bytes) return bytes;
      if (auto ok = storage::write_part(**file, part.bytes, *bytes); !ok) return ok.error();
      part.bytes += bytes->size();
      return bytes;
    };
    const auto show = [&](const char* verb) {
      return [this, &of, verb](const part_content& so_far) {
        out_.progress([&] {
          return verb + of.account + " > " + of.name + ": sequence " + std::to_string(so_far.last)
                 + " of " + std::to_string(so_far.head.state.last_seq);
        });
      };
    };
    auto sent = read_content(copy, show("saving "));
    if (!sent) return sent;
    if (auto ok = (*file)->sync_data(); !ok) return ok.error();
    const auto stored = read_content(storage::bytes_of(set_, part), show("comparing "));
    if (!stored)
      return error{stored.error().code, set_.path_of(part) + ": " + stored.error().context};
    if (stored->digest.hash.text() != sent->digest.hash.text()
        || stored->head.documents != sent->head.documents)
      return error{errc::io_failed, set_.path_of(part) + " differs from what the server has sent"};
    std::tie(part.first, part.last) = std::tie(sent->first, sent->last);
    return sent;
  }

  api_client& server_;
  const storage::backup_set& set_;
  const run_output& out_;
  const std::uint64_t run_;
  std::map<std::pair<std::string, std::string>, saved_stream> streams_;
  std::vector<storage::unsaved_stream> unsaved_;
  std::uint64_t parts_ = 0, saved_ = 0, failed_ = 0;
  double bytes_ = 0;
};

} // namespace

result<bool> run_backup(api_client& server, const storage::backup_set& to,
                        const stream_choice& only, const run_output& out) {
  const auto lock = to.lock();
  const auto last = lock ? to.last_run() : lock.error();
  if (!last) return last.error();
  auto earlier = *last == 0 ? storage::backup_manifest{} : to.read(*last);
  if (!earlier) return earlier.error();
  if (auto ok = to.begin(*last + 1); !ok) return ok.error();
  return backup_run(server, to, out, *last + 1, std::move(*earlier)).run(only);
}

} // namespace troupe::jetstream
