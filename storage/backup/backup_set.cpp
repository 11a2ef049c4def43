#include "storage/backup/backup_set.hpp"

#include <algorithm>

#include "protocol/json/record.hpp"

namespace troupe {

template <>
struct json_record<storage::backup_part> {
  using T = storage::backup_part;
  static constexpr std::string_view go_name = "Part";
  static constexpr auto fields = std::to_array<record_field<T>>(
      {field<&T::run>("run"), field<&T::number>("number"), field<&T::bytes>("bytes"),
       field<&T::from>("from"), field<&T::first>("first"), field<&T::last>("last")});
};

template <>
struct json_record<storage::saved_stream> {
  using T = storage::saved_stream;
  static constexpr std::string_view go_name = "Stream";
  static constexpr auto fields = std::to_array<record_field<T>>(
      {field<&T::account>("account"), field<&T::name>("name"), field<&T::config>("config"),
       field<&T::created>("created"), field<&T::messages>("messages"),
       field<&T::last_seq>("last_seq"), field<&T::consumers>("consumers"),
       field<&T::anchor>("anchor"), field<&T::anchor_time>("anchor_time"),
       field<&T::parts>("parts")});
};

template <>
struct json_record<storage::unsaved_stream> {
  using T = storage::unsaved_stream;
  static constexpr std::string_view go_name = "Failure";
  static constexpr auto fields =
      std::to_array<record_field<T>>({field<&T::account>("account"), field<&T::name>("name")});
};

template <>
struct json_record<storage::backup_manifest> {
  using T = storage::backup_manifest;
  static constexpr std::string_view go_name = "Manifest";
  static constexpr auto fields =
      std::to_array<record_field<T>>({field<&T::format>("format"), field<&T::time>("time"),
                                      field<&T::streams>("streams"), field<&T::failed>("failed")});
};

} // namespace troupe

namespace troupe::storage {
namespace {

constexpr const char* manifest_name = "/manifest.json";
constexpr std::string_view backup_lock_name = "lock", run_suffix = ".run";

} // namespace

std::string backup_set::folder_of(std::uint64_t run) const {
  return (directory_ + "/" + std::to_string(run)).append(run_suffix);
}

std::string backup_set::path_of(const backup_part& part) const {
  return folder_of(part.run) + "/" + std::to_string(part.number) + ".s2";
}

result<std::uint64_t> backup_set::last_run() const {
  const auto entries = files_.list(directory_);
  if (!entries) return entries.error();
  std::uint64_t last = 0;
  bool has_runs = false, has_others = false;
  for (const directory_entry& entry : *entries) {
    const std::uint64_t run = file_number(entry.name, run_suffix);
    if (run != 0) has_runs = true;
    else if (entry.name != backup_lock_name && entry.name != "lost+found") has_others = true;
    if (run <= last) continue;
    const auto manifest = files_.open(folder_of(run) + manifest_name);
    if (manifest) last = run;
    else if (manifest.error().code != errc::not_found) return manifest.error();
  }
  if (has_others && !has_runs)
    return error{errc::malformed, directory_ + " has other files and no backup of Troupe"};
  return last;
}

result<backup_manifest> backup_set::read(std::uint64_t run) const {
  const std::string path = folder_of(run) + manifest_name;
  const auto text = read_file(files_, path);
  if (!text) return text.error();
  const json_extent found = find_whole_json_value(*text);
  if (found.what != json_extent::kind::value)
    return error{errc::malformed, path + " is no JSON: " + found.fault};
  json_decoder decoder{std::string_view(*text).substr(found.begin, found.end - found.begin), false};
  backup_manifest out;
  out.format = 0;
  decode(decoder, out);
  if (out.format > backup_manifest{}.format)
    return error{errc::unavailable, "a newer release of Troupe wrote " + path};
  const auto lacks_parts = [](const saved_stream& one) { return one.parts.empty(); };
  if (!decoder.error().empty() || out.format == 0 || std::ranges::any_of(out.streams, lacks_parts))
    return error{errc::malformed, path + " is no manifest of a backup"};
  return out;
}

result<std::shared_ptr<void>> backup_set::lock() const {
  if (auto ok = files_.make_directory(directory_); !ok) return ok.error();
  if (auto ok = last_run(); !ok) return ok.error();
  auto held = files_.lock((directory_ + "/").append(backup_lock_name));
  if (held || held.error().code != errc::unavailable) return held;
  return error{errc::unavailable, "another backup is writing to " + directory_};
}

result<void> backup_set::begin(std::uint64_t run) const {
  if (auto ok = remove_tree(files_, folder_of(run)); !ok) return ok;
  return files_.make_directory(folder_of(run));
}

result<void> backup_set::commit(std::uint64_t run, const backup_manifest& manifest) const {
  if (auto ok = files_.sync_directory(folder_of(run)); !ok) return ok;
  if (auto ok = replace_file(files_, folder_of(run) + manifest_name, to_json(manifest) + "\n"); !ok)
    return ok;
  return files_.sync_directory(directory_);
}

} // namespace troupe::storage
