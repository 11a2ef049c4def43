#include "actors/jetstream/manager/domain_files.hpp"

#include <exception>
#include <utility>

#include "actors/jetstream/members/forked_files.hpp"
#include "actors/jetstream/members/regrouping.hpp"
#include "actors/jetstream/members/server_names.hpp"
#include "actors/observe/logger.hpp"
#include "actors/raft/log_writer.hpp"
#include "storage/sealed_file.hpp"

namespace troupe::jetstream {
namespace {

constexpr std::string_view catalog_magic = "TRPcat\r\n";

std::string catalog_path(const node_storage& store) { return store.directory->path() + "/catalog"; }

result<found_catalog> read_catalog_file(node_storage& store, raft::domain_id domain) {
  const auto bytes = storage::read_file(*store.disk, catalog_path(store));
  if (!bytes && bytes.error().code == errc::not_found) return found_catalog{};
  if (!bytes) return bytes.error();
  const auto content = storage::decode_sealed_file(catalog_magic, *bytes, store.keys);
  if (!content && content.error().code != errc::malformed)
    return error{content.error().code, catalog_path(store) + ": " + content.error().context};
  if (!content) return found_catalog{};
  auto snapshot = parse_snapshot(*content, domain);
  if (!snapshot)
    return error{snapshot.error().code, "its catalog cannot be read: " + snapshot.error().context};
  if (!*snapshot) return snapshot;
  // Written anew, so that a new `key` takes effect before `prev_key` is gone.
  if (!store.keys.key.empty())
    if (auto ok =
            storage::replace_file(*store.disk, catalog_path(store),
                                  storage::encode_sealed_file(catalog_magic, *content, store.keys));
        !ok)
      log::warn("JetStream cannot store its catalog: {}", ok.error().context);
  return snapshot;
}

} // namespace

result<void> check_store_owner(node_storage& store, const std::string& server_name) {
  const storage::store_identity identity = store.directory->identity();
  if (identity.node == 0 || identity.node == value(raft::node_id_of(server_name))) return {};
  const auto file = read_catalog_file(store, raft::domain_id{identity.domain});
  if (!file) return {}; // the meta member reports that
  const found_catalog& found = *file;
  const meta_catalog none{};
  const std::string fault = foreign_store_text(found ? found->catalog : none, store.members,
                                               raft::node_id{identity.node}, server_name);
  if (fault.empty()) return {};
  return error{errc::unavailable,
               "JetStream: the store in " + go_quote(store.place.path) + ' ' + fault};
}

order_outcome domain_files::carry_out(const local_order& order) {
  if (const auto* sent = std::get_if<encode_catalog>(&order))
    return result<std::string>(encode_snapshot(sent->snapshot, sent->level));
  if (const auto* received = std::get_if<parse_catalog>(&order))
    return parse_snapshot(received->bytes, received->domain);
  if (const auto* domain = std::get_if<open_domain>(&order)) return open(*domain);
  if (std::holds_alternative<save_dismissal>(order)) return parts_.storage->mark_removed();
  return save(std::get<save_catalog>(order));
}

order_outcome domain_files::failure_of(const local_order& order, const error& why) {
  if (std::holds_alternative<open_domain>(order)) return result<stored_meta>(why);
  if (std::holds_alternative<encode_catalog>(order)) return result<std::string>(why);
  if (std::holds_alternative<parse_catalog>(order)) return result<found_catalog>(why);
  return result<void>(why);
}

result<stored_meta> domain_files::open(const open_domain& order) {
  if (parts_.storage->directory->identity().domain != value(order.domain))
    if (auto ok = begin_domain(order); !ok) return ok.error();
  node_storage& store = *parts_.storage;
  if (auto ok = quarantine_forked_catalog(store, catalog_path(store)); !ok) return ok.error();
  auto snapshot = read_catalog_file(store, order.domain);
  if (!snapshot) return snapshot.error();
  return stored_meta{parts_.tools->cluster->log->load(raft::meta_group), std::move(*snapshot)};
}

/// The identity comes last: a founder that has it always finds itself as the only voter.
result<void> domain_files::begin_domain(const open_domain& order) {
  const cluster_tools& cluster = *parts_.tools->cluster;
  if (auto ok = storage::remove_file(*parts_.storage->disk, catalog_path(*parts_.storage)); !ok)
    return ok;
  const raft::node_id voter = order.founds ? cluster.self : raft::node_id{};
  if (auto ok = reset_group(*cluster.log, raft::meta_group, voter); !ok) return ok;
  return set_identity(order.domain, order.level);
}

/// This node writes at a level only once its store refuses the releases that lack it.
result<void> domain_files::set_identity(raft::domain_id domain, level_number level) const {
  cluster_tools& cluster = *parts_.tools->cluster;
  auto ok = parts_.storage->directory->set_identity({value(cluster.self), value(domain), level});
  if (ok) cluster.level.set(level);
  return ok;
}

result<void> domain_files::save(const save_catalog& order) const {
  node_storage& store = *parts_.storage;
  if (order.level > store.directory->identity().level) {
    if (auto ok = set_identity(order.snapshot.domain, order.level); !ok) return ok;
    log::info("JetStream cluster: this server uses protocol level {}", order.level);
  }
  const std::string content = encode_snapshot(order.snapshot, order.level);
  return storage::replace_file(*store.disk, catalog_path(store),
                               storage::encode_sealed_file(catalog_magic, content, store.keys));
}

} // namespace troupe::jetstream
