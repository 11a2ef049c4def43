#include "storage/backup/backup_set.hpp"

#include <algorithm>

#include "protocol/base64.hpp"
#include "protocol/json/record.hpp"

namespace troupe {
namespace {

/// Stands in the place of an encrypted manifest. Of a plain one it reads the format.
struct manifest_envelope {
  std::uint64_t format = 0;
  std::string cipher{}, check{}, sealed{}; // `check` tells a wrong key from damage
};

} // namespace

template <>
struct json_record<manifest_envelope> {
  using T = manifest_envelope;
  static constexpr std::string_view go_name = "Envelope";
  static constexpr auto fields =
      std::to_array<record_field<T>>({field<&T::format>("format"), field<&T::cipher>("cipher"),
                                      field<&T::check>("check"), field<&T::sealed>("sealed")});
};

template <>
struct json_record<storage::backup_part> {
  using T = storage::backup_part;
  static constexpr std::string_view go_name = "Part";
  static constexpr auto fields = std::to_array<record_field<T>>(
      {field<&T::run>("run"), field<&T::number>("number"), field<&T::bytes>("bytes"),
       field<&T::from>("from"), field<&T::first>("first"), field<&T::last>("last"),
       field_if<&T::sum>("sum"), field_if<&T::salt>("salt")});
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
       field<&T::parts>("parts"), field_if<&T::skip_to>("skip_to")});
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
  static constexpr auto fields = std::to_array<record_field<T>>(
      {field<&T::format>("format"), field<&T::time>("time"), field<&T::streams>("streams"),
       field<&T::failed>("failed"), field_if<&T::is_partial>("partial")});
};

} // namespace troupe

namespace troupe::storage {
namespace {

constexpr std::string_view backup_lock_name = "lock", run_suffix = ".run";
constexpr std::uint64_t encrypted_backup_format = 2;
constexpr const char* backup_cipher = "chacha20-poly1305";
constexpr const char* manifest_salt = "manifest";
constexpr const char* key_check_context = "check";

/// False: a member has the wrong type.
template <class T>
result<bool> decode_manifest(const std::string& path, std::string_view text, T& out) {
  const json_extent found = find_whole_json_value(text);
  if (found.what != json_extent::kind::value)
    return error{errc::malformed, path + " is no JSON: " + found.fault};
  json_decoder decoder{text.substr(found.begin, found.end - found.begin), false};
  decode(decoder, out);
  return decoder.error().empty();
}

std::string seal_as_base64(const data_key& key, std::string text, std::string_view context) {
  key.encrypt_from(text, 0, context);
  return base64_encode(text);
}

std::optional<std::string> unseal_base64(const data_key& key, std::string_view sealed,
                                         std::string_view context) {
  auto text = base64_decode(sealed);
  if (text && !key.decrypt_all(*text, context)) text.reset();
  return text;
}

} // namespace

std::string backup_set::folder_of(std::uint64_t run) const {
  return (directory_ + "/" + std::to_string(run)).append(run_suffix);
}

std::string backup_set::path_of(const backup_part& part) const {
  return folder_of(part.run) + "/" + std::to_string(part.number) + part_suffix();
}

bool backup_set::is_own_entry(std::string_view name) {
  return name == backup_lock_name || file_number(name, run_suffix) != 0;
}

data_key_ptr backup_set::key_for(const std::string& salt) const {
  if (!is_encrypted()) return nullptr;
  return std::make_shared<const data_key>(key_ + " " + salt, cipher_kind::chacha);
}

result<std::vector<std::uint64_t>> backup_set::run_folders() const {
  const auto entries = files_.list(directory_);
  if (!entries) return entries.error();
  std::vector<std::uint64_t> runs;
  bool has_others = false;
  for (const directory_entry& entry : *entries) {
    const std::uint64_t run = file_number(entry.name, run_suffix);
    if (run != 0) runs.push_back(run);
    else if (entry.name != backup_lock_name && entry.name != "lost+found") has_others = true;
  }
  if (has_others && runs.empty())
    return error{errc::malformed, directory_ + " has other files and no backup of Troupe"};
  std::ranges::sort(runs, std::greater{});
  return runs;
}

result<bool> backup_set::has_ended(std::uint64_t run) const {
  const auto manifest = files_.open(manifest_of(run));
  if (!manifest && manifest.error().code != errc::not_found) return manifest.error();
  return static_cast<bool>(manifest);
}

result<std::uint64_t> backup_set::last_run() const {
  const auto runs = run_folders();
  if (!runs) return runs.error();
  for (const std::uint64_t run : *runs) {
    const auto ended = has_ended(run);
    if (!ended) return ended.error();
    if (*ended) return run;
  }
  return std::uint64_t{0};
}

result<std::string> backup_set::read_text(std::uint64_t run) const {
  const std::string path = manifest_of(run);
  auto text = read_file(files_, path);
  if (!text) return text;
  manifest_envelope outer;
  if (auto ok = decode_manifest(path, *text, outer); !ok) return ok.error();
  if (outer.format == 0) return error{errc::malformed, path + " is no manifest of a backup"};
  if (outer.format < encrypted_backup_format) {
    if (!is_encrypted()) return text;
    return error{errc::unauthorized,
                 path + " is not encrypted: leave --key-file out, or use another directory"};
  }
  if (outer.format > encrypted_backup_format || outer.cipher != backup_cipher)
    return error{errc::unavailable, "a newer release of Troupe wrote " + path};
  const data_key_ptr key = key_for(manifest_salt);
  if (!key) return error{errc::unauthorized, path + " is encrypted: give its key with --key-file"};
  if (auto plain = unseal_base64(*key, outer.sealed, std::to_string(run))) return std::move(*plain);
  if (unseal_base64(*key, outer.check, key_check_context))
    return error{errc::malformed, path + " is damaged, or belongs to another run"};
  return error{errc::unauthorized, path + " is encrypted with another key than that of --key-file"};
}

result<backup_manifest> backup_set::read(std::uint64_t run) const {
  const auto text = read_text(run);
  backup_manifest out;
  const auto fits = text ? decode_manifest(manifest_of(run), *text, out) : text.error();
  if (!fits) return fits.error();
  const auto lacks_parts = [](const saved_stream& one) { return one.parts.empty(); };
  if (!*fits || std::ranges::any_of(out.streams, lacks_parts))
    return error{errc::malformed, manifest_of(run) + " is no manifest of a backup"};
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
  const std::string text = to_json(manifest);
  const data_key_ptr key = key_for(manifest_salt);
  const std::string stored =
      key ? to_json(manifest_envelope{encrypted_backup_format, backup_cipher,
                                      seal_as_base64(*key, {}, key_check_context),
                                      seal_as_base64(*key, text, std::to_string(run))})
          : text;
  if (auto ok = replace_file(files_, manifest_of(run), stored + "\n"); !ok) return ok;
  if (const auto ok = read(run); !ok) return ok.error();
  const auto again = read_file(files_, manifest_of(run));
  if (!again) return again.error();
  if (*again != stored + "\n")
    return error{errc::io_failed, manifest_of(run) + " differs from what was written"};
  return files_.sync_directory(directory_);
}

result<void> backup_set::discard(std::uint64_t run) const {
  if (auto ok = remove_file(files_, manifest_of(run)); !ok) return ok;
  if (auto ok = files_.sync_directory(folder_of(run)); !ok) return ok;
  return remove_tree(files_, folder_of(run));
}

} // namespace troupe::storage
