// No page puts a control character on the terminal, and of a peer's answer only numbers pass.
#include <cstddef>
#include <cstdint>

#include "http/endpoints/clientz.hpp"
#include "http/status/cluster_status.hpp"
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
  clientz_options options;
  std::vector<server_clients> servers(2);
  for (server_clients& one : servers)
    read_clients(options, page, one);
  std::string cluster;
  troupe::json_writer of_cluster(cluster);
  of_cluster.begin_object();
  write_cluster_status(
      of_cluster, page,
      {{"a", "", peer_state::ok, page, true}, {"b", "", peer_state::withheld, page}});
  of_cluster.end_object();
  for (const std::string& json : {cluster, render_clientz(options, servers, {})})
    if (troupe::json_reader reader; !reader.read(json)) __builtin_trap();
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
