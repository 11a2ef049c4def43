#include "test/sim/jetstream/regions.hpp"

#include <format>
#include <vector>

#include "test/sim/cluster_simulation.hpp"

namespace troupe::test {
namespace {

std::vector<size_t> nodes_of_region(size_t region) {
  std::vector<size_t> nodes;
  for (size_t n = 0; n < jetstream_shape::region_size; ++n)
    nodes.push_back(region * jetstream_shape::region_size + n);
  return nodes;
}

std::string urls_of_region(size_t region, link_port port, const std::string& user) {
  std::string urls = "urls: [\n";
  for (const size_t node : nodes_of_region(region))
    urls += url_of(node, port, user) + '\n';
  return urls + ']';
}

std::string gateways_of(size_t node, size_t regions) {
  std::string text = "gateway { " + listening_at(node, link_port::gateway)
                     + "name: " + region_name(node / jetstream_shape::region_size)
                     + "\nauthorization { user: gateway, password: secret }\ngateways: [\n";
  for (size_t region = 0; region < regions; ++region)
    text += std::format("{{ name: {}, {} }}\n", region_name(region),
                        urls_of_region(region, link_port::gateway, "gateway"));
  return text + "] }\n";
}

} // namespace

std::string region_blocks(size_t node, const jetstream_shape& shape) {
  const size_t own = node / jetstream_shape::region_size;
  const size_t joined = shape.regions - (shape.has_leaf_region ? 1 : 0);
  std::vector<size_t> others = nodes_of_region(own);
  std::erase(others, node);
  std::string text = cluster_block(node, others, "name: " + region_name(own) + ", pool_size: 1");
  if (own < joined && joined > 1) text += gateways_of(node, joined);
  if (own == 0 && shape.has_leaf_region)
    text += "leafnodes { " + listening_at(node, link_port::leaf)
            + "authorization { users: [{ user: SYS, password: secret, account: SYS }\n"
              "{ user: B, password: secret, account: B }] } }\n";
  if (own == joined)
    text += std::format("leafnodes {{ remotes: [{{ {}, account: SYS }}\n{{ {}, account: B }}] }}\n",
                        urls_of_region(0, link_port::leaf, "SYS"),
                        urls_of_region(0, link_port::leaf, "B"));
  return text;
}

} // namespace troupe::test
