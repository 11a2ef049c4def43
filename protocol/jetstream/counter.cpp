#include "protocol/jetstream/counter.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "protocol/headers.hpp"
#include "protocol/jetstream/value_text.hpp"
#include "protocol/json/record.hpp"
#include "protocol/text.hpp"
#include "protocol/text_list.hpp"

namespace troupe {
namespace {

constexpr std::string_view increment_header = "Nats-Incr";
constexpr std::string_view counter_start = R"({"val":")", counter_end = R"("})";

struct signed_digits {
  bool negative = false;
  std::string_view digits; // without leading zeros: empty for 0
};

signed_digits digits_of(std::string_view text) {
  if (!is_counter_number(text)) return {};
  return {text[0] == '-', text.substr(std::min(text.find_first_not_of("+-0"), text.size()))};
}

std::string sum_of(signed_digits large, signed_digits small) {
  if (std::pair(large.digits.size(), large.digits) < std::pair(small.digits.size(), small.digits))
    std::swap(large, small);
  const int sign = large.negative == small.negative ? 1 : -1;
  std::string sum; // backwards
  int carry = 0;
  for (size_t i = 1; i <= large.digits.size(); ++i) {
    int digit = large.digits[large.digits.size() - i] - '0' + carry;
    if (i <= small.digits.size()) digit += sign * (small.digits[small.digits.size() - i] - '0');
    carry = digit < 0 ? -1 : digit / 10;
    sum += static_cast<char>('0' + digit - 10 * carry);
  }
  if (carry > 0) sum += '1';
  sum.erase(sum.find_last_not_of('0') + 1);
  if (sum.empty()) return "0";
  if (large.negative) sum += '-';
  std::ranges::reverse(sum);
  return sum;
}

/// Only servers write these bodies, and all in this form.
std::optional<std::string_view> counter_value(std::string_view body) {
  if (!body.starts_with(counter_start)) return std::nullopt;
  body.remove_prefix(counter_start.size());
  if (!body.ends_with(counter_end)) return std::nullopt;
  body.remove_suffix(counter_end.size());
  return is_counter_number(body) ? std::optional{body} : std::nullopt;
}

/// By stream and subject.
using source_totals = std::map<std::string, std::map<std::string, std::string>>;

bool read_source_totals(std::string_view json, source_totals& out) {
  if (json.empty()) return true;
  json_reader reader;
  const auto document = reader.read(json);
  simdjson::dom::object streams;
  if (!document || document->get(streams) != simdjson::SUCCESS) return false;
  for (const auto stream : streams) {
    simdjson::dom::object subjects;
    if (stream.value.get(subjects) != simdjson::SUCCESS) return false;
    auto& totals = out[std::string(stream.key)];
    for (const auto subject : subjects) {
      std::string_view total;
      if (subject.value.get(total) != simdjson::SUCCESS) return false;
      totals[std::string(subject.key)] = total;
    }
  }
  return true;
}

/// `source` is "stream sequence filter destination subject"; older servers end it earlier.
std::string& total_of_source(source_totals& totals, std::string_view source,
                             std::string_view subject) {
  const std::string stream{take_field(source, ' ')};
  for (int skipped = 0; skipped < 3; ++skipped)
    take_field(source, ' ');
  return totals[stream][std::string(source.empty() ? subject : take_field(source, ' '))];
}

} // namespace

bool is_counter_number(std::string_view text) {
  if (text.starts_with('+') || text.starts_with('-')) text.remove_prefix(1);
  return !text.empty() && std::ranges::all_of(text, is_digit);
}

std::string add_counter_numbers(std::string_view a, std::string_view b) {
  return sum_of(digits_of(a), digits_of(b));
}

std::string subtract_counter_numbers(std::string_view a, std::string_view b) {
  const signed_digits taken = digits_of(b);
  return sum_of(digits_of(a), {!taken.negative, taken.digits});
}

std::optional<counter_update> update_counter(std::string_view subject,
                                             const counter_message& incoming,
                                             const std::optional<counter_message>& last) {
  const std::optional<std::string_view> before = last ? counter_value(last->body) : "0";
  source_totals totals;
  if (!before
      || (last
          && !read_source_totals(find_header(last->headers, counter_sources_header).value_or(""),
                                 totals)))
    return std::nullopt;
  counter_update out;
  // The totals are the server's own: those of a client could break the counter for good.
  out.headers = remove_header(incoming.headers, counter_sources_header);
  std::string increment{find_header(out.headers, increment_header).value_or("")};
  const std::string_view source = find_header(incoming.headers, "Nats-Stream-Source").value_or("");
  if (!source.empty()) {
    const auto total = counter_value(incoming.body);
    if (!total) return std::nullopt;
    std::string& known = total_of_source(totals, source, subject);
    increment = subtract_counter_numbers(*total, known);
    known = *total;
    out.headers = set_header(out.headers, increment_header, increment);
  }
  if (!totals.empty()) {
    std::string json;
    json_writer w{json};
    detail::write_value(w, totals);
    out.headers = add_header(out.headers, counter_sources_header, json);
  }
  out.value = add_counter_numbers(*before, increment);
  out.body.append(counter_start).append(out.value).append(counter_end);
  return out;
}

} // namespace troupe
