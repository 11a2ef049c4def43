// In any key set, only the key that has signed a token verifies it.
#include "protocol/auth/key_set.hpp"
#include "test/fuzz/signed_tokens.hpp"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace troupe;
  static const key_set signers = *key_set::read(test::token_keys);
  const auto keys = key_set::read({reinterpret_cast<const char*>(data), size});
  if (!keys) return 0;
  if (keys->size() > key_set::max_keys || !keys->contains_all(*keys)) __builtin_trap();
  for (const std::string_view text : test::signed_tokens) {
    const auto key = keys->verify(*read_web_token(text));
    if (key && !(signers.contains(*key) && keys->contains(*key))) __builtin_trap();
  }
  return 0;
}
