// Deliveries, statuses and advisories that wait for a commit, in their order.
//
// One allocation for many. Owned by the stream's reactor.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/ids.hpp"
#include "protocol/pacing.hpp"

namespace troupe::jetstream {

enum class output_kind : std::uint8_t {
  answer,
  delivery,
  notice,
  request, // a notice whose sender wants to hear of no responders
};

struct held_message {
  output_kind kind = output_kind::answer;
  std::string_view to, reply, subject, headers, body;
  client_id sender{}; // of a delivery
  haste hurry = haste::none;
};

class held_messages {
public:
  void add(const held_message& m) {
    head& added = heads_.emplace_back(head{m.kind, m.hurry, m.sender, {}});
    std::size_t n = 0;
    for (const std::string_view part : {m.to, m.reply, m.subject, m.headers, m.body}) {
      added.sizes[n++] = static_cast<std::uint32_t>(part.size());
      text_.append(part);
    }
  }
  bool empty() const { return heads_.empty(); }
  std::size_t bytes() const { return text_.size(); }

  /// The views live during the call, and the body follows the headers in memory.
  template <class F>
  void for_each(F&& f) const {
    std::string_view rest = text_;
    for (const head& one : heads_) {
      std::array<std::string_view, 5> parts;
      for (std::size_t n = 0; n < parts.size(); ++n) {
        parts[n] = rest.substr(0, one.sizes[n]);
        rest.remove_prefix(one.sizes[n]);
      }
      f(held_message{one.kind, parts[0], parts[1], parts[2], parts[3], parts[4], one.sender,
                     one.hurry});
    }
  }

private:
  struct head {
    output_kind kind;
    haste hurry;
    client_id sender;
    std::array<std::uint32_t, 5> sizes;
  };
  std::string text_;
  std::vector<head> heads_;
};

} // namespace troupe::jetstream
