#include <map>
#include <utility>

#include "actors/jetstream/operator/operator_runs.hpp"
#include "actors/observe/units.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/asset_options.hpp"
#include "protocol/jetstream/dead_letter.hpp"
#include "protocol/jetstream/stream_rules.hpp"
#include "protocol/subject/subject.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::size_t most_redrive_causes = 20, most_known_origins = 1024;

class redrive_run {
public:
  redrive_run(api_client& server, const redrive_wishes& wishes, const run_output& out,
              foreign_stream letters)
      : server_(server), wishes_(wishes), out_(out), letters_(std::move(letters)) {}

  result<bool> run() {
    const std::string filter = wishes_.subject.empty() ? ">" : wishes_.subject;
    result<void> read;
    // Those that die again meanwhile lie behind the last one.
    for (std::uint64_t next = 1; next <= letters_.state.last && !server_.is_broken()
                                 && (wishes_.count == 0 || sent_ < wishes_.count);) {
      const auto body = server_.call(next_message_query(wishes_.stream, next, filter));
      auto letter = body ? read_foreign_message(*body) : body.error();
      if (!letter && letter.error().code != errc::not_found) read = letter.error();
      if (!letter || letter->sequence > letters_.state.last) break;
      next = letter->sequence + 1;
      if (const auto ok = send_back(*letter); !ok) on_failure(letter->sequence, ok.error());
      out_.progress([&] { return observe::format_count(sent_, "dead letter") + " so far"; });
    }
    for (const auto& [origin, count] : by_origin_)
      out_.line({wishes_.is_dry_run ? "would_send" : "sent", wishes_.account, origin,
                 observe::format_count(count, "dead letter")});
    std::string text = observe::format_count(sent_, "dead letter")
                       + (wishes_.is_dry_run ? " could be sent back" : " sent back");
    if (failed_ > 0) text += "; " + std::to_string(failed_) + " FAILED, and stay";
    out_.line({"summary", {}, {}, std::move(text)});
    if (!read) return read.error();
    return failed_ == 0;
  }

private:
  void on_failure(std::uint64_t sequence, const error& why) {
    if (++failed_ > most_redrive_causes) return;
    out_.line({"failed", wishes_.account, wishes_.stream,
               "message " + std::to_string(sequence) + ": " + why.context});
  }

  /// Any publisher may have written the headers, and the server's own client may publish anything.
  result<void> check_origin(const std::string& stream, std::string_view subject) {
    if (!is_asset_name(stream) || !is_valid_subject(stream) || !is_valid_literal_subject(subject)
        || subject.starts_with("$JS.") || subject.starts_with("$SYS."))
      return error{errc::malformed, "it is no dead letter"};
    if (origins_.size() >= most_known_origins) origins_.clear();
    auto known = origins_.find(stream);
    if (known == origins_.end()) known = origins_.emplace(stream, server_.stream(stream)).first;
    const result<foreign_stream>& origin = known->second;
    if (!origin)
      return error{origin.error().code,
                   "stream " + go_quote(stream) + ": " + origin.error().context};
    if (const auto& change = origin->config.subject_transform;
        change && (change->src.empty() || matches_filter(subject, change->src)))
      return error{errc::unavailable,
                   "stream " + go_quote(stream) + " would transform its subject a second time"};
    if (stream != wishes_.stream && stores_subject(origin->config, subject)) return {};
    return error{errc::unavailable,
                 "stream " + go_quote(stream) + " does not take the subject " + go_quote(subject)};
  }

  const result<foreign_consumer>& consumer(const std::string& path) {
    if (const auto known = senders_.find(path); known != senders_.end()) return known->second;
    if (senders_.size() >= most_known_origins) senders_.clear();
    const auto info = server_.call({"CONSUMER.INFO." + path, {}, after_silence::repeat});
    return senders_.emplace(path, info ? read_foreign_consumer(*info) : info.error()).first->second;
  }

  /// Letters to this subject may be stored under another one: by a transform or a source of their
  /// stream, or, if no stream takes it, by a mapping.
  bool may_be_renamed(const std::string& subject) {
    if (letters_.config.subject_transform || !letters_.config.sources.empty()) return true;
    const auto takers = server_.call(stream_names_query(0, subject));
    return takers && api_response(*takers)["total"].number() == 0;
  }

  result<void> check_sender(const foreign_message& letter, const std::string& stream,
                            std::string_view subject) {
    const std::string name(find_header(letter.headers, dead_consumer_header).value_or(""));
    if (!is_asset_name(name) || !is_valid_subject(name))
      return error{errc::malformed, "it is no dead letter"};
    // Each reader of a bucket may create consumers there, so a consumer proves nothing.
    if (subject.starts_with('$'))
      return error{errc::unavailable, "a subject with $ in front needs --origin"};
    const result<foreign_consumer>& sender = consumer(stream + "." + name);
    const std::string to = sender ? dead_letter_subject(sender->config, subject) : std::string();
    if (!to.empty() && (to == letter.subject || may_be_renamed(to))) return {};
    return error{errc::unavailable,
                 "consumer " + go_quote(name) + " of stream " + go_quote(stream) + ": "
                     + (sender ? "it sends no such letters" : sender.error().context)
                     + "; if the letter is genuine, name that stream with --origin"};
  }

  result<void> publish(foreign_message& letter, const std::string& stream, std::string subject) {
    const std::string id = "redrive." + wishes_.stream + "." + std::to_string(letter.sequence) + "."
                           + std::to_string(letter.time);
    for (auto answer =
             server_.request(std::move(subject), redriven_headers(letter.headers, stream, id),
                             std::move(letter.body));
         ; answer = server_.next_answer()) {
      if (!answer) return answer.error();
      if (const auto verdict = read_publish_answer(answer->headers, answer->body))
        return verdict->is_stored ? result<void>{} : error{errc::unavailable, verdict->refusal};
    }
  }

  result<void> send_back(foreign_message& letter) {
    const std::string stream(find_header(letter.headers, dead_stream_header).value_or(""));
    const auto claimed = find_header(letter.headers, dead_claimed_header);
    std::string subject(
        find_header(letter.headers, dead_subject_header).value_or(claimed.value_or("")));
    if (!wishes_.origin.empty() && stream != wishes_.origin) return {};
    if (auto ok = check_origin(stream, subject); !ok) return ok;
    if (claimed && !wishes_.takes_claimed)
      return error{
          errc::unavailable,
          "it may be forged: it came through an import, or from a login that may not publish to "
              + go_quote(subject)};
    if (wishes_.origin.empty())
      if (auto ok = check_sender(letter, stream, subject); !ok) return ok;
    if (!wishes_.is_dry_run) {
      if (auto ok = publish(letter, stream, std::move(subject)); !ok) return ok;
      const auto gone = server_.call(message_delete_query(wishes_.stream, letter.sequence));
      if (!gone && gone.error().code != errc::not_found)
        return error{gone.error().code,
                     "it is sent back, but not deleted: " + gone.error().context};
    }
    ++sent_;
    ++by_origin_[stream];
    return {};
  }

  api_client& server_;
  const redrive_wishes& wishes_;
  const run_output& out_;
  const foreign_stream letters_;
  std::map<std::string, result<foreign_stream>> origins_;
  std::map<std::string, result<foreign_consumer>> senders_;
  std::map<std::string, std::uint64_t> by_origin_;
  std::uint64_t sent_ = 0, failed_ = 0;
};

} // namespace

result<bool> run_redrive(api_client& server, const redrive_wishes& wishes, const run_output& out) {
  if (!is_asset_name(wishes.stream) || !is_valid_subject(wishes.stream))
    return error{errc::malformed, go_quote(wishes.stream) + " is no name of a stream"};
  if (!wishes.subject.empty() && !is_valid_subject(wishes.subject))
    return error{errc::malformed, go_quote(wishes.subject) + " is no subject"};
  if (wishes.takes_claimed && wishes.origin.empty())
    return error{errc::malformed, "--force needs --origin"};
  const auto entered = server.enter(wishes.account);
  auto letters = entered ? server.stream(wishes.stream) : entered.error();
  if (!letters)
    return error{letters.error().code, "stream " + go_quote(wishes.stream) + " of account "
                                           + go_quote(wishes.account) + ": "
                                           + letters.error().context};
  if (letters->config.deny_delete || letters->config.sealed)
    return error{errc::unavailable, "the stream denies deletions, so its letters would stay"};
  return redrive_run(server, wishes, out, std::move(*letters)).run();
}

} // namespace troupe::jetstream
