#include "test/sim/jetstream/backup_operator.hpp"

#include <deque>
#include <memory>
#include <utility>

#include "actors/jetstream/backup/transfer_subjects.hpp"
#include "actors/jetstream/operator/operator_bus.hpp"
#include "storage/backup/part_chain.hpp"

using namespace std::chrono_literals;

namespace troupe::test {
namespace {

using jetstream::bus_frame;

class simulated_command_port final : public jetstream::frame_port {
public:
  simulated_command_port(cluster_simulation& world, simulated_server& server,
                         std::function<void()> on_transfer)
      : world_(world), server_(server), on_transfer_(std::move(on_transfer)),
        session_(
            server.streams.operator_bus()->server(), [] { return std::vector<std::string>{"B"}; },
            [to = input_](bus_frame frame) {
              to->frames.push_back(std::move(frame));
              to->bell.add({});
            }) {}

  result<void> send(bus_frame frame, nanos) override {
    if (!server_.is_up()) return closed();
    const bool is_snapshot = frame.subject.starts_with("$JS.API.STREAM.SNAPSHOT.");
    const bool is_to_transfer = frame.subject.starts_with(jetstream::transfer_prefix);
    // The streams are small, and are to fill a window nonetheless.
    if (is_snapshot) frame.body.insert(1, R"("chunk_size":1024,"window_size":1024,)");
    if (is_to_transfer && frame.reply.empty()) ++world_.paths[rare_path::acked_chunk];
    if (frame.subject.starts_with(jetstream::detoured_transfer_prefix))
      ++world_.paths[rare_path::detoured_transfer];
    if (on_transfer_
        && (is_snapshot || is_to_transfer || frame.subject.starts_with("$JS.API.STREAM.RESTORE.")))
      on_transfer_();
    world_.trace("command", "sends " + frame.subject);
    const nanos began = world_.time;
    session_.take(std::move(frame));
    if (!on_transfer_ && world_.servers.size() == 1 && world_.time > began + 1s)
      world_.fail("without faults, a lone server has held up a command");
    return {};
  }

  result<std::optional<bus_frame>> receive(nanos until) override {
    input_->bell.wait(until);
    if (!server_.is_up()) return closed();
    if (!input_->bell.take()) return std::optional<bus_frame>{};
    std::optional next(std::move(input_->frames.front()));
    input_->frames.pop_front();
    if (next->body.starts_with('{')) world_.trace("command", "gets " + next->body);
    return next;
  }

private:
  struct input {
    std::deque<bus_frame> frames;
    jetstream::bus_inbox bell; // one message for each
  };

  static error closed() { return {errc::io_failed, "the server has ended the connection"}; }

  cluster_simulation& world_;
  simulated_server& server_;
  const std::function<void()> on_transfer_;
  const std::shared_ptr<input> input_ = std::make_shared<input>();
  jetstream::command_session session_;
};

} // namespace

void backup_operator::start(std::function<result<bool>(jetstream::api_client&)> command) {
  if (is_busy_) return;
  failure_ = "its server is down";
  simulated_server* const server = world_.servers[world_.below(world_.servers.size())].get();
  if (server == nullptr) return;
  is_busy_ = true;
  server->process.spawn([this, server, command = std::move(command)] {
    if (server->is_up() && server->streams.operator_bus()) {
      world_.trace("command", "begins at " + host_of_node(server->node));
      jetstream::api_client client(
          std::make_unique<simulated_command_port>(world_, *server, on_transfer), 10s);
      const result<bool> done = command(client);
      if (!done) failure_ = done.error().context;
      else if (*done) failure_.clear();
      if (client.is_broken()) ++world_.paths[rare_path::command_without_server];
    }
    is_busy_ = false;
  });
}

jetstream::run_output backup_operator::output() {
  const auto take = [this](const jetstream::run_line& line) {
    const std::string text = std::string(line.event) + ' ' + line.stream + ": " + line.text;
    world_.trace("command", text);
    if (line.event == "failed") failure_ = text;
    if (line.event == "present") ++world_.paths[rare_path::repeated_restore];
  };
  return {take, [](const auto&) {}};
}

void backup_operator::back_up() {
  start([this](jetstream::api_client& server) {
    const moment began = clients_.next_moment();
    const auto leaders = world_.stream_leaders["log"];
    result<bool> done = jetstream::run_backup(server, set_, {}, output());
    ++world_.paths[done && *done ? rare_path::backup : rare_path::failed_backup];
    if (!done || !*done) return done;
    if (world_.stream_leaders["log"] != leaders) ++world_.paths[rare_path::failover_in_backup];
    if (const auto ok = record_run({began, clients_.next_moment()}); !ok)
      world_.fail("a backup that has succeeded cannot be read: " + ok.error().context);
    return done;
  });
}

result<void> backup_operator::record_run(call_span span) {
  const auto number = set_.last_run();
  const auto manifest = number ? set_.read(*number) : number.error();
  if (!manifest) return manifest.error();
  saved_run& run = runs_.emplace_back(saved_run{*number, {}});
  for (const storage::saved_stream& saved : manifest->streams) {
    stream_history::copy& copy = run.streams[saved.name] = {span, saved.consumers};
    const auto on_message = [&copy](const storage::message_view& m) {
      copy.messages[value(m.sequence)] = {std::string(m.subject), std::string(m.body)};
      return result<void>{};
    };
    if (auto ok = storage::walk_chain(set_, saved, {{}, on_message}); !ok) return ok;
    if (saved.parts.size() > 1) ++world_.paths[rare_path::backup_increment];
  }
  for (stream_history& stream : clients_.streams) {
    if (!run.streams.contains(stream.name))
      return error{errc::not_found, "it lacks " + stream.name};
    stream.backups.push_back(run.streams[stream.name]);
  }
  return {};
}

void backup_operator::restore() {
  if (runs_.empty()) return back_up();
  start([this](jetstream::api_client& server) {
    if (restores_.empty() || (restores_.back().has_succeeded && restores_.size() < most_restores))
      restores_.push_back(
          {runs_[world_.below(runs_.size())], 'R' + std::to_string(restores_.size())});
    restored_run& target = restores_.back();
    jetstream::restore_wishes wishes;
    wishes.only.account = "B";
    wishes.run = target.run.number;
    wishes.changes.account = target.account;
    result<bool> done = jetstream::run_restore(&server, set_, wishes, output());
    ++world_.paths[done && *done ? rare_path::restore : rare_path::failed_restore];
    if (done && *done) target.has_succeeded = true;
    return done;
  });
}

void backup_operator::read_restores() {
  start([this](jetstream::api_client& server) -> result<bool> {
    for (const restored_run& one : restores_)
      if (auto ok = one.has_succeeded ? compare(server, one) : result<void>{}; !ok)
        return ok.error();
    return true;
  });
}

result<void> backup_operator::compare(jetstream::api_client& server, const restored_run& restored) {
  if (auto ok = server.enter(restored.account); !ok) return ok;
  for (const auto& [name, saved] : restored.run.streams) {
    const auto consumers = jetstream::read_foreign_consumers(
        [&](uint64_t offset) { return server.call(consumer_list_query(name, offset)); });
    if (!consumers) return consumers.error();
    stream_history::copy found;
    for (uint64_t from = 1;; from = found.messages.rbegin()->first + 1) {
      const auto body = server.call(next_message_query(name, from, ">"));
      const auto m = body ? jetstream::read_foreign_message(*body) : body.error();
      if (!m && m.error().code != errc::not_found) return m.error();
      if (!m) break;
      found.messages[m->sequence] = {m->subject, m->body};
    }
    if (found.messages != saved.messages || consumers->size() != saved.consumers)
      world_.fail("a restore differs from its backup: " + restored.account + " > " + name);
  }
  return {};
}

} // namespace troupe::test
