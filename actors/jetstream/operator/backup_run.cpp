#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "actors/jetstream/operator/backup_rounds.hpp"
#include "actors/jetstream/operator/stream_download.hpp"
#include "actors/observe/snapshots.hpp"
#include "actors/observe/units.hpp"
#include "storage/backup/retention.hpp"

namespace troupe::jetstream {
namespace {

using storage::saved_stream;

class backup_run final : backup_target {
public:
  backup_run(api_client& server, const storage::backup_set& to, const run_output& out,
             std::uint64_t run, storage::backup_manifest earlier, bool merges)
      : server_(server), set_(to), out_(out), run_(run), merges_(merges),
        unsaved_(std::move(earlier.failed)) {
    for (saved_stream& one : earlier.streams) {
      account_stream name{one.account, one.name};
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
    only_ = only;
    save_in_rounds(server_, *accounts, only, *this);
    if (server_.is_broken())
      return error{errc::io_failed, "the server has gone, so this run does not count"};
    if (saved_.size() + failed_ == 0 && !only.is_all())
      return error{errc::not_found, "the server has no such stream"};
    storage::backup_manifest manifest;
    manifest.time = to_text(api_time::at(observe::wall_nanoseconds()));
    for (auto& [name, one] : streams_)
      manifest.streams.push_back(std::move(one));
    manifest.failed = std::move(unsaved_);
    manifest.is_partial = !only.is_all();
    if (auto ok = set_.commit(run_, manifest); !ok) return ok.error();
    std::string text = "Run " + std::to_string(run_) + ": "
                       + observe::format_count(saved_.size(), "stream") + " saved and compared, "
                       + observe::format_bytes(static_cast<double>(bytes_)) + " written";
    if (failed_ > 0) text += "; " + std::to_string(failed_) + " FAILED";
    out_.line({"summary",
               {},
               {},
               std::move(text),
               {{"run", run_},
                {"streams", saved_.size()},
                {"failed", failed_},
                {"written_bytes", bytes_}}});
    return failed_ == 0;
  }

private:
  saved_stream* find(const account_stream& id) override {
    const auto known = streams_.find(id);
    return known == streams_.end() ? nullptr : &known->second;
  }

  bool has_account(const std::string& account) const override {
    const auto first = streams_.lower_bound({account, {}});
    return first != streams_.end() && first->first.account == account;
  }

  void fail(const account_stream& id, const error& why) override {
    ++failed_;
    saved_.erase(id);
    unsaved_.push_back({id.account, id.name});
    out_.line({"failed", id.account, id.name, why.context});
  }

  void drop_if(const std::function<bool(const saved_stream&)>& is_gone) {
    std::erase_if(streams_, [&](const auto& one) {
      if (!is_gone(one.second)) return false;
      out_.line({"gone", one.second.account, one.second.name,
                 "the server does not have it; run " + std::to_string(run_ - 1) + " does"});
      return true;
    });
  }

  void on_listed(const std::string& account, const std::vector<std::string>& names) override {
    drop_if([&](const saved_stream& one) {
      return one.account == account && only_.has_stream(one.name)
             && !std::ranges::binary_search(names, one.name);
    });
  }

  void on_failure(const account_stream& id, const error& why) override {
    const auto now = server_.is_broken() ? why : server_.stream(id.name);
    if (server_.is_broken() || now || now.error().code != errc::not_found) return fail(id, why);
    streams_.erase(id);
    saved_.erase(id);
    out_.line({"gone", id.account, id.name, "it was deleted during this run"});
  }

  result<void> save(const account_stream& id) override {
    const auto& [account, name] = id;
    auto got =
        download_stream(server_, set_, {account, name, find(id), run_, parts_, merges_}, out_);
    if (!got) return got.error();
    saved_.insert(id);
    bytes_ += got->saved.parts.back().bytes;
    out_.line({"saved",
               account,
               name,
               observe::format_count(got->saved.messages, "message") + ", "
                   + std::to_string(got->new_messages) + " of them new; "
                   + observe::format_count(got->saved.consumers, "consumer"),
               {{"messages", got->saved.messages},
                {"new_messages", got->new_messages},
                {"consumers", got->saved.consumers}}});
    streams_[id] = std::move(got->saved);
    return {};
  }

  api_client& server_;
  const storage::backup_set& set_;
  const run_output& out_;
  const std::uint64_t run_;
  const bool merges_;
  std::map<account_stream, saved_stream> streams_;
  std::vector<storage::unsaved_stream> unsaved_;
  stream_choice only_;
  std::set<account_stream> saved_;
  std::uint64_t parts_ = 0, failed_ = 0, bytes_ = 0;
};

result<storage::freed_runs> free_and_tell(const storage::backup_set& set, std::uint64_t keep,
                                          const run_output& out) {
  auto freed = keep == 0 ? storage::freed_runs{} : storage::free_old_runs(set, keep);
  if (freed && freed->bytes > 0)
    out.line({"freed",
              {},
              {},
              "Freed " + observe::format_count(freed->runs, "old run") + ", "
                  + observe::format_bytes(static_cast<double>(freed->bytes)),
              {{"runs", freed->runs}, {"bytes", freed->bytes}}});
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
