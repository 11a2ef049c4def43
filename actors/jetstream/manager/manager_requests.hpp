// Answers the requests to the API that no running stream has taken.
//
// Thread: the manager's.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "actors/jetstream/backup/backup_service.hpp"
#include "actors/jetstream/manager/stream_supervisor.hpp"

namespace troupe::jetstream {

class manager_requests {
public:
  manager_requests(const manager_parts& parts, stream_supervisor& supervisor,
                   backup_service& backups)
      : parts_(parts), catalog_(*parts.catalog), supervisor_(supervisor), backups_(backups) {}

  void serve(const api_request_ptr& request);

private:
  struct call {
    const api_request_ptr& request;
    api_subject what;
    account_entry* of = nullptr;

    std::string refuse(const api_error& why) const { return error_response(what.call, why); }
    std::string refuse(api_errc why) const { return refuse(make_api_error(why)); }
    std::string refuse(api_errc why, std::string_view detail) const {
      return refuse(make_api_error(why, detail));
    }
  };

  /// Nothing: a stream or a backup has taken the request over.
  std::optional<std::string> answer(call& c);
  std::optional<std::string> pass_to_stream(const call& c) const;
  /// For the router of a cluster. Nothing: the request is back with a router.
  std::optional<std::string> answer_routed(const call& c) const;
  std::string describe(const call& c, const stream_entry& stream,
                       std::string (*response_of)(const stream_info&)) const;
  std::string answer_system(const call& c);
  std::string create(const call& c);
  std::string update(const call& c);
  std::string remove(const call& c);
  std::string list(const call& c) const;
  std::string purge_account(const call& c);

  const manager_parts& parts_;
  stream_catalog& catalog_;
  stream_supervisor& supervisor_;
  backup_service& backups_;
};

} // namespace troupe::jetstream
