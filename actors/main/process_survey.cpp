#include "actors/main/process_survey.hpp"

#include <dirent.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <cerrno>
#include <ctime>

#include "actors/observe/log_sink.hpp"
#include "actors/reactor/descriptor_reserve.hpp"
#include "actors/reactor/reactor.hpp"
#include "actors/reactor/tls_files.hpp"
#include "storage/backup/backup_stamp.hpp"
#include "storage/files/posix_file_system.hpp"

namespace troupe {
namespace {

uint64_t count_descriptors(uint64_t limit) {
  constexpr const char* path = "/proc/self/fd";
  // From Linux 6.2 on the size is the count, which saves a walk over all connections.
  if (struct stat folder{}; ::stat(path, &folder) == 0 && folder.st_size > 0)
    return static_cast<uint64_t>(folder.st_size);
  DIR* const listing = ::opendir(path);
  if (listing == nullptr) return errno == EMFILE ? limit : 0;
  uint64_t count = 0;
  while (::readdir(listing) != nullptr)
    ++count;
  ::closedir(listing);
  return count - std::min<uint64_t>(count, 3); // ".", ".." and the listing itself
}

std::chrono::sys_seconds earliest_expiry(const std::vector<x509_ptr>& chain) {
  auto earliest = std::chrono::sys_seconds::max();
  for (const x509_ptr& cert : chain)
    if (const auto end = read_asn1_time(X509_get0_notAfter(cert.get())))
      earliest = std::min(earliest, *end);
  return earliest;
}

http::process_facts probe_disk(const std::string& store_directory, backup_watch& backups) {
  http::process_facts out;
  if (struct statvfs disk{}; ::statvfs(store_directory.c_str(), &disk) == 0) {
    out.disk_bytes = uint64_t{disk.f_blocks} * disk.f_frsize;
    out.disk_free_bytes = uint64_t{disk.f_bavail} * disk.f_frsize;
  }
  storage::posix_file_system files(storage::file_access::read_only);
  out.last_backup = storage::read_backup_stamp(files, store_directory);
  out.backups = backups.records(store_directory);
  return out;
}

} // namespace

std::vector<http::certificate_facts> read_certificates(const config::server_options& options) {
  std::vector<http::certificate_facts> out;
  const auto add = [&](const char* use, const std::optional<config::tls_options>& tls) {
    if (!tls) return;
    for (const config::cert_pair& pair : tls->certs) {
      const auto same = [&](const auto& c) { return c.use == use && c.file == pair.cert_file; };
      if (std::ranges::any_of(out, same)) continue;
      if (const auto chain = load_authorities(pair.cert_file))
        out.push_back({use, pair.cert_file, earliest_expiry(*chain)});
    }
  };
  add("client", options.tls);
  add("websocket", options.websocket.tls);
  add("mqtt", options.mqtt.tls);
  add("route", options.cluster.tls);
  add("leafnode", options.leafnodes.tls);
  for (const auto& remote : options.leafnodes.remotes)
    add("leafnode", remote.tls);
  add("gateway", options.gateway.tls);
  for (const auto& remote : options.gateway.gateways)
    add("gateway", remote.tls);
  return out;
}

http::process_facts process_survey::disk_facts(const std::string& store_directory) {
  const std::lock_guard lock(mutex_);
  const auto has_ended = [this](std::chrono::seconds within) {
    if (probe_.wait_for(within) != std::future_status::ready) return false;
    if (auto facts = probe_.get()) latest_ = std::move(*facts);
    return true;
  };
  if (probe_.valid() && !has_ended({})) return latest_;
  const auto answer = std::make_shared<std::promise<result<http::process_facts>>>();
  probe_ = answer->get_future();
  lane_.run({{},
             [=, this] { answer->set_value(probe_disk(store_directory, backups_)); },
             [answer](const error& why) { answer->set_value(why); }});
  has_ended(std::chrono::seconds(1));
  return latest_;
}

http::process_facts process_survey::take(const std::string& store_directory) {
  http::process_facts out;
  if (!store_directory.empty()) out = disk_facts(store_directory);
  if (rlimit limit{}; ::getrlimit(RLIMIT_NOFILE, &limit) == 0) out.descriptors_max = limit.rlim_cur;
  out.descriptors = count_descriptors(out.descriptors_max);
  out.descriptors_reserved = reserved_descriptors();
  out.lanes = lane_board::report(steady_now());
  out.syncs = storage::disk_syncs().figures(std::chrono::steady_clock::now());
  out.log_lines_lost = log::dropped() + log::lost_by_sinks.load();
  out.incidents = observe::recorded_incidents();
  return out;
}

} // namespace troupe
