// Writes metrics as text: families one after the other, samples inside. OpenMetrics 1.0, or Prometheus' older format
// for scrapers that read no other.
//
// Pure. The caller opens each family once and keeps to its type; names are the caller's constants,
// label values may be anything (they are escaped, and what is no UTF-8 is replaced).
#pragma once

#include <concepts>
#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::http {

enum class metrics_format : uint8_t { open_metrics, prometheus_text };

/// The format that Accept prefers. `*/*` gets the older format, which every scraper reads; a request that accepts
/// neither, or has no Accept, gets OpenMetrics.
metrics_format format_for(std::string_view accept);
std::string_view content_type_of(metrics_format format);

enum class metric_type : uint8_t { gauge, counter, info, histogram };

class metrics_writer {
public:
  using label = std::pair<std::string_view, std::string_view>;

  explicit metrics_writer(metrics_format format = metrics_format::open_metrics) : format_(format) {}

  /// `name` without the ending that the type asks for (_total, _info). A unit is the name's end.
  void family(std::string_view name, metric_type type, std::string_view help,
              std::string_view unit = "");

  template <std::integral T>
  void sample(std::initializer_list<label> labels, T value) {
    line(labels, std::to_string(value));
  }
  void sample(std::initializer_list<label> labels, double value);
  template <class T>
  void sample(T value) {
    sample({}, value);
  }

  /// All samples of a histogram. `at_most` has the count for each of the rising `bounds`.
  void histogram(std::span<const double> bounds, std::span<const uint64_t> at_most, uint64_t count,
                 double sum);

  /// The whole text; the writer is spent.
  std::string finish();

private:
  void line(std::initializer_list<label> labels, std::string_view value);

  metrics_format format_;
  std::string out_;
  std::string sample_name_;
};

} // namespace troupe::http
