// The input is messages, each behind a byte for its sender and one for its size. What decodes
// encodes to the same bytes,
// and no sequence of such messages makes a leader or a follower violate an invariant.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "actors/raft/raft_core.hpp"
#include "protocol/raft/raft_message.hpp"

namespace {

using namespace troupe::raft;

void require(bool holds) {
  if (!holds) __builtin_trap();
}

void check_codec(std::string_view bytes) {
  if (const auto members = decode_members(bytes)) require(encode_members(*members) == bytes);
  const auto message = decode_message(bytes);
  if (!message) return;
  std::string head, again;
  for (const std::string_view part : encode_message(*message, head))
    again += part;
  require(again == bytes);
}

/// Node 1 with the incarnation 1; the messages come from the nodes 2 and 3.
core_setup first_of_three(bool is_in_doubt) {
  core_setup setup;
  setup.self = setup.preferred_leader = node_id{1};
  setup.start = incarnation{1};
  setup.has_log = false;
  setup.first.members.voters = {node_id{1}, node_id{2}, node_id{3}};
  setup.first.is_in_doubt = is_in_doubt;
  setup.is_up = [](node_id) { return true; };
  return setup;
}

void feed(raft_core& core, std::string_view input) {
  for (core_time now{}; input.size() >= 2; now += std::chrono::milliseconds{20}) {
    const node_id from{2U + (static_cast<std::uint8_t>(input[0]) & 1U)};
    const std::string_view bytes = input.substr(2, static_cast<std::uint8_t>(input[1]));
    input.remove_prefix(2 + bytes.size());
    check_codec(bytes);
    const log_index committed = core.log().committed();
    if (auto message = decode_message(bytes)) core.on_message(from, std::move(*message), now);
    if (core.may_serve()) core.propose("x");
    core.flush(now);
    while (core.next_command() != nullptr)
      core.pop_command();
    require(committed <= core.log().committed()
            && core.log().committed() <= core.log().last().index);
  }
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  for (const bool is_in_doubt : {false, true}) {
    raft_core core{first_of_three(is_in_doubt), {}};
    feed(core, {reinterpret_cast<const char*>(data), size});
  }
  return 0;
}
