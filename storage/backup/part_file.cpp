#include "storage/backup/part_file.hpp"

#include "protocol/base64.hpp"

namespace troupe::storage {
namespace {

constexpr std::size_t backup_block_bytes = 256 << 10, backup_salt_bytes = 18;

class part_file_reader {
public:
  part_file_reader(const backup_set& set, const backup_part& part)
      : part_(part), file_(set.files().open(set.path_of(part))), key_(set.key_for(part.salt)) {}

  result<std::string> operator()() {
    if (offset_ == 0)
      if (auto ok = check_size(); !ok) return ok.error();
    auto block = read_part(**file_, offset_, backup_block_bytes + (key_ ? seal_bytes : 0));
    if (!block || block->empty()) return block;
    const std::string place = std::to_string(offset_);
    offset_ += block->size();
    if (key_ ? key_->decrypt_all(*block, place) : fits_sum(*block)) return block;
    return error{errc::malformed, "it is damaged, or is not the file that the backup wrote"};
  }

private:
  result<void> check_size() const {
    const auto size = file_ ? (*file_)->size() : file_.error();
    if (!size) return size.error();
    if (*size == part_.bytes || (!key_ && part_.sum.empty())) return {};
    return error{errc::malformed, "it has " + std::to_string(*size)
                                      + " bytes, and the backup wrote "
                                      + std::to_string(part_.bytes)};
  }

  bool fits_sum(std::string_view block) {
    if (part_.sum.empty()) return true;
    sum_.add(block);
    return offset_ < part_.bytes || sum_.text() == part_.sum;
  }

  content_hash sum_;
  backup_part part_;
  result<std::shared_ptr<file>> file_;
  data_key_ptr key_;
  std::uint64_t offset_ = 0;
};

} // namespace

part_file_writer::part_file_writer(const backup_set& set, backup_part& part)
    : part_(part), file_(set.files().create(set.path_of(part))) {
  part.bytes = 0;
  if (set.is_encrypted()) part.salt = base64_encode(random_bytes(backup_salt_bytes));
  key_ = set.key_for(part.salt);
}

result<void> part_file_writer::add(std::string_view packed) {
  while (!packed.empty()) {
    if (block_.size() == backup_block_bytes)
      if (auto ok = write_block(); !ok) return ok;
    const std::string_view piece = packed.substr(0, backup_block_bytes - block_.size());
    block_ += piece;
    packed.remove_prefix(piece.size());
  }
  return {};
}

result<void> part_file_writer::write_block() {
  if (!file_) return file_.error();
  if (key_) key_->encrypt_from(block_, 0, std::to_string(part_.bytes));
  else sum_.add(block_);
  auto written = write_part(**file_, part_.bytes, block_);
  part_.bytes += block_.size();
  block_.clear();
  return written;
}

result<void> part_file_writer::finish() {
  if (auto ok = write_block(); !ok) return ok;
  if (!key_) part_.sum = sum_.text();
  return (*file_)->sync_data();
}

packed_archive::byte_source bytes_of(const backup_set& set, const backup_part& part) {
  return [reader = std::make_shared<part_file_reader>(set, part)] { return (*reader)(); };
}

} // namespace troupe::storage
