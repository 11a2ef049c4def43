#include "protocol/auth/algorithms.hpp"

#include <algorithm>
#include <array>

#include "protocol/text.hpp"

namespace troupe {
namespace {

constexpr std::array<std::string_view, 5> signature_algorithm_names{
    "ML-DSA-44", "ML-DSA-65", "ML-DSA-87", nkey_algorithm, legacy_algorithm};

error excluded_algorithm(const std::string& of, signature_algorithm algorithm, const char* remedy) {
  const std::string name = "\"" + std::string(algorithm_name(algorithm)) + "\"";
  return {errc::unauthorized, of + ": algorithm not allowed: " + name + "; " + remedy + ", or add "
                                  + name + " to allowed_algorithms"};
}

} // namespace

std::string_view algorithm_name(signature_algorithm algorithm) {
  return signature_algorithm_names[static_cast<size_t>(algorithm)];
}

std::optional<signature_algorithm> find_algorithm(std::string_view name) {
  const std::string lower = lower_case(name);
  for (size_t i = 0; i < signature_algorithm_names.size(); ++i)
    if (signature_algorithm_names[i] == name || signature_algorithm_names[i] == lower)
      return static_cast<signature_algorithm>(i);
  return {};
}

bool names_ml_dsa(std::string_view name) {
  return is_ml_dsa(find_algorithm(name).value_or(signature_algorithm::ed25519));
}

signature_algorithm algorithm_of_key(std::string_view key) {
  // The second character of an Ed25519 key is one of A to D.
  if (key.size() < 4 || key.substr(1, 2) != "PQ") return signature_algorithm::ed25519;
  switch (key[3]) {
  case '2':
    return signature_algorithm::ml_dsa_44;
  case '3':
    return signature_algorithm::ml_dsa_65;
  case '5':
    return signature_algorithm::ml_dsa_87;
  default:
    return signature_algorithm::ed25519;
  }
}

bool allows_algorithm(const algorithm_list& allowed, signature_algorithm algorithm) {
  return allowed.empty() || std::ranges::count(allowed, algorithm_name(algorithm)) > 0;
}

result<void> check_algorithm(const algorithm_list& allowed, signature_algorithm algorithm) {
  if (allows_algorithm(allowed, algorithm)) return {};
  return excluded_algorithm("jwt", algorithm,
                            algorithm == signature_algorithm::legacy
                                ? "issue the JWT again with a current nsc"
                                : "issue the JWT again with an allowed key");
}

result<void> check_key_allowed(const algorithm_list& allowed, std::string_view key) {
  if (allows_algorithm(allowed, algorithm_of_key(key))) return {};
  return excluded_algorithm("nkey", algorithm_of_key(key), "use another key");
}

} // namespace troupe
