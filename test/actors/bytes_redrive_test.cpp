// The requests of a redrive pass between nodes.
#include "protocol/jetstream/redrive_requests.hpp"
#include "test/actors/fixtures/recorded_bytes.hpp"

namespace troupe::test::recorded {
namespace {

template <auto decode>
struct redrive_codec {
  static std::string write(const auto& x) { return encode_redrive(x); }
  static auto read(std::string_view bytes) { return decode(bytes); }
};

} // namespace

TEST_CASE("bytes: the requests of a redrive are as recorded", "[bytes]") {
  recording r("redrive.txt");
  const redrive_codec<decode_redrive_request> request;
  const letter_place place{stream_seq{2}, 3};
  const redriven_job job{"s", "NATS/1.0\r\n\r\n", "b", "o", {job_death{letter_id{4}, "c"}}};
  r.check("read_letters", read_letters{stream_seq{2}, stream_seq{3}, "f"}, request);
  r.check("find_letters", find_letters{{place}, true}, request);
  r.check("store_jobs", store_jobs{"e", true, {job}}, request);
  r.check("drop_receipts", drop_receipts{{letter_id{4}}}, request);
  r.check("redrive_response",
          redrive_response{
              {stored_letter{place, "s", "h", "b", true}}, stream_seq{5}, {0, 1}, {"r"}, "e"},
          redrive_codec<decode_redrive_response>{});
}

} // namespace troupe::test::recorded
