// Any bytes as parcels, operations, copies, inquiries and records of a session store. It sends
// nothing that would break a protocol line (the fixture traps on that). Unless a record is forged,
// a new leader finds no damage and the same figures, and no message outlives the last session.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <tuple>

#include "test/actors/fixtures/mqtt_store.hpp"
#include "test/fuzz/fuzz_steps.hpp"

namespace {

using namespace troupe;
using namespace troupe::mqtt;

auto figures_in(const test::mqtt_store& s) {
  const observe::mqtt_store_figures all = s.figures();
  return std::tuple(all.sessions, all.subscriptions, all.shared_groups, all.messages);
}

/// True: it has forged a record.
bool take_step(test::mqtt_store& s, uint8_t kind, std::string_view bytes) {
  switch (kind % 7) {
  case 0:
    s.submit_bytes(bytes, kind < 128 ? first_level : built_release.level);
    break;
  case 1:
    s.core->on_parcel(bytes);
    break;
  case 2:
    if (const auto message = decode_fields<message_parts>(bytes))
      s.core->on_copy(*message, "reply");
    break;
  case 3:
    s.core->on_inquiry(bytes, "reply");
    break;
  case 4:
    s.pass(std::chrono::milliseconds(200) * bytes.size());
    break;
  case 5:
    s.is_full = !s.is_full;
    break;
  default:
    if (!bytes.empty())
      s.stream->append(
          bytes.substr(0, 1), {},
          encode_fields(kind < 128 ? record_version : later_record_version).append(bytes.substr(1)),
          1);
    s.restart();
    s.greet();
    return !bytes.empty();
  }
  s.work();
  return false;
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size > 2000) return 0;
  test::mqtt_store s;
  s.greet();
  bool is_forged = false;
  test::for_each_step(data, size, [&](uint8_t kind, std::string_view bytes) {
    is_forged |= take_step(s, kind, bytes);
  });
  s.core->flush();
  const auto before = figures_in(s);
  s.restart();
  if (!is_forged && (figures_in(s) != before || std::ranges::count(s.reports, "damaged") > 0))
    __builtin_trap();
  s.longest_absence_s = 1;
  s.work();
  s.pass(std::chrono::seconds(store_core::longest_silence_s + 3));
  if (!is_forged && s.stream->totals().messages > s.records(record_kind::will)) __builtin_trap();
  return 0;
}
