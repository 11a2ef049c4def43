#include "actors/mqtt/retained/keeper_core.hpp"

#include <algorithm>
#include <utility>

#include "protocol/json/writer.hpp"
#include "protocol/mqtt/store_subjects.hpp"

namespace troupe::mqtt {

namespace {

/// The memories of all nodes answer here, as one queue group.
constexpr std::string_view any_keeper_subject = "$MQTT.store.any-node.memory";
constexpr size_t most_keeper_input_bytes = size_t{64} << 20, most_deletions_noted = 65'536;

} // namespace

keeper_core::keeper_core(keeper_port& port, std::string domain, channel_id id)
    : port_(port), domain_(std::move(domain)), inbox_(subject_of(id)) {}

void keeper_core::on_message(const routing::message& m) {
  if (!m.stream_subject.empty()) return;
  if (input_bytes_ > most_keeper_input_bytes)
    return port_.report("overrun", "the memory of retained messages lags, and drops new ones");
  inputs_.push_back({std::string(m.subject), std::string(m.reply), std::string(m.payload),
                     m.headers().size(), m.producer.is_remote()});
  input_bytes_ += inputs_.back().bytes();
}

keeper_core::nanos keeper_core::work(const keeper_turn& turn) {
  constexpr size_t inputs_per_turn = 1024, weight_of_page = 128;
  if (!std::exchange(has_started_, true)) {
    port_.listen(std::string(retained_prefix) + '>', {});
    if (turn.is_linked) port_.listen(inbox_, {});
    if (turn.is_linked) ask_peer({}, turn);
    else serve();
  }
  for (size_t spent = 0; !inputs_.empty() && spent < inputs_per_turn; ++spent) {
    const received next = std::move(inputs_.front());
    inputs_.pop_front();
    input_bytes_ -= next.bytes();
    if (next.subject.starts_with(retained_prefix)) {
      take_record(next);
      continue;
    }
    spent += weight_of_page;
    if (next.subject == inbox_) take_page(next.payload, turn);
    else answer(next, turn);
  }
  if (turn.now >= gives_up_at_) serve();
  if (turn.now >= expires_at_) {
    expires_at_ = turn.now + std::chrono::seconds(10);
    memory_.expire(turn.unix_ms);
  }
  return inputs_.empty() ? std::min(gives_up_at_, expires_at_) : turn.now;
}

/// The channels of other nodes have their own memory, or a stream.
void keeper_core::take_record(const received& in) {
  const std::string_view payload = in.payload;
  const message_parts record{std::string_view(in.subject).substr(retained_prefix.size()),
                             payload.substr(0, in.header_bytes), payload.substr(in.header_bytes)};
  if (!serves_ && record.body.empty() && deleted_.size() < most_deletions_noted)
    deleted_.emplace(record.subject);
  const bool is_kept = memory_.put(record);
  constexpr std::string_view full =
      "retained messages fill their 64 MiB of memory: enable JetStream";
  if (in.is_remote || !channel_in(in.reply)) {
    if (!is_kept) port_.report("retained", std::string(full));
    return;
  }
  std::string ack;
  json_writer w(ack);
  w.begin_object();
  w.member("domain", domain_);
  if (!is_kept) {
    w.key("error");
    w.begin_object();
    w.member("description", full);
    w.end_object();
  }
  w.end_object();
  port_.publish({in.reply, {}, ack}, {});
}

void keeper_core::answer(const received& in, const keeper_turn& turn) {
  const auto asked = read_page_request(in.payload, in.reply);
  if (!asked) return;
  page_writer page;
  const std::string next = memory_.fill(page, *asked, turn.unix_ms);
  page.finish(*asked, next, turn.max_payload,
              [&](std::string_view bytes) { port_.publish({in.reply, {}, bytes}, {}); });
}

void keeper_core::ask_peer(std::string from, const keeper_turn& turn) {
  gives_up_at_ = turn.now + std::chrono::milliseconds(750);
  const page_request request{first_level, ++asked_, part_bytes_within(turn.max_payload), ">",
                             std::move(from)};
  if (!port_.publish({any_keeper_subject, {}, encode_fields(request)}, inbox_)) serve();
}

void keeper_core::take_page(std::string_view bytes, const keeper_turn& turn) {
  auto in = read_parcel(bytes);
  std::string joined;
  if (serves_ || !in || in->head.number != asked_
      || joiner_.add(*in, joined) != parcel_joiner::outcome::whole)
    return;
  field_reader page = in->reader();
  std::string next;
  page(next);
  for (retained_item item; !page.rest().empty();) {
    page(item);
    const std::string_view subject = item.message.subject;
    if (page.is_ok() && !memory_.contains(subject) && !deleted_.contains(subject))
      memory_.put(item.message);
  }
  if (next.empty()) serve();
  else ask_peer(std::move(next), turn);
}

void keeper_core::serve() {
  gives_up_at_ = nanos::max();
  if (std::exchange(serves_, true)) return;
  deleted_.clear();
  joiner_.clear();
  port_.listen(store_prefix_of(domain_).append(pages_token), {});
  port_.listen(std::string(any_keeper_subject), retained_stream);
}

} // namespace troupe::mqtt
