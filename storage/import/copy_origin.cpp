#include "storage/import/copy_origin.hpp"

#include <algorithm>

#include "storage/bytes.hpp"
#include "storage/sealed_file.hpp"

namespace troupe::storage {
namespace {

constexpr std::string_view origin_magic = "TRPorg\r\n";

std::string origin_path(const std::string& directory) { return directory + "/origin"; }

} // namespace

void copy_origin::add_server(const std::string& name) {
  if (std::ranges::find(servers, name) == servers.end()) servers.push_back(name);
}

std::string encode_origin(const copy_origin& origin) {
  std::string out;
  const copy_extent& extent = origin.extent;
  for (const uint64_t number :
       {static_cast<uint64_t>(origin.replicas), static_cast<uint64_t>(extent.created), extent.first,
        extent.last, extent.messages, static_cast<uint64_t>(extent.is_damaged)})
    format::put_number(out, number);
  format::put_number(out, origin.servers.size());
  for (const std::string& server : origin.servers)
    format::put_sized(out, server);
  format::put_number(out, origin.consumer_replicas.size());
  for (const auto& [name, replicas] : origin.consumer_replicas) {
    format::put_sized(out, name);
    format::put_number(out, static_cast<uint64_t>(replicas));
  }
  return out;
}

std::optional<copy_origin> decode_origin(std::string_view bytes) {
  format::byte_reader in{bytes};
  copy_origin out;
  out.replicas = static_cast<int64_t>(in.number());
  out.extent = {static_cast<int64_t>(in.number()), in.number(), in.number(), in.number(),
                in.number() != 0};
  for (uint64_t left = in.number(); left > 0 && in.ok(); --left)
    out.servers.emplace_back(in.sized());
  for (uint64_t left = in.number(); left > 0 && in.ok(); --left) {
    const std::string name{in.sized()};
    out.consumer_replicas[name] = static_cast<int64_t>(in.number());
  }
  if (!in.ok() || !in.rest().empty() || out.replicas < 1) return std::nullopt;
  return out;
}

result<std::optional<copy_origin>> read_origin(file_system& files, const std::string& directory,
                                               const store_keys& keys) {
  const std::string path = origin_path(directory);
  const auto bytes = read_file(files, path);
  if (!bytes && bytes.error().code == errc::not_found) return std::optional<copy_origin>{};
  if (!bytes) return bytes.error();
  const auto content = decode_sealed_file(origin_magic, *bytes, keys);
  if (!content) return error{content.error().code, path + ": " + content.error().context};
  auto origin = decode_origin(*content);
  if (!origin) return error{errc::malformed, path + ": " + format::damaged_file().context};
  return origin;
}

result<void> write_origin(file_system& files, const std::string& directory,
                          const copy_origin& origin, const store_keys& keys) {
  return replace_file(files, origin_path(directory),
                      encode_sealed_file(origin_magic, encode_origin(origin), keys));
}

result<void> remove_origin(file_system& files, const std::string& directory) {
  if (auto done = remove_file(files, origin_path(directory)); !done) return done;
  return files.sync_directory(directory);
}

} // namespace troupe::storage
