#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "actors/jetstream/operator/copy_order.hpp"
#include "actors/jetstream/operator/stream_upload.hpp"
#include "actors/observe/units.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/jetstream/stream_rules.hpp"

namespace troupe::jetstream {
namespace {

class restore_run {
public:
  restore_run(api_client* server, const storage::backup_set& from, const restore_wishes& wishes,
              const run_output& out)
      : server_(server), set_(from), wishes_(wishes), out_(out) {}

  result<bool> run(std::uint64_t number, const storage::backup_manifest& manifest) {
    std::map<std::string, std::vector<item>> accounts;
    for (const storage::saved_stream& one : manifest.streams) {
      if (!wishes_.only.has_account(one.account)) continue;
      auto config = read_stream_config(one.config);
      stream_mapping& mapping =
          mappings_.try_emplace(one.account, wishes_.changes, one.account).first->second;
      if (config) {
        mapping.add(*config);
        for (const std::string_view origin : local_origins_of(*config))
          origins_[one.account].emplace(origin);
      }
      if (!wishes_.only.has_stream(one.name)) continue;
      if (config && config->name == one.name && is_asset_name(one.name))
        accounts[one.account].push_back({&one, mapping.config_of(std::move(*config))});
      else fail(one, {errc::malformed, "its configuration is damaged, or of a newer release"});
    }
    if (auto ok = check_changes(manifest, accounts); !ok) return ok.error();
    tell_unsaved(manifest);
    // The copies of a stream that the run could not save are ahead of it, by an unknown number.
    for (const storage::unsaved_stream& one : manifest.failed)
      origins_[one.account].erase(one.name);
    if (accounts.empty() && failed_ == 0)
      return error{errc::not_found,
                   "run " + std::to_string(number) + " has no "
                       + (manifest.streams.empty() ? "" : "such ")
                       + (number > 1 ? "stream; --run chooses an earlier one" : "stream")};
    for (const auto& [account, items] : accounts)
      restore_account(mappings_.at(account).account(), items);
    std::string text = "Run " + std::to_string(number) + " of " + manifest.time + ": "
                       + observe::format_count(done_, "stream")
                       + (server_ == nullptr ? " can be read" : " restored and compared");
    if (failed_ > 0) text += "; " + std::to_string(failed_) + " FAILED";
    out_.line({"summary",
               {},
               {},
               std::move(text),
               {{"run", number}, {"streams", done_}, {"failed", failed_}},
               {{"time", manifest.time}}});
    return failed_ == 0;
  }

private:
  struct item {
    const storage::saved_stream* saved;
    stream_config config; // with the changes
  };

  result<void> check_changes(const storage::backup_manifest& manifest,
                             const std::map<std::string, std::vector<item>>& accounts) const {
    const auto wrong = [](std::string why) { return error{errc::malformed, std::move(why)}; };
    if (!wishes_.changes.account.empty() && accounts.size() > 1)
      return wrong("--to-account takes the streams of one account: choose it with --account");
    for (const auto& change : wishes_.changes.names)
      if (std::ranges::none_of(manifest.streams, [&](const storage::saved_stream& one) {
            return one.name == change.first && wishes_.only.has_account(one.account);
          }))
        return wrong("--rename: this run has no stream " + go_quote(change.first));
    for (const auto& [account, items] : accounts) {
      std::set<std::string_view> names;
      for (const item& one : items)
        if (!names.insert(one.config.name).second)
          return wrong("--rename gives two streams the name " + go_quote(one.config.name));
    }
    return {};
  }

  void fail(const storage::saved_stream& one, const error& why) {
    ++failed_;
    out_.line({"failed", one.account, one.name, why.context});
  }

  void tell_unsaved(const storage::backup_manifest& manifest) {
    for (const storage::unsaved_stream& one : manifest.failed)
      if (wishes_.only.has_account(one.account)
          && (one.name.empty() || wishes_.only.has_stream(one.name)))
        fail({one.account, one.name, {}},
             {errc::not_found,
              "this run could not save it; it has only what earlier ones have saved"});
  }

  result<std::set<std::string>> origins_of(const std::vector<std::string>& streams) {
    std::set<std::string> origins;
    for (const std::string& name : streams) {
      const auto there = server_->stream(name);
      if (!there && server_->is_broken()) return there.error();
      if (!there) continue;
      for (const std::string_view origin : local_origins_of(there->config))
        origins.emplace(origin);
    }
    return origins;
  }

  void restore_account(const std::string& account, const std::vector<item>& items) {
    result<std::vector<std::string>> existing = std::vector<std::string>();
    result<std::set<std::string>> copied = std::set<std::string>();
    if (server_ != nullptr) {
      const auto entered = server_->enter(account);
      existing = entered ? server_->stream_names() : entered.error();
      copied = existing ? origins_of(*existing) : existing.error();
    }
    std::vector<const stream_config*> configs;
    configs.reserve(items.size());
    for (const item& one : items)
      configs.push_back(&one.config);
    std::set<std::string_view> missing;
    for (const std::size_t at : origins_first(configs)) {
      const storage::saved_stream& saved = *items[at].saved;
      const std::string& name = items[at].config.name;
      const bool exists = copied && is_there(name, *existing);
      const auto is_missing = [&](std::string_view origin) { return missing.contains(origin); };
      result<void> done;
      if (!copied) done = copied.error();
      else if (server_ != nullptr && !exists
               && std::ranges::any_of(local_origins_of(items[at].config), is_missing))
        done = error{errc::not_found, "its origin has failed; --stream restores it alone"};
      else
        done = restore(items[at], exists, copied->contains(name),
                       name != saved.name && is_there(saved.name, *existing));
      if (done) ++done_;
      else fail(saved, done.error());
      if (!done && !exists) missing.insert(name);
    }
  }

  /// The list may have one whose restore was interrupted.
  bool is_there(const std::string& name, const std::vector<std::string>& listed) {
    if (!std::ranges::binary_search(listed, name)) return false;
    const auto there = server_->stream(name);
    return there || there.error().code != errc::not_found;
  }

  /// A copy reads a new origin from its start. So an origin keeps its identity for the copies of
  /// the backup, unless the server `has_copy` that may be ahead of it.
  result<void> restore(const item& one, bool exists, bool has_copy, bool is_beside_original) {
    const storage::saved_stream& saved = *one.saved;
    const bool keeps_identity = !has_copy && origins_[saved.account].contains(saved.name);
    stream_mapping& mapping = mappings_.at(saved.account);
    auto text = upload_stream(
        server_, set_, {saved, mapping, one.config, exists, keeps_identity, is_beside_original},
        out_);
    if (!text) return text.error();
    if (has_copy && !exists) *text += "; the streams that source it take all of them AGAIN";
    if (mapping.account() != saved.account || one.config.name != saved.name)
      *text += "; as " + mapping.account() + " > " + one.config.name;
    const char* const event = server_ == nullptr ? "readable" : exists ? "present" : "restored";
    out_.line({event, saved.account, saved.name, std::move(*text), {{"messages", saved.messages}}});
    return {};
  }

  api_client* const server_;
  const storage::backup_set& set_;
  const restore_wishes& wishes_;
  const run_output& out_;
  std::map<std::string, std::set<std::string>> origins_; // of the backup's copies, by account
  std::map<std::string, stream_mapping> mappings_;       // by the saved account
  std::uint64_t done_ = 0, failed_ = 0;
};

} // namespace

result<bool> run_restore(api_client* server, const storage::backup_set& from,
                         const restore_wishes& wishes, const run_output& out) {
  const auto last = from.last_run();
  if (!last) return last.error();
  if (*last == 0) return error{errc::not_found, "no backup has ended in that directory"};
  if (wishes.run > *last)
    return error{errc::not_found, "the last run of that backup is " + std::to_string(*last)};
  const std::uint64_t run = wishes.run == 0 ? *last : wishes.run;
  const auto has_ended = from.has_ended(run);
  if (!has_ended) return has_ended.error();
  // A medium without locks is still read: there no backup can free a run.
  const auto held = *has_ended ? from.hold(run) : error{};
  const auto manifest = from.read(run);
  if (wishes.run == 0 && (!held || !manifest))
    if (const auto now = from.last_run(); now && *now > run)
      return run_restore(server, from, wishes, out);
  if (!manifest && manifest.error().code == errc::not_found)
    return error{errc::not_found, "run " + std::to_string(run)
                                      + " was freed or deleted; the last one is "
                                      + std::to_string(*last)};
  if (!manifest) return manifest.error();
  if (server == nullptr && wishes.run == 0 && from.files().list(from.folder_of(run + 1)))
    out.line({"warning",
              {},
              {},
              "run " + std::to_string(run + 1)
                  + " has no manifest: it is under way, was interrupted, or is not fully copied"});
  return restore_run(server, from, wishes, out).run(run, *manifest);
}

} // namespace troupe::jetstream
