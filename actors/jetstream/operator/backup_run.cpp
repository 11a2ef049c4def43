#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "actors/jetstream/operator/copy_order.hpp"
#include "actors/jetstream/operator/stream_download.hpp"
#include "actors/observe/snapshots.hpp"
#include "actors/observe/units.hpp"
#include "storage/backup/retention.hpp"

namespace troupe::jetstream {
namespace {

using storage::saved_stream;

class backup_run {
public:
  backup_run(api_client& server, const storage::backup_set& to, const run_output& out,
             std::uint64_t run, storage::backup_manifest earlier, bool merges)
      : server_(server), set_(to), out_(out), run_(run), merges_(merges),
        unsaved_(std::move(earlier.failed)) {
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
    if (saved_ + failed_ == 0 && !only.is_all())
      return error{errc::not_found, "the server has no such stream"};
    storage::backup_manifest manifest;
    manifest.time = to_text(api_time::at(observe::wall_nanoseconds()));
    for (auto& [name, one] : streams_)
      manifest.streams.push_back(std::move(one));
    manifest.failed = std::move(unsaved_);
    manifest.is_partial = !only.is_all();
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

  result<void> save(const std::string& account, const foreign_stream& stream) {
    const std::string& name = stream.config.name;
    const auto known = streams_.find({account, name});
    const saved_stream* earlier = known == streams_.end() ? nullptr : &known->second;
    auto got =
        download_stream(server_, set_, {account, name, earlier, run_, parts_, merges_}, out_);
    if (!got) return got.error();
    ++saved_;
    bytes_ += static_cast<double>(got->saved.parts.back().bytes);
    out_.line({"saved", account, name,
               observe::format_count(got->saved.messages, "message") + ", "
                   + std::to_string(got->new_messages) + " of them new; "
                   + observe::format_count(got->saved.consumers, "consumer")});
    streams_[{account, name}] = std::move(got->saved);
    return {};
  }

  api_client& server_;
  const storage::backup_set& set_;
  const run_output& out_;
  const std::uint64_t run_;
  const bool merges_;
  std::map<std::pair<std::string, std::string>, saved_stream> streams_;
  std::vector<storage::unsaved_stream> unsaved_;
  std::uint64_t parts_ = 0, saved_ = 0, failed_ = 0;
  double bytes_ = 0;
};

result<storage::freed_runs> free_and_tell(const storage::backup_set& set, std::uint64_t keep,
                                          const run_output& out) {
  auto freed = keep == 0 ? storage::freed_runs{} : storage::free_old_runs(set, keep);
  if (freed && freed->bytes > 0)
    out.line({"freed",
              {},
              {},
              "Freed " + observe::format_count(freed->runs, "old run") + ", "
                  + observe::format_bytes(static_cast<double>(freed->bytes))});
  return freed;
}

} // namespace

result<bool> run_backup(api_client& server, const storage::backup_set& to,
                        const stream_choice& only, const run_output& out, std::uint64_t keep) {
  const auto lock = to.lock();
  const auto last = lock ? to.last_run() : lock.error();
  if (!last) return last.error();
  auto earlier = *last == 0 ? storage::backup_manifest{} : to.read(*last);
  if (!earlier) return earlier.error();
  // A full disk may need the room first. A failure here comes again below.
  static_cast<void>(free_and_tell(to, keep, out));
  if (auto ok = to.begin(*last + 1); !ok) return ok.error();
  auto done = backup_run(server, to, out, *last + 1, std::move(*earlier), keep > 0).run(only);
  if (!done) {
    static_cast<void>(to.discard(*last + 1));
    return done;
  }
  const auto freed = free_and_tell(to, keep, out);
  if (!freed)
    return error{freed.error().code,
                 "the run has ended, but old runs are not freed: " + freed.error().context};
  for (const std::uint64_t run : freed->in_use)
    out.line({"warning", {}, {}, "run " + std::to_string(run) + " stays while a restore reads it"});
  return done;
}

} // namespace troupe::jetstream
