#include "actors/jetstream/operator/stream_upload.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <utility>

#include "actors/jetstream/operator/restore_comparison.hpp"
#include "actors/observe/snapshots.hpp"
#include "actors/observe/units.hpp"
#include "actors/reactor/reactor.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/config_difference.hpp"
#include "storage/backup/archive_end.hpp"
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

/// What the server has of a stream, up to the backup's last sequence.
struct found_stream {
  storage::message_digest digest;
  storage::archive_head head;
  std::vector<storage::sequence_range> sequences;
};

class stream_upload {
public:
  stream_upload(api_client* server, const storage::backup_set& from, const upload_order& order,
                const run_output& out)
      : server_(server), set_(from), order_(order), saved_(order.saved), out_(out) {}

  result<std::string> run() {
    if (auto ok = send(); !ok) return ok.error();
    const std::string text = observe::format_count(saved_.messages, "message") + ", "
                             + observe::format_count(consumers_.size(), "consumer");
    if (server_ == nullptr) return text;
    auto found = read_back();
    if (!found && !server_->is_broken()) found = read_back(); // it may have a new leader
    const auto info = found ? server_->stream(order_.config.name) : found.error();
    if (!info)
      return error{info.error().code,
                   "it is NOT compared, so run the restore again: " + info.error().context};
    const auto remarks = compare(*found, info->config);
    if (remarks) return text + *remarks;
    const std::string& why = remarks.error().context;
    if (!order_.exists) return error{errc::io_failed, "it is restored, but " + why};
    return error{errc::unavailable,
                 "the server has a stream of that name that differs; it is left as it is: " + why
                     + ". Delete it first, or restore beside it with --rename"};
  }

private:
  result<void> send() {
    const auto on_head = [&](const storage::archive_head& head) { return begin(head); };
    const auto on_message = [&](const storage::message_view& saved) {
      const storage::message_view m = order_.mapping.message_of(saved);
      digest_.add(m);
      out_.show(upload_ ? "restoring " : "reading ", saved_, value(m.sequence));
      return upload_ ? upload_->add(m) : result<void>{};
    };
    const auto on_skip = [&] { return upload_ ? upload_->keep_going() : result<void>{}; };
    auto sent = storage::walk_chain(set_, saved_, {on_head, on_message}, on_skip);
    if (upload_ && sent) return upload_->finish();
    if (upload_) upload_->abandon();
    return sent;
  }

  result<void> begin(const storage::archive_head& head) {
    auto documents = order_.mapping.documents_of(saved_.name, head.documents);
    if (documents && saved_.skip_to > saved_.last_seq)
      documents = storage::raise_archive_end(*documents, saved_.skip_to);
    auto consumers = documents ? read_archived_consumers(*documents) : documents.error();
    if (!consumers) return consumers.error();
    consumers_ = std::move(*consumers);
    if (server_ == nullptr || order_.exists) return {};
    if (auto ok = check_consumers(head); !ok) return ok;
    const auto answer =
        server_->call({"STREAM.RESTORE." + order_.config.name,
                       R"({"config":)" + to_json(order_.config) + R"(,"troupe_created":)"
                           + std::to_string(order_.keeps_identity ? saved_.created : 0) + "}",
                       after_silence::fail});
    if (!answer) return error{answer.error().code, answer.error().context + advice()};
    std::string subject{api_response(*answer)["deliver_subject"].text()};
    if (subject.empty())
      return error{errc::malformed, "the server names no subject for the restore"};
    return upload_.emplace(*server_, std::move(subject)).add(*documents);
  }

  result<void> check_consumers(const storage::archive_head& head) const {
    if (order_.config.retention == retention_policy::interest && consumers_.empty()
        && head.state.consumer_count > 0 && saved_.messages > 0)
      return error{errc::unavailable, "an interest stream keeps no message without its consumers: "
                                      "restore it with them, if need be with --to-account"};
    for (const auto& [name, one] : consumers_)
      if (order_.is_beside_original && one.config.is_push())
        return error{errc::unavailable,
                     "its push consumer " + go_quote(name)
                         + " would deliver to the original's clients: use --no-consumers or "
                           "--to-account"};
    return {};
  }

  /// The options that concern a stream which the server has refused.
  std::string advice() const {
    std::string text;
    if (order_.is_beside_original) text += "; beside its original it needs its own --subjects";
    if (order_.config.placement)
      text += "; --cluster, --tag or --no-placement change its placement";
    if (order_.config.num_replicas > 1) text += "; --replicas changes its number of replicas";
    return text;
  }

  result<found_stream> read_back() {
    const auto chunks = server_->snapshot(order_.config.name, 0);
    if (!chunks) return chunks.error();
    found_stream found;
    const auto on_head = [&](storage::archive_head head) {
      found.head = std::move(head);
      return result<void>{};
    };
    const auto on_message = [&](const storage::message_view& m) {
      out_.show("comparing ", saved_, value(m.sequence));
      if (value(m.sequence) > saved_.last_seq) return result<void>{};
      found.digest.add(m);
      if (found.sequences.empty() || end_of(found.sequences.back()) != m.sequence)
        found.sequences.push_back({m.sequence, 0});
      ++found.sequences.back().count;
      return result<void>{};
    };
    if (auto ok = storage::walk_archive(*chunks, {on_head, on_message}); !ok) return ok.error();
    return found;
  }

  /// Returns remarks.
  result<std::string> compare(const found_stream& found, const stream_config& config) {
    const compared_stream stream{order_.config,
                                 saved_.last_seq,
                                 order_.exists,
                                 steady_now() - began_,
                                 observe::wall_nanoseconds(),
                                 found.head.state.first_seq,
                                 found.head.state.last_seq
                                     > std::max(saved_.last_seq, saved_.skip_to)};
    const auto consumers = read_archived_consumers(found.head.documents);
    if (!consumers) return consumers.error();
    if (auto ok = compare_messages(found, *consumers, stream); !ok) return ok.error();
    if (const std::string fields = differing_fields(order_.config, config); !fields.empty())
      return error{errc::unavailable, "its configuration differs in " + fields};
    auto remarks = compare_consumers(consumers_, *consumers, stream);
    if (remarks && found.digest.messages < saved_.messages)
      *remarks += "; its limits or consumers have removed "
                  + std::to_string(saved_.messages - found.digest.messages) + " already";
    return remarks;
  }

  error lack_of(stream_seq message) const {
    std::string text = "it lacks message " + std::to_string(value(message));
    if (!order_.exists && order_.config.max_bytes > 0
        && order_.config.name.size() > saved_.name.size())
      text += "; a bucket's name counts for its max_bytes in each message, so try a shorter one";
    return {errc::unavailable, std::move(text)};
  }

  /// If the stream has removed some, a second walk of the chain hashes the others.
  result<void> compare_messages(const found_stream& found, const archived_consumers& consumers,
                                const compared_stream& stream) {
    const error differ{errc::unavailable, "its messages differ from the backup's"};
    if (found.head.state.last_seq < saved_.last_seq) return differ;
    if (found.digest.hash.text() == digest_.hash.text()) return {};
    if (found.digest.messages >= saved_.messages) return differ;
    storage::message_digest kept;
    auto range = found.sequences.begin();
    const auto on_message = [&](const storage::message_view& saved) -> result<void> {
      const storage::message_view m = order_.mapping.message_of(saved);
      out_.show("comparing ", saved_, value(m.sequence));
      while (range != found.sequences.end() && end_of(*range) <= m.sequence)
        ++range;
      if (range != found.sequences.end() && range->first <= m.sequence) kept.add(m);
      else if (!may_have_removed(stream, consumers, m)) return lack_of(m.sequence);
      return {};
    };
    if (auto ok = storage::walk_chain(set_, saved_, {{}, on_message}); !ok) return ok;
    return kept.hash.text() == found.digest.hash.text() ? result<void>{} : differ;
  }

  storage::message_digest digest_;
  api_client* const server_;
  const storage::backup_set& set_;
  const upload_order& order_;
  const storage::saved_stream& saved_;
  const run_output& out_;
  const nanos began_ = steady_now();
  std::optional<archive_upload> upload_;
  archived_consumers consumers_;
};

} // namespace

result<std::string> upload_stream(api_client* server, const storage::backup_set& from,
                                  const upload_order& order, const run_output& out) {
  return stream_upload(server, from, order, out).run();
}

} // namespace troupe::jetstream
