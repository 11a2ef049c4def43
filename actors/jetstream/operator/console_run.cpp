#include "actors/jetstream/operator/console_run.hpp"

#include <condition_variable>
#include <deque>
#include <mutex>
#include <utility>

#include "actors/auth/permission_core.hpp"
#include "actors/auth/role_rights.hpp"
#include "actors/auth/role_subjects.hpp"
#include "actors/jetstream/operator/console_rules.hpp"
#include "actors/jetstream/operator/redrive_client.hpp"
#include "actors/jetstream/operator/redrive_core.hpp"
#include "actors/observe/audit.hpp"
#include "actors/session/account_guard_port.hpp"
#include "actors/session/reserved_subjects.hpp"
#include "protocol/base64.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/headers.hpp"
#include "protocol/jetstream/client/api_response.hpp"
#include "protocol/jetstream/dead_letter.hpp"
#include "protocol/jetstream/message_requests.hpp"
#include "protocol/jetstream/scope_header.hpp"
#include "protocol/json/writer.hpp"
#include "protocol/nuid.hpp"

namespace troupe::jetstream {
namespace {

/// A request ends before the monitor gives up on it.
constexpr std::chrono::seconds console_timeout{5}, longest_console_run{20};
constexpr std::uint64_t most_console_failures = 20;

using observe::audit_outcome;

class console_frame_port final : public frame_port {
public:
  console_frame_port(const command_session::parts& server, const std::atomic<bool>& stopping)
      : stopping_(stopping), session_(server, {}, [to = input_](bus_frame frame) {
          const std::lock_guard lock(to->mutex);
          if (to->frames.size() < most_frames) to->frames.push_back(std::move(frame));
          to->changed.notify_one();
        }) {}

  result<void> send(bus_frame frame, nanos /*timeout*/) override {
    session_.take(std::move(frame));
    return {};
  }

  result<std::optional<bus_frame>> receive(nanos until) override {
    if (stopping_) return error{errc::unavailable, "JetStream is stopping"};
    if (steady_now() > end_) return silence_of(longest_console_run);
    std::unique_lock lock(input_->mutex);
    std::deque<bus_frame>& frames = input_->frames;
    if (!input_->changed.wait_for(lock, until - steady_now(), [&] { return !frames.empty(); }))
      return std::optional<bus_frame>();
    std::optional<bus_frame> next = std::move(frames.front());
    frames.pop_front();
    return next;
  }

private:
  static constexpr std::size_t most_frames = 64; // it awaits one at a time

  struct input {
    std::mutex mutex;
    std::condition_variable changed;
    std::deque<bus_frame> frames;
  };

  const std::atomic<bool>& stopping_;
  const nanos end_ = steady_now() + longest_console_run;
  const std::shared_ptr<input> input_ = std::make_shared<input>();
  command_session session_;
};

guard_verdict judge_console_call(const user_rules& user, const guard_port& port,
                                 const std::string& subject, const std::string& body) {
  constexpr std::string_view inbox = "_INBOX.console.answer";
  std::string why = objection_to_mapping(port, subject);
  if (why.empty()) why = missing_permission(user, subject, inbox);
  if (!why.empty()) return {std::move(why)};
  return guard_message(user, port, {subject, inbox, {}, body});
}

/// A job has lost the headers that need further rights (`redriven_headers`).
std::string objection_to_job(const user_rules& user, std::string_view subject) {
  if (!is_reserved_subject(subject, false) && (!user.roles || user.roles->publishes(subject))
      && (!user.permissions || user.permissions->publishes(subject)))
    return {};
  return "needs publish on " + go_quote(subject);
}

void write_console_error(json_writer& w, int code, std::string_view description) {
  w.key("error");
  w.begin_object();
  w.member("code", code);
  w.member("description", description);
  w.end_object();
}

void write_redrive_progress(json_writer& w, const redrive_core& core, const result<void>& ok) {
  w.member("sent", core.sent());
  w.key("origins");
  w.begin_object();
  for (const auto& [origin, count] : core.sent_by_origin())
    w.member(origin, count);
  w.end_object();
  w.member("more", ok && !core.is_done());
  if (!ok) {
    write_console_error(w, ok.error().code == errc::not_found ? 404 : 503, ok.error().context);
  } else if (!core.is_done()) {
    w.member("next", value(core.next()));
    w.member("last", value(core.last()));
  }
}

std::string redrive_details(const redrive_wishes& wishes) {
  std::string out;
  observe::add_detail(out, "stream", wishes.stream);
  observe::add_detail(out, "filter", wishes.subject);
  observe::add_detail(out, "origin", wishes.origin);
  observe::add_detail(out, "first_seq", value(wishes.first));
  observe::add_detail(out, "last_seq", value(wishes.last));
  observe::add_detail(out, "limit", wishes.count);
  return out;
}

observe::audit_result redrive_result(const redrive_wishes& wishes, const result<void>& ok,
                                     std::uint64_t sent, std::uint64_t failed) {
  observe::audit_result end{audit_outcome::done, {}, {}, redrive_details(wishes)};
  observe::add_detail(end.details, "sent", sent);
  observe::add_detail(end.details, "failed", failed);
  if (ok && failed == 0) return end;
  const bool is_silent = !ok && ok.error().code == errc::io_failed;
  end.outcome = is_silent ? audit_outcome::unknown : audit_outcome::failed;
  end.error = ok ? "some letters were not sent" : ok.error().context;
  return end;
}

const char* redrive_action(const redrive_wishes& wishes) {
  return wishes.is_dry_run ? "console.redrive.dry_run" : "console.redrive";
}

class console_run {
public:
  console_run(const command_session::parts& server, const console_caller& caller,
              const std::atomic<bool>& stopping)
      : server_(server), caller_(caller), user_(*caller.user),
        client_(std::make_unique<console_frame_port>(server, stopping), console_timeout) {}

  result<std::string> run(const console_request& request) {
    result<std::string> answer = enter_and_serve(request);
    if (!answer && !is_judged_) caller_.audit("console", request.subject, answer.error().context);
    return answer;
  }

private:
  result<std::string> enter_and_serve(const console_request& request) {
    account_ = server_.find_account(user_.account);
    if (!account_) return error{errc::unavailable, "the server does not know the account"};
    if (auto ok = client_.bus().enter(user_.account); !ok) return ok.error();
    if (request.revision != 0) return delete_key(request.subject, request.revision);
    return request.redrive ? redrive(*request.redrive) : call(request.subject, request.body);
  }

  /// Returns whether the verdict allows the request, and audits a refusal.
  bool admits(const guard_verdict& verdict, std::string_view action, std::string_view object,
              const std::string& details);
  result<guard_verdict> judge(const std::string& subject, const std::string& body) const;
  result<guard_verdict> judge_managing(const std::string& stream) const;
  result<std::string> call(const std::string& subject, const std::string& body);
  result<std::string> delete_key(const std::string& subject, std::uint64_t revision);
  result<std::string> publish_marker(const std::string& subject, std::uint64_t revision,
                                     const std::string& id);
  std::optional<std::string> id_of_next_revision(const std::string& subject,
                                                 std::uint64_t revision);
  result<std::string> redrive(redrive_wishes wishes);
  std::string send_letters(const redrive_wishes& wishes);

  const command_session::parts& server_;
  const console_caller& caller_;
  const user_rules& user_;
  api_client client_;
  routing::account_ptr account_;
  bool is_judged_ = false; // from then on the request has a line under its own action
};

bool console_run::admits(const guard_verdict& verdict, std::string_view action,
                         std::string_view object, const std::string& details) {
  is_judged_ = true;
  if (!verdict.is_allowed())
    caller_.audit(action, object,
                  observe::audit_result{.refusal = verdict.refusal, .details = details});
  return verdict.is_allowed();
}

/// The guard's port belongs to a reactor.
result<guard_verdict> console_run::judge(const std::string& subject,
                                         const std::string& body) const {
  const auto verdict = std::make_shared<guard_verdict>();
  const auto done = std::make_shared<bus_inbox>();
  server_.front->gate_at(0).post(
      [verdict, done, who = caller_, in = account_, subject, body](api_gate& gate) {
        const account_guard_port port(*who.node, *in, in->shard(gate.home().index()));
        *verdict = judge_console_call(*who.user, port, subject, body);
        done->add({});
      });
  done->wait(steady_now() + console_timeout);
  if (!done->is_ready()) return silence_of(console_timeout);
  return *verdict;
}

/// In terms of `permissions`: to get and delete any message.
result<guard_verdict> console_run::judge_managing(const std::string& stream) const {
  if (user_.roles && !user_.roles->manages(stream))
    return guard_verdict{"needs manage on stream " + go_quote(stream)};
  const std::string any = R"({"seq":1})";
  auto verdict = judge("$JS.API.STREAM.MSG.DELETE." + stream, any);
  if (!verdict || !verdict->is_allowed()) return verdict;
  return judge("$JS.API.STREAM.MSG.GET." + stream, any);
}

result<std::string> console_run::call(const std::string& subject, const std::string& body) {
  const auto verdict = judge(subject, body);
  if (!verdict) return verdict.error();
  const api_call what = parse_api_subject(subject).call;
  const std::string action = "console." + std::string(action_of(what));
  const std::string details = observe::request_details(subject, body, server_.front->size_factor());
  if (!admits(*verdict, action, subject, details))
    return answer_to_refused(subject, verdict->refusal).body;
  std::string headers;
  if (std::int32_t header_bytes = -1; !verdict->scope.empty())
    headers = add_scope(subject, {}, header_bytes, verdict->scope);
  auto answer = client_.request(subject, std::move(headers), body);
  if (observe::is_auditing())
    caller_.audit(
        action, subject,
        observe::result_of_response(what, answer ? std::string_view(answer->body) : "", details));
  if (!answer) return answer.error();
  if (answer->body.empty()) return console_error(503, "JetStream does not answer");
  return std::move(answer->body);
}

result<std::string> console_run::delete_key(const std::string& subject, std::uint64_t revision) {
  const auto verdict = judge(subject, {});
  if (!verdict) return verdict.error();
  constexpr std::string_view action = "console.key.delete";
  observe::audit_result end{audit_outcome::done};
  observe::add_detail(end.details, "stream", stream_of_store_subject(subject));
  observe::add_detail(end.details, "revision", revision);
  if (!admits(*verdict, action, subject, end.details)) return console_error(403, verdict->refusal);
  const std::string id = nuid().next();
  result<std::string> answer = publish_marker(subject, revision, id);
  if (!observe::is_auditing()) return answer;
  // Any subscriber of the key can answer the marker, so the key's next revision has to agree.
  if (const auto next = id_of_next_revision(subject, revision); next != id) {
    const auto why = answer ? api_response(*answer).refusal() : std::nullopt;
    end.outcome = why && next ? audit_outcome::failed : audit_outcome::unknown;
    end.error = why ? why->description : "the stream has not confirmed the deletion";
  }
  caller_.audit(action, subject, end);
  return answer;
}

/// Returns its Nats-Msg-Id, which may be empty, or nothing if the stream shows no such revision.
std::optional<std::string> console_run::id_of_next_revision(const std::string& subject,
                                                            std::uint64_t revision) {
  message_get_request next;
  next.seq = revision + 1;
  next.next_by_subj = subject;
  const auto got = client_.request("$JS.API.STREAM.MSG.GET." + stream_of_store_subject(subject), {},
                                   to_json(next));
  const api_response found(got ? std::string_view(got->body) : "");
  if (!found.is_ok()) return std::nullopt;
  const std::string headers = base64_decode(found.at("/message/hdrs").text()).value_or("");
  return std::string(find_header(headers, "Nats-Msg-Id").value_or(""));
}

/// Publishes the marker that clients write. Its headers need no further right.
result<std::string> console_run::publish_marker(const std::string& subject, std::uint64_t revision,
                                                const std::string& id) {
  header_builder marker;
  marker.add("KV-Operation", "DEL");
  marker.add("Nats-Msg-Id", id);
  marker.add("Nats-Expected-Last-Subject-Sequence", std::to_string(revision));
  // A subscriber that is no stream may answer too; the port ends the wait.
  for (auto got = client_.request(subject, marker.finish(), {});; got = client_.next_answer()) {
    if (!got) return got.error();
    if (const auto ack = read_publish_answer(got->headers, got->body))
      return ack->is_stored ? std::string(R"({"success":true})") : console_error(400, ack->refusal);
  }
}

result<std::string> console_run::redrive(redrive_wishes wishes) {
  auto verdict = judge_managing(wishes.stream);
  // With an origin nothing checks that its consumers have sent the letters.
  if (verdict && verdict->is_allowed() && !wishes.origin.empty())
    verdict = judge_managing(wishes.origin);
  if (!verdict) return verdict.error();
  const char* const action = redrive_action(wishes);
  const std::string details = redrive_details(wishes);
  if (!admits(*verdict, action, wishes.stream, details))
    return console_error(403, verdict->refusal);
  caller_.audit(action, wishes.stream,
                observe::audit_result{audit_outcome::started, {}, {}, details});
  wishes.objection_to = [this, action, letters = wishes.stream](std::string_view subject) {
    std::string why = objection_to_job(user_, subject);
    if (!why.empty()) caller_.audit(action, letters, why);
    return why;
  };
  return send_letters(wishes);
}

std::string console_run::send_letters(const redrive_wishes& wishes) {
  std::string out;
  json_writer w(out);
  w.begin_object();
  w.key("failures");
  w.begin_array();
  std::uint64_t failed = 0;
  redrive_client port(client_);
  redrive_core core(port, wishes, console_timeout, [&](stream_seq letter, const std::string& why) {
    if (++failed > most_console_failures) return;
    w.begin_object();
    w.member("seq", value(letter));
    w.member("reason", why);
    w.end_object();
  });
  result<void> ok = core.begin();
  for (const nanos end = port.now() + console_timeout; ok && !core.is_done() && port.now() < end;)
    ok = core.send_batch();
  caller_.audit(redrive_action(wishes), wishes.stream,
                redrive_result(wishes, ok, core.sent(), failed));
  w.end_array();
  w.member("failed", failed);
  write_redrive_progress(w, core, ok);
  w.end_object();
  return out;
}

} // namespace

void console_caller::audit(std::string_view action, std::string_view object,
                           const observe::audit_result& result) const {
  observe::audit_event event{identity, name, address, user->account, action, object};
  event.forwarded = forwarded;
  observe::audit(result.added_to(event));
}

std::string console_error(int code, std::string_view description) {
  std::string out;
  json_writer w(out);
  w.begin_object();
  write_console_error(w, code, description);
  w.end_object();
  return out;
}

void queue_console_request(work_lane& lane, const console_caller& caller, const std::string& object,
                           const std::function<result<std::string>()>& serve,
                           const std::function<void(result<std::string>)>& done) {
  const auto refuse = [caller, object, done] {
    const error busy{errc::unavailable, "Too many console requests wait"};
    caller.audit("console", object, busy.context);
    done(busy);
  };
  const auto work = [serve, done, refuse, begin_by = steady_now() + console_timeout] {
    if (steady_now() >= begin_by) return refuse();
    done(serve());
  };
  const auto fail = [caller, object, done](const error&) {
    caller.audit("console", object,
                 observe::audit_result{audit_outcome::unknown, "see the server's log"});
    done(error{errc::io_failed, "The request failed: see the server's log"});
  };
  if (!lane.try_run({{caller.user->account, {}, caller.identity}, work, fail})) refuse();
}

result<std::string> run_console(const command_session::parts& server, const console_caller& caller,
                                const console_request& request, const std::atomic<bool>& stopping) {
  return console_run(server, caller, stopping).run(request);
}

} // namespace troupe::jetstream
