#include "storage/data_key.hpp"

#include <openssl/evp.h>
#include <sodium.h>

#include <new>
#include <utility>

#include "storage/bytes.hpp"

namespace troupe::storage {
namespace {

constexpr size_t tag_bytes = 16, nonce_bytes = 12;
static_assert(seal_bytes == tag_bytes + nonce_bytes + 1);

const unsigned char* unsigned_data(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

struct sealed_parts {
  explicit sealed_parts(std::span<char> bytes)
      : text(reinterpret_cast<unsigned char*>(bytes.data())), size(bytes.size() - seal_bytes),
        tag(text + size), nonce(tag + tag_bytes) {}
  unsigned char* text;
  size_t size;
  unsigned char* tag;
  unsigned char* nonce;
};

data_key::cipher_key derive_key(std::string_view secret, std::string_view purpose) {
  data_key::cipher_key key;
  crypto_generichash(key.data(), key.size(), unsigned_data(secret), secret.size(),
                     unsigned_data(purpose), purpose.size());
  return key;
}

/// OpenSSL's, because libsodium has AES only on some processors.
bool run_aes(const data_key::cipher_key& key, const sealed_parts& parts, std::string_view context,
             bool encrypts) {
  // Expanding a key costs more than a small message, so each thread keeps the last one.
  thread_local std::unique_ptr<EVP_CIPHER_CTX, void (*)(EVP_CIPHER_CTX*)> kept{nullptr,
                                                                               EVP_CIPHER_CTX_free};
  thread_local data_key::cipher_key expanded;
  const bool is_new = !kept;
  if (is_new) kept.reset(EVP_CIPHER_CTX_new());
  EVP_CIPHER_CTX* const aes = kept.get();
  int size = 0;
  if (aes == nullptr
      || EVP_CipherInit_ex(aes, is_new ? EVP_aes_256_gcm() : nullptr, nullptr,
                           is_new || expanded != key ? key.data() : nullptr, parts.nonce,
                           encrypts ? 1 : 0)
             != 1
      || EVP_CipherUpdate(aes, nullptr, &size, unsigned_data(context),
                          static_cast<int>(context.size()))
             != 1
      || EVP_CipherUpdate(aes, parts.text, &size, parts.text, static_cast<int>(parts.size)) != 1) {
    kept.reset();
    throw std::bad_alloc{};
  }
  expanded = key;
  return (encrypts || EVP_CIPHER_CTX_ctrl(aes, EVP_CTRL_GCM_SET_TAG, tag_bytes, parts.tag) == 1)
         && EVP_CipherFinal_ex(aes, parts.tag, &size) == 1
         && (!encrypts
             || EVP_CIPHER_CTX_ctrl(aes, EVP_CTRL_GCM_GET_TAG, tag_bytes, parts.tag) == 1);
}

} // namespace

std::string random_bytes(size_t size) {
  std::string bytes(size, '\0');
  randombytes_buf(bytes.data(), size);
  return bytes;
}

data_key::data_key(std::string secret, cipher_kind cipher)
    : secret_(std::move(secret)), cipher_(cipher),
      chacha_(derive_key(secret_, "troupe chacha20-poly1305")),
      aes_(derive_key(secret_, "troupe aes-256-gcm")), nonce_prefix_(randombytes_random()),
      nonce_(format::get<uint64_t>(random_bytes(sizeof(uint64_t)).data())) {}

data_key::~data_key() {
  sodium_memzero(secret_.data(), secret_.size());
  sodium_memzero(chacha_.data(), chacha_.size());
  sodium_memzero(aes_.data(), aes_.size());
}

void data_key::encrypt(std::span<char> bytes, std::string_view context) const {
  const sealed_parts parts{bytes};
  char* const nonce = bytes.data() + parts.size + tag_bytes;
  format::put(nonce, nonce_prefix_);
  format::put(nonce + sizeof nonce_prefix_, nonce_.fetch_add(1, std::memory_order_relaxed));
  bytes.back() = static_cast<char>(cipher_);
  if (cipher_ == cipher_kind::chacha)
    crypto_aead_chacha20poly1305_ietf_encrypt_detached(
        parts.text, parts.tag, nullptr, parts.text, parts.size, unsigned_data(context),
        context.size(), nullptr, parts.nonce, chacha_.data());
  else if (!run_aes(aes_, parts, context, true)) throw std::bad_alloc{};
}

bool data_key::decrypt(std::span<char> bytes, std::string_view context) const {
  if (bytes.size() < seal_bytes) return false;
  const sealed_parts parts{bytes};
  const auto cipher = static_cast<cipher_kind>(bytes.back());
  if (cipher == cipher_kind::aes) return run_aes(aes_, parts, context, false);
  return cipher == cipher_kind::chacha
         && crypto_aead_chacha20poly1305_ietf_decrypt_detached(
                parts.text, nullptr, parts.text, parts.size, parts.tag, unsigned_data(context),
                context.size(), parts.nonce, chacha_.data())
                == 0;
}

void data_key::encrypt_from(std::string& text, size_t from, std::string_view context) const {
  text.append(seal_bytes, '\0');
  encrypt(std::span{text}.subspan(from), context);
}

bool data_key::decrypt_all(std::string& text, std::string_view context) const {
  if (!decrypt(text, context)) return false;
  text.resize(text.size() - seal_bytes);
  return true;
}

} // namespace troupe::storage
