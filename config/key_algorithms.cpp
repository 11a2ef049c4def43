#include "config/key_algorithms.hpp"

#include <algorithm>
#include <set>

#include "protocol/auth/operator_validity.hpp"

namespace troupe::config {
namespace {

std::vector<signature_algorithm> operator_algorithms(const operator_options& options,
                                                     bool with_signing_keys) {
  std::vector<signature_algorithm> out;
  out.reserve(options.trusted_keys.size());
  for (const std::string& key : options.trusted_keys)
    out.push_back(algorithm_of_key(key));
  for (const operator_claims& one : decode_operator_jwts(options.jwts)) {
    out.push_back(algorithm_of_key(one.data.subject));
    if (!with_signing_keys) continue;
    for (const std::string& key : one.signing_keys)
      out.push_back(algorithm_of_key(key));
  }
  return out;
}

} // namespace

std::optional<signature_algorithm> preferred_ml_dsa(const server_options& options) {
  auto candidates = operator_algorithms(options.operators, false);
  candidates.insert(candidates.end(),
                    {signature_algorithm::ml_dsa_44, signature_algorithm::ml_dsa_65,
                     signature_algorithm::ml_dsa_87});
  for (const signature_algorithm one : candidates)
    if (is_ml_dsa(one) && allows_algorithm(options.allowed_algorithms, one)) return one;
  return {};
}

signature_algorithm server_key_algorithm(const server_options& options) {
  constexpr auto usual = signature_algorithm::ed25519;
  if (allows_algorithm(options.allowed_algorithms, usual)
      && std::ranges::none_of(operator_algorithms(options.operators, false), is_ml_dsa))
    return usual;
  return preferred_ml_dsa(options).value_or(usual);
}

algorithm_list key_algorithms_in_use(const server_options& options, std::string_view server_id) {
  std::set<signature_algorithm> used{algorithm_of_key(server_id)};
  for (const signature_algorithm one : operator_algorithms(options.operators, true))
    used.insert(one);
  algorithm_list names;
  for (const signature_algorithm one : used)
    names.emplace_back(is_ml_dsa(one) ? algorithm_name(one) : legacy_algorithm);
  return names;
}

} // namespace troupe::config
