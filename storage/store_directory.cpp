#include "storage/store_directory.hpp"

#include <sodium.h>

#include <algorithm>
#include <charconv>
#include <string>
#include <string_view>
#include <utility>

#include "storage/journal.hpp"
#include "storage/stream_folder.hpp"

namespace troupe::storage {
namespace {

uint64_t random_id() {
  uint64_t id = 0;
  while (id == 0)
    randombytes_buf(&id, sizeof id);
  return id;
}

std::string name_of(uint64_t id) {
  char digits[16];
  const auto [end, code] = std::to_chars(digits, digits + sizeof digits, id, 16);
  const std::string name{digits, end};
  return std::string(sizeof digits - name.size(), '0') + name;
}

result<bool> journal_mentions(file_system& files, const std::string& root, std::string_view path) {
  const auto parts = files.list(root + "/journal");
  if (!parts && parts.error().code == errc::not_found) return false;
  if (!parts) return parts.error();
  for (const directory_entry& part : *parts) {
    if (part.is_directory) continue;
    const auto bytes = read_file(files, root + "/journal/" + part.name);
    if (!bytes) return bytes.error();
    if (bytes->find(path) != std::string::npos) return true;
  }
  return false;
}

/// The replay takes a missing file for a deleted one, and would drop the confirmed writes of a
/// stream whose disk is only not mounted.
result<void> check_linked_streams(file_system& files, const std::string& root) {
  const auto entries = files.list(root + "/streams");
  if (!entries) return entries.error();
  for (const directory_entry& entry : *entries) {
    const std::string link = root + "/streams/" + entry.name;
    if (entry.is_directory || is_remnant(files, link)) continue;
    if (const auto inside = files.list(link); inside && !inside->empty()) continue;
    const auto is_needed = journal_mentions(files, root, "streams/" + entry.name + '/');
    if (!is_needed) return is_needed.error();
    if (*is_needed)
      return error{errc::unavailable,
                   link
                       + " links to a missing or empty folder, and the journal has writes for it. "
                         "Mount its disk, or remove the link to give up the stream"};
  }
  return {};
}

} // namespace

result<std::unique_ptr<store_directory>>
store_directory::open(file_system& files, const std::string& store_dir, store_keys keys) {
  std::unique_ptr<store_directory> store{new store_directory{files, store_dir + "/troupe"}};
  store->keys_ = std::move(keys);
  if (auto done = store->prepare(); !done) return done.error();
  if (auto done = store->check_streams(); !done) return done.error();
  if (auto done = store->check_store_meta(); !done) return done.error();
  if (auto done = check_linked_streams(files, store->path_); !done) return done.error();
  if (auto done = replay_journal(files, store->path_); !done) return done.error();
  if (auto done = store->read_streams(); !done) return done.error();
  if (auto done = store->apply_keys(); !done) return done.error();
  return store;
}

result<void> store_directory::prepare() {
  if (auto done = files_.make_directory(path_); !done) return done;
  auto held = files_.lock(path_ + "/lock");
  if (!held) return held.error();
  lock_ = std::move(*held);
  if (auto done = files_.make_directory(path_ + "/streams"); !done) return done;
  return files_.make_directory(path_ + "/quarantine");
}

result<void> store_directory::check_store_meta() {
  const std::string path = path_ + "/store.meta";
  const auto bytes = read_file(files_, path);
  if (bytes) {
    const auto meta = decode_store_meta(*bytes);
    if (meta) {
      meta_ = *meta;
      return {};
    }
    if (meta.error().code == errc::unsupported)
      return error{errc::unsupported, path + ": " + meta.error().context};
    if (auto done = put_away(path, meta.error().context); !done) return done;
  } else if (bytes.error().code != errc::not_found) {
    return bytes.error();
  }
  meta_.id = random_id();
  return set_identity({});
}

result<void> store_directory::set_identity(store_identity identity) {
  auto done = replace_file(files_, path_ + "/store.meta", encode_store_meta({meta_.id, identity}));
  const std::lock_guard lock(identity_mutex_);
  if (done) meta_.identity = identity;
  return done;
}

/// Refuses a wrong key, or a format that hides the stream's name, before anything is changed.
result<void> store_directory::check_streams() const {
  const auto entries = files_.list(path_ + "/streams");
  if (!entries) return entries.error();
  for (const directory_entry& entry : *entries) {
    const std::string folder = path_ + "/streams/" + entry.name, path = folder + "/meta";
    const auto bytes = read_file(files_, path);
    if (!bytes || is_remnant(files_, folder)) continue;
    const auto meta = decode_stream_meta(*bytes, keys_);
    if (!meta && meta.error().code != errc::malformed)
      return error{meta.error().code, path + ": " + meta.error().context};
    if (meta && !meta->unsupported.empty() && !keys_.key.empty()
        && (!meta->key || !decode_stream_meta(*bytes, {keys_.key, {}, keys_.cipher})))
      return error{errc::unsupported,
                   path
                       + " is of a later release, so this one cannot give it the new `key`. Change "
                         "the key with that release, or delete the stream first"};
  }
  return {};
}

data_key_ptr store_directory::new_key() const {
  return keys_.key.empty() ? nullptr : std::make_shared<data_key>(random_bytes(32), keys_.cipher);
}

result<void> store_directory::apply_keys() {
  for (stream_meta& meta : streams_) {
    if (keys_.key.empty() || (meta.key && keys_.previous.empty())) continue;
    if (!meta.unsupported.empty()) continue;
    if (!meta.key) meta.key = new_key();
    if (auto done = update(meta); !done) return done;
  }
  return {};
}

result<void> store_directory::read_streams() {
  const auto entries = files_.list(path_ + "/streams");
  if (!entries) return entries.error();
  for (const directory_entry& entry : *entries)
    if (auto done = read_stream(entry); !done) return done;
  return {};
}

result<void> store_directory::read_stream(const directory_entry& entry) {
  const std::string path = path_ + "/streams/" + entry.name;
  if (is_remnant(files_, path)) return remove_remnant(files_, path);
  if (!entry.is_directory) {
    // A symbolic link may lead to a folder on another disk. An empty one is an unmounted disk
    // rather than an interrupted creation.
    const auto inside = files_.list(path);
    if (!inside && inside.error().code == errc::io_failed) return inside.error();
    if (!inside) return put_away(path, "not a stream: " + inside.error().context);
    if (inside->empty()) return put_away(path, "the folder that it links to is empty");
  }
  const auto bytes = read_file(files_, path + "/meta");
  if (!bytes) {
    if (bytes.error().code != errc::not_found) return bytes.error();
    // A creation that a crash interrupted has left nothing but its folder.
    const auto inside = files_.list(path);
    if (!inside) return inside.error();
    const bool is_empty = std::all_of(inside->begin(), inside->end(),
                                      [](const auto& e) { return e.name == "meta.new"; });
    return is_empty ? remove_tree(files_, path) : put_away(path, "the file meta is missing");
  }
  auto meta = decode_stream_meta(*bytes, keys_);
  if (meta && name_of(meta->id) == entry.name) {
    streams_.push_back(std::move(*meta));
    return {};
  }
  if (meta) return put_away(path, "the file meta is another stream's");
  return put_away(path, "meta: " + meta.error().context);
}

result<void> store_directory::put_away(const std::string& path, std::string_view reason) {
  auto moved = move_to_quarantine(path, reason);
  if (!moved) return moved.error();
  notes_.push_back(std::move(*moved));
  return {};
}

result<std::string> store_directory::move_to_quarantine(const std::string& path,
                                                        std::string_view reason) {
  const std::string folder = path_ + "/quarantine";
  const auto entries = files_.list(folder);
  if (!entries) return entries.error();
  const std::string name = path.substr(path.rfind('/') + 1);
  const auto is_taken = [&](const std::string& wanted) {
    return std::any_of(entries->begin(), entries->end(),
                       [&](const auto& e) { return e.name == wanted; });
  };
  std::string target = name, earlier;
  for (int i = 2; is_taken(target); ++i)
    earlier = std::exchange(target, name + "." + std::to_string(i));
  if (auto done = move_stream_folder(files_, path, folder + "/" + target); !done) {
    if (done.error().code != errc::not_found || earlier.empty()) return done.error();
    target = earlier; // that attempt has failed behind the rename
  }
  if (auto done = files_.sync_directory(folder); !done) return done.error();
  if (auto done = files_.sync_directory(path.substr(0, path.rfind('/'))); !done)
    return done.error();
  return "moved " + path + " to " + folder + "/" + target + ": " + std::string{reason};
}

result<stream_meta> store_directory::create(std::string account, std::string name,
                                            std::string config, int64_t created) {
  return create({random_id(), std::move(account), std::move(name), std::move(config), created});
}

result<stream_meta> store_directory::create(stream_meta wanted) {
  const std::string path = directory_of(wanted.id);
  const auto inside = files_.list(path);
  if (inside) return error{errc::unavailable, path + " exists already"};
  if (inside.error().code != errc::not_found) return inside.error();
  wanted.key = new_key();
  if (auto done = files_.make_directory(path); !done) return done.error();
  if (auto done = update(wanted); !done) {
    (void)remove_tree(files_, path);
    return done.error();
  }
  return wanted;
}

result<void> store_directory::update(const stream_meta& meta) {
  if (!meta.unsupported.empty()) return error{errc::unsupported, meta.unsupported};
  if (!keys_.key.empty() && !meta.key)
    return error{errc::unauthorized, "stream " + meta.name + " would lose its key"};
  return replace_file(files_, directory_of(meta.id) + "/meta", encode_stream_meta(meta, keys_));
}

result<void> store_directory::remove(uint64_t id) {
  return remove_stream_folder(files_, directory_of(id));
}

result<std::string> store_directory::quarantine(uint64_t id, std::string_view reason) {
  return move_to_quarantine(directory_of(id), reason);
}

std::string store_directory::directory_of(uint64_t id) const {
  return path_ + "/streams/" + name_of(id);
}

} // namespace troupe::storage
