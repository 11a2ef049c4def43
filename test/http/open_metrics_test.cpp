#include "http/open_metrics.hpp"
#include "test/catch.hpp"

#include <cmath>
#include <limits>

using namespace troupe::http;

TEST_CASE("open metrics: families, endings and units", "[http]") {
  metrics_writer w;
  w.family("a_bytes", metric_type::counter, "one \\ \"two\"\nthree", "bytes");
  w.sample({{"k", "v"}, {"l", ""}}, 18446744073709551615u);
  w.family("b", metric_type::gauge, "b");
  w.sample(-1);
  w.family("c", metric_type::info, "c");
  w.sample({{"x", "y"}}, 1);
  CHECK(w.finish() == "# TYPE a_bytes counter\n"
                      "# UNIT a_bytes bytes\n"
                      "# HELP a_bytes one \\\\ \\\"two\\\"\\nthree\n"
                      "a_bytes_total{k=\"v\",l=\"\"} 18446744073709551615\n"
                      "# TYPE b gauge\n# HELP b b\nb -1\n"
                      "# TYPE c info\n# HELP c c\nc_info{x=\"y\"} 1\n"
                      "# EOF\n");
}

TEST_CASE("open metrics: the older text format", "[http]") {
  metrics_writer w(metrics_format::prometheus_text);
  w.family("a_bytes", metric_type::counter, "one \\ \"two\"\nthree", "bytes");
  w.sample({{"k", "\"v\""}}, 7);
  w.family("c", metric_type::info, "c");
  w.sample({{"x", "y"}}, 1);
  CHECK(w.finish() == "# TYPE a_bytes_total counter\n# HELP a_bytes_total one \\\\ \"two\"\\nthree\n"
                      "a_bytes_total{k=\"\\\"v\\\"\"} 7\n"
                      "# TYPE c_info gauge\n# HELP c_info c\nc_info{x=\"y\"} 1\n");
}

TEST_CASE("open metrics: the format that a scraper reads", "[http]") {
  using enum metrics_format;
  for (const char* accept : {"", "application/json", "application/openmetrics-text", "text/plain;q=0.5, application/openmetrics-text",
                             "Application/OpenMetrics-Text;version=1.0.0;q=0.5,text/plain;version=0.0.4;q=0.2,*/*;q=0.1",
                             "text/plain;q=0.1,*/*", "text/plain;q=0", ",;,q=", "text/plain, application/openmetrics-text"}) {
    CAPTURE(accept);
    CHECK(format_for(accept) == open_metrics);
  }
  for (const char* accept : {"text/plain;version=0.0.4", "text/plain; version=0.0.4; q=0.9, application/openmetrics-text;q=0.75",
                             "*/*", "text/plain,*/*", "text/*", "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8", "text/plain,*/*;q=0.1",
                             "text/plain;q=0.7,application/openmetrics-text;q=0"}) {
    CAPTURE(accept);
    CHECK(format_for(accept) == prometheus_text);
  }
}

TEST_CASE("open metrics: label values cannot break out", "[http]") {
  metrics_writer w;
  w.family("a", metric_type::gauge, "a");
  w.sample({{"k", "\"} 1\na 2\\\xff"}}, 1);
  CHECK(w.finish() == "# TYPE a gauge\n# HELP a a\na{k=\"\\\"} 1\\na 2\\\\\xEF\xBF\xBD\"} 1\n# EOF\n");
}

TEST_CASE("open metrics: floating-point numbers keep their value", "[http]") {
  metrics_writer w;
  w.family("a", metric_type::gauge, "a");
  w.sample(0.1);
  w.sample(std::nan(""));
  w.sample(-std::numeric_limits<double>::infinity());
  CHECK(w.finish() == "# TYPE a gauge\n# HELP a a\na 0.1\na NaN\na -Inf\n# EOF\n");
}
