#include "test/sim/jetstream/simulated_connection.hpp"

#include <algorithm>
#include <format>
#include <utility>

#include "protocol/headers.hpp"

using namespace std::chrono_literals;

namespace troupe::test {
namespace {

/// The delay of bytes that must not overtake those before them.
nanos next_in_line(event_queue& events, nanos& last_arrival) {
  last_arrival = std::max(last_arrival, events.time + events.up_to(500us));
  return last_arrival - events.time;
}

constexpr std::string_view pull_call_prefix = "$JS.API.CONSUMER.MSG.NEXT.";

std::string pulled_stream(std::string_view subject) {
  subject.remove_prefix(pull_call_prefix.size());
  return std::string(subject.substr(0, subject.find('.')));
}

/// Leaves out the deposed leaders that may still answer, as the later ones may.
size_t leaders_before_pull(cluster_simulation& world, const std::string& stream) {
  return world.stream_leaders[stream] - world.deposed.count(stream);
}

} // namespace

void simulated_connection::start(std::function<void()> program) {
  program_.emplace(std::move(program));
  world_.after(world_.up_to(1ms), [this] { program_->resume(); });
}

void simulated_connection::suspend(nanos at_most) {
  world_.after(at_most, [this, which = suspensions_] {
    if (which == suspensions_) program_->resume();
  });
  program_->suspend();
  ++suspensions_;
}

void simulated_connection::sleep(nanos time) { suspend(time); }

bool simulated_connection::connect() {
  if (!places_.empty() && places_.back().server->is_up() && !wants_reconnect_
      && only_node_.value_or(places_.back().server->node) == places_.back().server->node)
    return true;
  std::vector<simulated_server*> running;
  for (const auto& server : world_.servers)
    if (server && only_node_.value_or(server->node) == server->node)
      running.push_back(server.get());
  if (running.empty()) return false;
  wants_reconnect_ = false;
  const size_t which = places_.size();
  places_.push_back({running[world_.below(running.size())],
                     static_cast<reactor_index>(world_.below(world_.reactor_count)), account_});
  inbox_ = std::format("_INBOX.{}.{}.", number_, which);
  to_server([this, which, filter = inbox_ + '*'](routing::shard_actor& shard) {
    shard.subscribe(this, filter, {}, std::to_string(which));
  });
  return true;
}

void simulated_connection::to_server(std::function<void(routing::shard_actor&)> what) {
  const client_place at = places_.back();
  at.server->process.after(next_in_line(world_, last_arrival_there_), [at, what = std::move(what)] {
    if (at.server->is_up()) on_shard(at, what);
  });
}

void simulated_connection::send(const std::string& subject, const std::string& body,
                                const std::string& headers, size_t most_answers) {
  const size_t number = requests_.size();
  requests_.push_back({subject, most_answers});
  if (subject.starts_with(pull_call_prefix))
    requests_.back().pull.emplace(most_answers,
                                  leaders_before_pull(world_, pulled_stream(subject)));
  answers_.clear();
  if (!connect()) return answers_.push_back(std::nullopt);
  if (world_.is_logged)
    world_.trace(std::format("client{}", number_),
                 std::format("#{} to {}: {} {}", number, host_of_node(places_.back().server->node),
                             subject, body));
  to_server([this, number, subject, reply = inbox_ + std::to_string(number),
             payload = headers + body, header_bytes = headers.size()](routing::shard_actor& shard) {
    routing::message m;
    m.subject = subject;
    m.reply = reply;
    m.payload = payload;
    if (header_bytes > 0) m.header_bytes = static_cast<int32_t>(header_bytes);
    m.producer = {shard.home().index(), id()};
    if (!shard.publish(m, nullptr)) on_answer(number, std::nullopt);
  });
}

std::optional<received_message> simulated_connection::receive() {
  if (answers_.empty()) {
    is_receiving_ = true;
    suspend(timeout_);
    is_receiving_ = false;
  }
  if (answers_.empty()) {
    wants_reconnect_ = world_.below(2) == 0;
    return std::nullopt;
  }
  std::optional<received_message> next = std::move(answers_.front());
  answers_.pop_front();
  return next;
}

bool simulated_connection::deliver(routing::subscription& sub, const routing::message& m) {
  if (places_.at(std::stoul(std::string(sub.sid()))).server->process.is_dead) return true;
  const size_t to = std::stoul(std::string(m.subject.substr(m.subject.rfind('.') + 1)));
  world_.add_to_digest(m.payload);
  on_answer(to, received_message{std::string(m.shown_subject()), std::string(m.reply),
                                 std::string(m.payload.substr(m.headers().size())),
                                 parse_header_status(m.headers()).has_value(),
                                 std::string(m.headers())});
  return true;
}

void simulated_connection::on_answer(size_t to, std::optional<received_message> answer) {
  if (answer) {
    request& asked = requests_.at(to);
    const bool is_due =
        asked.pull ? asked.pull->take(answer->is_status,
                                      world_.stream_leaders[pulled_stream(asked.subject)],
                                      answer->headers.starts_with("NATS/1.0 409 Leadership Change"))
                   : asked.answers_left-- != 0;
    if (!is_due) world_.fail("a request got an answer too many: " + asked.subject);
  }
  world_.after(next_in_line(world_, last_arrival_here_), [this, to, answer = std::move(answer)] {
    if (world_.is_logged)
      world_.trace(std::format("client{}", number_),
                   answer ? std::format("#{} got {} {}", to, answer->reply,
                                        answer->is_status ? "a status" : answer->body)
                          : std::format("#{} has no responders", to));
    if (answer && requests_[to].watcher) requests_[to].watcher(*answer);
    if (to + 1 != requests_.size()) return;
    answers_.push_back(answer);
    if (is_receiving_) program_->resume();
  });
}

} // namespace troupe::test
