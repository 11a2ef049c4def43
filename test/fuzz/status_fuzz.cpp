// No page puts a control character on the terminal, and of a peer's answer only numbers pass.
#include <cstddef>
#include <cstdint>

#include "http/status/status_text.hpp"
#include "http/status/statusz.hpp"
#include "protocol/json/reader.hpp"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace troupe::http;
  const std::string page(reinterpret_cast<const char*>(data), size);
  for (const auto& report : {report_status(page), report_top({page, page, 0}, {page, page, 1})}) {
    if (!report) continue;
    for (const unsigned char c : report->text)
      if ((c < ' ' && c != '\n') || c == 0x7f) __builtin_trap();
  }
  std::string figures;
  troupe::json_writer w(figures);
  w.begin_object();
  write_peer_figures(w, page);
  w.end_object();
  troupe::json_reader reader;
  if (!reader.read(figures)
      || figures.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_{}\":,.+- ")
             != figures.npos)
    __builtin_trap();
  return 0;
}
