#include "protocol/auth/post_quantum.hpp"

#include <string>
#include <vector>

#include "protocol/auth/jwt.hpp"
#include "test/catch.hpp"

using namespace troupe;

namespace {

std::string key_text(std::vector<uint8_t> header, size_t size) {
  header.resize(header.size() + size, 7);
  const uint16_t crc = crc16(header);
  header.push_back(static_cast<uint8_t>(crc));
  header.push_back(static_cast<uint8_t>(crc >> 8));
  return base32_encode(header);
}

} // namespace

TEST_CASE("post-quantum keys: public keys and IDs of each algorithm", "[auth]") {
  struct row {
    const char* algorithm;
    nkey_role role;
    uint8_t third;
    size_t key_bytes, id_bytes, id_chars;
  };
  for (const row& r : {row{"ML-DSA-44", nkey_role::user, 0xa0, 1312, 32, 60},
                       row{"ML-DSA-65", nkey_role::account, 0xb0, 1952, 48, 85},
                       row{"ML-DSA-87", nkey_role::operator_, 0xd0, 2592, 64, 111},
                       row{"X-Wing", nkey_role::curve, 0x60, 2528, 32, 60}}) {
    INFO(r.algorithm);
    const auto first = static_cast<uint8_t>(static_cast<uint8_t>(r.role) + 3);
    std::string key = key_text({first, 0xe1, r.third}, r.key_bytes);
    const std::string id = key_text({first, 0xe1, static_cast<uint8_t>(r.third + 8)}, r.id_bytes);
    CHECK(id.size() == r.id_chars);
    CHECK(encode_post_quantum_key(r.algorithm, r.role, std::string(r.key_bytes, 7)) == key);
    CHECK(nkey_id(key).size() == r.id_chars);
    CHECK(nkey_id(id) == id);
    for (const auto& [text, form] :
         {std::pair{key, post_quantum_form::public_key}, std::pair{id, post_quantum_form::id}}) {
      const post_quantum_key read = read_post_quantum_key(text).value_or(post_quantum_key{});
      CHECK(read.algorithm == r.algorithm);
      CHECK(read.role == r.role);
      CHECK(read.form == form);
      const bool works = has_ml_dsa() && r.role != nkey_role::curve;
      CHECK(bool(check_key_supported(text)) == works);
      CHECK(is_nkey_id(text, r.role) == (works && form == post_quantum_form::id));
      CHECK(public_key_role(text).has_value() == (works && form == post_quantum_form::public_key));
      CHECK(names_post_quantum_refusal(decode_public_nkey(text).error().context) == !works);
    }
    CHECK_FALSE(read_post_quantum_key(key_text({first, 0xe1, r.third}, r.key_bytes - 1)));
    CHECK_FALSE(read_post_quantum_key(key_text({first, 0xe1, r.third}, r.id_bytes)));
    key[20] = key[20] == 'A' ? 'B' : 'A';
    CHECK_FALSE(read_post_quantum_key(key));
  }
}

TEST_CASE("post-quantum keys: a seed needs ML-DSA, and other texts pass", "[auth]") {
  const std::string seed = key_text({0x95, 0x1f, 0x0d, 0}, 32);
  CHECK(seed.starts_with("SUPQ2A"));
  CHECK(seed.size() == post_quantum_seed_chars);
  const auto signer = key_signer::from_seed(seed);
  CHECK(bool(signer) == has_ml_dsa());
  CHECK(names_post_quantum_refusal(signer.error().context) == !has_ml_dsa());
  const nkey_pair classical = nkey_pair::generate(nkey_role::user);
  for (const std::string& text :
       {std::string(), std::string("S"), std::string("UPQ2"), std::string("SUPQ2"),
        key_text({0xa3, 0xe1, 0x68}, 32), classical.public_key(), classical.seed()})
    CHECK(check_key_supported(text));
}

TEST_CASE("allowed algorithms: version 1 is legacy, whatever its unsigned header says", "[auth]") {
  const nkey_pair account = nkey_pair::generate(nkey_role::account);
  const std::string claims =
      base64url_encode(R"({"type":"user","iss":")" + account.public_key() + R"(","sub":")"
                       + nkey_pair::generate(nkey_role::user).public_key() + R"(","nats":{}})");
  const nkey_signature signature = account.sign(claims);
  const std::string token = base64url_encode(R"({"typ":"JWT","alg":"ed25519-nkey"})") + "." + claims
                            + "."
                            + base64url_encode(std::string(signature.begin(), signature.end()));
  const auto user = decode_user_jwt(token);
  REQUIRE(user);
  CHECK(user->data.algorithm == signature_algorithm::legacy);
  CHECK_FALSE(check_jwt_algorithm(token, {"ed25519-nkey"}));
  CHECK(check_jwt_algorithm(token, {"ed25519", "ed25519-nkey"}));
  CHECK(check_jwt_algorithm(token, {}));
}
