// The interest of a cluster whose server does not announce `gateway_iom`: it wants every subject of
// an account until it refuses the subject or the account, or switches it to interest-only mode.
//
// Pure. Routing holds the filter ">" for each optimistic account, and asks `wants` for each
// message.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "protocol/peer/parser.hpp"

namespace troupe::gateway {

class optimistic_interest {
public:
  /// Further refusals are ignored, which costs only traffic.
  static constexpr size_t most_bytes = size_t{16} * 1024 * 1024;

  /// RS+, RS-, A+ or A-. True: it is explicit interest, which routing has to apply.
  bool apply(const peer_op& change);
  void begin_switch(std::string_view account);
  /// True: routing has to drop the account's ">".
  bool complete_switch(std::string_view account);

  /// For plain subscriptions. Queue groups are always explicit.
  bool wants(std::string_view account, std::string_view subject) const;
  bool is_optimistic(std::string_view account) const;
  size_t refused_subjects(std::string_view account) const;

private:
  enum class mode : uint8_t { optimistic, refused, switching, interest_only };
  struct account_state {
    mode current = mode::optimistic;
    bool wants_all = false; // ">" was announced during the switch
    std::set<std::string, std::less<>> refused;
  };

  const account_state& state_of(std::string_view account) const;
  /// nullptr: there is no room for another account.
  account_state* entry_of(std::string_view account);
  void revoke_refusals(account_state& state, std::string_view filter);

  std::map<std::string, account_state, std::less<>> accounts_;
  size_t bytes_ = 0;
};

} // namespace troupe::gateway
