#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "actors/jetstream/operator/copy_order.hpp"
#include "actors/jetstream/operator/operator_runs.hpp"
#include "actors/observe/units.hpp"
#include "actors/reactor/reactor.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/stream_rules.hpp"
#include "storage/backup/part_chain.hpp"
#include "storage/tools/stream_comparison.hpp"

namespace troupe::jetstream {
namespace {

/// Compresses an archive, and sends it to a restore.
class archive_upload {
public:
  archive_upload(api_client& server, std::string subject)
      : server_(server), subject_(std::move(subject)) {}

  result<void> add(std::string_view plain) {
    plain_ += plain;
    return keep_going();
  }
  result<void> add(const storage::archive_entry& entry) {
    storage::append_archive_entry(plain_, entry);
    return keep_going();
  }
  /// The server ends a restore that is silent.
  result<void> keep_going() {
    const bool is_due = steady_now() - sent_at_ > std::chrono::seconds(1);
    return plain_.size() >= chunk_bytes || is_due ? flush() : result<void>{};
  }
  result<void> finish() {
    storage::append_archive_entry(plain_, {});
    if (auto ok = flush(); !ok) return ok;
    // The answer comes when the replicas have the stream.
    const auto until = steady_now() + std::chrono::seconds(bytes_ / least_copy_rate);
    auto answer = server_.request(subject_, {}, {});
    while (!answer && !server_.is_broken() && steady_now() < until)
      answer = server_.next_answer();
    const auto body = body_of(std::move(answer));
    return body ? api_response(*body).outcome() : body.error();
  }
  /// The server refuses an archive that ends early, and is free for the next one.
  void abandon() { static_cast<void>(server_.request(subject_, {}, {})); }

private:
  static constexpr std::size_t chunk_bytes = 512 << 10;
  static constexpr std::size_t least_copy_rate = 4 << 20; // bytes a second

  result<void> flush() {
    std::string packed(s2_stream_start); // which may be repeated
    s2_->append(packed, plain_, s2_writer::effort::fast);
    bytes_ += plain_.size();
    plain_.clear();
    for (std::size_t at = 0; at < packed.size(); at += chunk_bytes)
      if (const auto ok = body_of(server_.request(subject_, {}, packed.substr(at, chunk_bytes)));
          !ok)
        return ok.error();
    sent_at_ = steady_now();
    return {};
  }

  static result<std::string> body_of(result<bus_message> answer) {
    if (!answer) return answer.error();
    if (parse_header_status(answer->headers))
      return error{errc::unavailable, "the server has given the restore up; see its log"};
    return std::move(answer->body);
  }

  api_client& server_;
  const std::string subject_;
  const std::unique_ptr<s2_writer> s2_ = std::make_unique<s2_writer>();
  std::string plain_;
  std::size_t bytes_ = 0;
  nanos sent_at_ = steady_now();
};

bool removes_by_itself(const stream_config& config) {
  return config.max_age.count() > 0 || config.allow_msg_ttl || config.allow_msg_schedules
         || config.retention != retention_policy::limits || config.max_msgs > 0
         || config.max_bytes > 0 || config.max_msgs_per_subject > 0;
}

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
      if (config)
        for (const std::string_view origin : local_origins_of(*config))
          origins_[one.account].emplace(origin);
      if (!wishes_.only.has_stream(one.name)) continue;
      if (config && config->name == one.name && is_asset_name(one.name))
        accounts[one.account].push_back({&one, std::move(*config)});
      else fail(one, {errc::malformed, "its configuration is damaged, or of a newer release"});
    }
    tell_unsaved(manifest);
    if (accounts.empty() && failed_ == 0)
      return error{errc::not_found,
                   "run " + std::to_string(number) + " has no "
                       + (manifest.streams.empty() ? "" : "such ")
                       + (number > 1 ? "stream; --run chooses an earlier one" : "stream")};
    for (const auto& [account, items] : accounts)
      restore_account(account, items);
    std::string text = "Run " + std::to_string(number) + " of " + manifest.time + ": "
                       + observe::format_count(done_, "stream")
                       + (server_ == nullptr ? " can be read"
                          : uncompared_ == 0 ? " restored and compared"
                                             : " restored, " + std::to_string(uncompared_)
                                                   + " of them NOT compared");
    if (failed_ > 0) text += "; " + std::to_string(failed_) + " FAILED";
    out_.line({"summary", {}, {}, std::move(text)});
    return failed_ == 0;
  }

private:
  struct item {
    const storage::saved_stream* saved;
    stream_config config;
  };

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
      const bool exists = copied && is_there(saved.name, *existing);
      const auto is_missing = [&](std::string_view origin) { return missing.contains(origin); };
      result<void> done;
      if (!copied) done = copied.error();
      else if (server_ != nullptr && !exists
               && std::ranges::any_of(local_origins_of(items[at].config), is_missing))
        done = error{errc::not_found, "its origin has failed; --stream restores it alone"};
      else done = restore(items[at], exists, copied->contains(saved.name));
      if (done) ++done_;
      else fail(saved, done.error());
      if (!done && !exists) missing.insert(saved.name);
    }
  }

  /// The list may have one whose restore was interrupted.
  bool is_there(const std::string& name, const std::vector<std::string>& listed) {
    if (!std::ranges::binary_search(listed, name)) return false;
    const auto there = server_->stream(name);
    return there || there.error().code != errc::not_found;
  }

  result<std::string> begin(const item& one, bool keeps_identity) {
    stream_config config = one.config;
    if (wishes_.replicas > 0) config.num_replicas = wishes_.replicas;
    auto answer =
        server_->call({"STREAM.RESTORE." + config.name,
                       R"({"config":)" + to_json(config) + R"(,"troupe_created":)"
                           + std::to_string(keeps_identity ? one.saved->created : 0) + "}",
                       after_silence::fail});
    if (!answer) return answer;
    if (std::string subject{api_response(*answer)["deliver_subject"].text()}; !subject.empty())
      return subject;
    return error{errc::malformed, "the server names no subject for the restore"};
  }

  /// A copy reads a new origin from its start. So an origin keeps its identity for the copies of
  /// the backup, unless the server `has_copy` that may be ahead of it.
  result<void> restore(const item& one, bool exists, bool has_copy) {
    const storage::saved_stream& saved = *one.saved;
    const bool keeps_identity = !has_copy && origins_[saved.account].contains(saved.name);
    std::optional<archive_upload> upload;
    storage::message_digest digest;
    const auto on_head = [&](const storage::archive_head& head) -> result<void> {
      if (server_ == nullptr || exists) return {};
      auto subject = begin(one, keeps_identity);
      if (!subject) return subject.error();
      return upload.emplace(*server_, std::move(*subject)).add(head.documents);
    };
    const auto on_message = [&](const storage::message_view& m) {
      digest.add(m);
      show(upload ? "restoring " : "reading ", saved, m.sequence);
      return upload ? upload->add(m) : result<void>{};
    };
    const auto on_skip = [&] { return upload ? upload->keep_going() : result<void>{}; };
    if (auto ok = storage::walk_chain(set_, saved, {on_head, on_message}, on_skip); !ok) {
      if (upload) upload->abandon();
      return ok;
    }
    if (upload)
      if (auto ok = upload->finish(); !ok) return ok;
    std::string text = observe::format_count(saved.messages, "message") + ", "
                       + observe::format_count(saved.consumers, "consumer");
    if (server_ != nullptr) {
      const auto remark = compare(one, digest, exists);
      if (!remark) return remark.error();
      text += *remark;
      if (has_copy && !exists) text += "; the streams that source it take all of them AGAIN";
    }
    const char* const event = server_ == nullptr ? "readable" : exists ? "present" : "restored";
    out_.line({event, saved.account, saved.name, std::move(text)});
    return {};
  }

  /// Reads the stream back. Returns a remark.
  result<std::string> compare(const item& one, const storage::message_digest& expected,
                              bool existed) {
    const storage::saved_stream& saved = *one.saved;
    const auto chunks = server_->snapshot(saved.name, 0);
    if (!chunks) return chunks.error();
    storage::message_digest digest;
    stream_state state;
    std::uint64_t messages = 0;
    const auto on_head = [&](storage::archive_head head) {
      state = std::move(head.state);
      return result<void>{};
    };
    const auto on_message = [&](const storage::message_view& m) {
      show("comparing ", saved, m.sequence);
      if (value(m.sequence) > saved.last_seq) return result<void>{};
      digest.add(m);
      ++messages;
      return result<void>{};
    };
    if (auto ok = storage::walk_archive(*chunks, {on_head, on_message}); !ok) return ok.error();
    const bool is_equal =
        digest.hash.text() == expected.hash.text() && state.last_seq >= saved.last_seq;
    if (existed && (!is_equal || !has_subjects(one.config)))
      return error{errc::unavailable,
                   "the server has a stream of that name that differs; it is left as it is"};
    std::string remark;
    if (std::cmp_not_equal(state.consumer_count, saved.consumers))
      remark = "; it has " + observe::format_count(state.consumer_count, "consumer") + " now";
    if (is_equal) return remark;
    if (messages >= saved.messages || !removes_by_itself(one.config))
      return error{errc::io_failed, "it is restored, but its messages differ from the backup's"};
    ++uncompared_;
    return remark + "; NOT compared, since its limits or consumers have removed "
           + std::to_string(saved.messages - messages) + " already";
  }

  bool has_subjects(const stream_config& saved) {
    const auto there = server_->stream(saved.name);
    return there && there->config.subjects == saved.subjects;
  }

  void show(const char* verb, const storage::saved_stream& of, stream_seq at) const {
    out_.progress([&] {
      return verb + of.account + " > " + of.name + ": sequence " + std::to_string(value(at))
             + " of " + std::to_string(of.last_seq);
    });
  }

  api_client* const server_;
  const storage::backup_set& set_;
  const restore_wishes& wishes_;
  const run_output& out_;
  std::map<std::string, std::set<std::string>> origins_; // of the backup's copies, by account
  std::uint64_t done_ = 0, uncompared_ = 0, failed_ = 0;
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
  const auto manifest = from.read(run);
  if (!manifest) return manifest.error();
  return restore_run(server, from, wishes, out).run(run, *manifest);
}

} // namespace troupe::jetstream
