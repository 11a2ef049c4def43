#include "http/open_metrics.hpp"

#include "protocol/text.hpp"
#include "protocol/utf8.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <format>

namespace troupe::http {

namespace {

void append_escaped(std::string& out, std::string_view text, bool quotes) {
  for (char c : text) {
    if (c == '\n') out += "\\n";
    else if (c == '\\' || (quotes && c == '"')) (out += '\\') += c;
    else out += c;
  }
}

std::string_view cut_at(std::string_view& rest, char mark) {
  const size_t end = std::min(rest.find(mark), rest.size());
  const std::string_view part = trim_blanks(rest.substr(0, end));
  rest.remove_prefix(std::min(end + 1, rest.size()));
  return part;
}

/// The weight of a range with these parameters, in thousandths (RFC 9110, 12.4.2).
int weight_of(std::string_view parameters) {
  while (!parameters.empty()) {
    const std::string_view one = cut_at(parameters, ';');
    if (!same_ignoring_case(one.substr(0, 2), "q=")) continue;
    int thousandths = one.substr(2, 1) == "1" ? 1000 : 0, digit = 100;
    for (size_t i = 4; i < one.size() && is_digit(one[i]) && digit > 0; ++i, digit /= 10)
      thousandths += (one[i] - '0') * digit;
    return std::min(thousandths, 1000);
  }
  return 1000;
}

} // namespace

metrics_format format_for(std::string_view accept) {
  int open_metrics = -1, text = -1, any = 0;
  while (!accept.empty()) {
    std::string_view parameters = cut_at(accept, ',');
    const std::string range = lower_case(cut_at(parameters, ';'));
    const int weight = weight_of(parameters);
    if (range == "application/openmetrics-text") open_metrics = std::max(open_metrics, weight);
    else if (range.starts_with("text/")) text = std::max(text, weight); // text/html: a browser shows it
    else if (range == "*/*") any = std::max(any, weight);
  }
  if (text < 0) text = any;
  const bool wants_text = open_metrics < 0 ? text > 0 && text >= any : text > open_metrics;
  return wants_text ? metrics_format::prometheus_text : metrics_format::open_metrics;
}

std::string_view content_type_of(metrics_format format) {
  return format == metrics_format::open_metrics ? "application/openmetrics-text; version=1.0.0; charset=utf-8"
                                                : "text/plain; version=0.0.4; charset=utf-8";
}

void metrics_writer::family(std::string_view name, metric_type type, std::string_view help,
                            std::string_view unit) {
  constexpr std::string_view types[] = {"gauge", "counter", "info", "histogram"};
  constexpr std::string_view endings[] = {"", "_total", "_info", ""};
  const bool open = format_ == metrics_format::open_metrics;
  auto t = static_cast<size_t>(type);
  (sample_name_ = name) += endings[t];
  // The older format knows no info, and calls a family as its samples.
  if (!open) name = sample_name_;
  if (!open && type == metric_type::info) t = static_cast<size_t>(metric_type::gauge);
  ((((out_ += "# TYPE ") += name) += ' ') += types[t]) += '\n';
  if (open && !unit.empty()) ((((out_ += "# UNIT ") += name) += ' ') += unit) += '\n';
  ((out_ += "# HELP ") += name) += ' ';
  append_escaped(out_, help, open);
  out_ += '\n';
}

void metrics_writer::line(std::initializer_list<label> labels, std::string_view value) {
  out_ += sample_name_;
  if (labels.size() > 0) {
    char before = '{';
    for (auto& [name, text] : labels) {
      ((out_ += before) += name) += "=\"";
      append_escaped(out_, replace_invalid_utf8(text), true);
      out_ += '"';
      before = ',';
    }
    out_ += '}';
  }
  ((out_ += ' ') += value) += '\n';
}

void metrics_writer::sample(std::initializer_list<label> labels, double value) {
  if (std::isnan(value)) return line(labels, "NaN");
  if (std::isinf(value)) return line(labels, value > 0 ? "+Inf" : "-Inf");
  char digits[32];
  auto end = std::to_chars(digits, digits + sizeof digits, value).ptr;
  line(labels, {digits, static_cast<size_t>(end - digits)});
}

void metrics_writer::histogram(std::span<const double> bounds, std::span<const uint64_t> at_most,
                               uint64_t count, double sum) {
  const std::string name = sample_name_;
  sample_name_ = name + "_bucket";
  for (size_t i = 0; i < bounds.size(); ++i) {
    // OpenMetrics wants bounds in one spelling: Go's %g, with ".0" behind a whole number.
    std::string bound = std::format("{:g}", bounds[i]);
    if (bound.find_first_of(".e") == std::string::npos) bound += ".0";
    sample({{"le", bound}}, at_most[i]);
  }
  sample({{"le", "+Inf"}}, count);
  sample_name_ = name + "_count";
  sample(count);
  sample_name_ = name + "_sum";
  sample(sum);
}

std::string metrics_writer::finish() {
  if (format_ == metrics_format::open_metrics) out_ += "# EOF\n";
  return std::move(out_);
}

} // namespace troupe::http
