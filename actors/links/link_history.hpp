// What became of the connections to each other server: how often one was lost, and why the last one
// failed.
//
// Pure. Outlives the connections, so that operators see what happened before. Bounded: the oldest
// entry without a connection makes room.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "actors/links/link_values.hpp"
#include "protocol/client/error_text.hpp"

namespace troupe::links {

class link_history {
public:
  struct record {
    std::string server;  // its name; empty: nobody has answered at the address yet
    std::string address; // where it was dialed; empty: it always dialed this server
    uint64_t losses = 0;
    uint64_t planned_losses = 0; // of those, the ones by lame duck mode
    uint64_t losses_when_last_admitted = 0;
    std::string leaving_id; // of its process that is in lame duck mode, or has left by it
    std::string last_error;
  };

  explicit link_history(size_t most = 1024) : most_(most) {}

  /// This server dials. Connections of others begin with `admitted`.
  void dialed(link_id link, std::string_view address);
  /// A server has told its name, though the connection may turn out to be needless.
  void answered(link_id link, std::string_view server_name);
  void admitted(link_id link, std::string_view server_name, std::string_view server_id);
  /// The server at the other end has entered lame duck mode, which lasts as long as its id.
  void leaves(link_id link, std::string_view server_id);
  /// The other end, or this one, says what is wrong; the connection's end follows.
  void complained(link_id link, std::string_view text);
  /// The connection is over, or it never came to be. Needless ones leave no trace.
  void ended(link_id link, closed_reason why);

  /// nullptr: nothing is known.
  const record* of_link(link_id link) const;
  const record* of_address(std::string_view address) const;
  /// The names of the servers that are in lame duck mode, or have left by it.
  std::vector<std::string> leavers() const;

private:
  struct open_link {
    std::shared_ptr<record> of;
    std::string address; // as in the record
    bool admitted = false;
    std::string complaint;
  };

  void name(open_link& l, std::string_view server_name);
  std::shared_ptr<record> entry(std::string record::* key, std::string_view text);

  size_t most_;
  std::map<link_id, open_link> links_;
  std::vector<std::shared_ptr<record>> records_; // oldest first
};

} // namespace troupe::links
