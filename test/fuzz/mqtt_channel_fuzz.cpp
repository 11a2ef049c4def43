// Any bytes as the answers of a store, of JetStream and of other servers to a channel with one
// persistent client. That client gets only whole packets, and topics without wildcards. Nothing
// that is routed would break a protocol line (the fixture traps on that).
#include <cstddef>
#include <cstdint>
#include <string>

#include "protocol/mqtt/store_subjects.hpp"
#include "protocol/subject/account_functions.hpp"
#include "test/actors/fixtures/mqtt_session.hpp"
#include "test/fuzz/fuzz_steps.hpp"

namespace {

using namespace troupe;
using namespace troupe::mqtt;

class channel_under_test {
public:
  explicit channel_under_test(version level) {
    s_.account->node.forward = [this](const routed_publish& m) {
      answer(m);
      return true;
    };
    s_.pass(std::chrono::seconds(1)); // its first search has had no answer
    test::mqtt_connect hello{.level = level, .will_topic = "w", .clean_start = false};
    if (level == version::v5) append_property(hello.properties, {property_id::session_expiry, 60});
    s_.hear(hello.packet());
    if (greeting_ == 0) __builtin_trap();
  }
  ~channel_under_test() { s_.account->node.forward = nullptr; }
  channel_under_test(const channel_under_test&) = delete;
  channel_under_test& operator=(const channel_under_test&) = delete;

  void take_step(uint8_t kind, std::string_view bytes) {
    const std::string own = subject_of(channel_id{1});
    welcomes_ = kind < 128;
    if (kind % 6 == 0) tell(own, head(parcel_kind::answers, ++answers_).append(bytes));
    else if (kind % 6 == 1) tell(own, bytes);
    else if (kind % 6 == 2) tell(last_reply_.empty() ? own : last_reply_, bytes);
    else if (kind % 6 == 3) tell("$MQTT.JSA.other.SP." + account_hash("c") + ".1", bytes);
    else if (kind % 6 == 4) s_.pass(std::chrono::milliseconds(200) * bytes.size());
    else s_.read(bytes);
    s_.account->settle();
    if (s_.closed) s_.shut();
  }
  void check() {
    s_.shut();
    for (const std::string& packet : s_.sent) {
      frame whole;
      if (read_frame(packet, SIZE_MAX, whole) || whole.bytes != packet.size()) __builtin_trap();
      if (whole.type == packet_type::publish
          && wire_reader(whole.body).data().find_first_of("+#") != std::string_view::npos)
        __builtin_trap();
    }
  }

private:
  std::string head(parcel_kind kind, uint64_t number) const {
    return encode_fields(parcel_head{
        .version = floor_level, .kind = kind, .greeting = greeting_, .life = 1, .number = number});
  }
  void tell(std::string_view subject, std::string_view body) {
    s_.account->node.deliver({subject, {}, {}, body});
  }
  /// JetStream has both streams, and the store welcomes a greeting unless the step says no.
  void answer(const routed_publish& m) {
    if (m.subject.starts_with("$JS."))
      return tell(m.reply, R"({"streams":["$MQTT_store","$MQTT_rmsgs"]})");
    if (m.reply.starts_with(channel_prefix)) last_reply_ = m.reply;
    const auto in = m.subject == "$MQTT.store._.0" ? read_parcel(m.body) : std::nullopt;
    if (!welcomes_ || !in || in->head.kind != parcel_kind::hello) return;
    greeting_ = in->head.greeting;
    answers_ = 0;
    tell(subject_of(in->head.channel),
         head(parcel_kind::welcome, 0) + encode_fields(welcome_body{1 << 20}));
  }

  std::string last_reply_;
  uint64_t greeting_ = 0, answers_ = 0;
  bool welcomes_ = true;
  test::mqtt_session s_{{.outlook = store_outlook::expected,
                         .api_prefix = "$JS.API.",
                         .is_linked = true,
                         .node_hash = "n"}};
};

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size < 1 || size > 2000) return 0;
  channel_under_test channel((data[0] & 1) != 0 ? version::v5 : version::v3_1_1);
  test::for_each_step(data + 1, size - 1, [&](uint8_t kind, std::string_view bytes) {
    channel.take_step(kind, bytes);
  });
  channel.check();
  return 0;
}
