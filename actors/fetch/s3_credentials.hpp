// The keys for requests to S3, from the one source that the configuration names.
//
// Temporary keys are renewed at half of their time. If that fails, the old ones serve on, and the
// source is asked again after a pause. Token files are read anew each time, since they rotate.
//
// Any thread that may wait. While one of them renews, the others use the old keys.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <utility>

#include "actors/fetch/http_fetch.hpp"
#include "config/cold_options.hpp"
#include "protocol/s3/answers.hpp"

namespace troupe {

/// What an S3 client needs of the world. Tests replace it.
struct s3_ports {
  std::function<result<http_answer>(http_question, const std::stop_token&)> fetch;
  std::function<result<std::string>(const std::string& path)> read_token;
  std::function<std::chrono::nanoseconds()> wall_time; // since 1970

  static s3_ports of_system();
};

class s3_credentials {
public:
  s3_credentials(config::credential_source source, std::shared_ptr<const fetch_tls> tls,
                 s3_ports ports)
      : source_(std::move(source)), tls_(std::move(tls)), ports_(std::move(ports)) {}

  /// Returns the keys, after asking the source if that is due. Errors: `unauthorized`.
  result<s3::credentials> get(const std::stop_token& stop);
  /// Makes a renewal due, since the store has refused these keys.
  void note_refusal(const s3::credentials& refused);

private:
  using nanoseconds = std::chrono::nanoseconds;

  /// Returns nothing if the source has to be asked.
  std::optional<result<s3::credentials>> known(bool takes_old_keys);

  const config::credential_source source_;
  const std::shared_ptr<const fetch_tls> tls_;
  const s3_ports ports_;
  std::mutex asking_; // held during a renewal
  std::mutex mutex_;  // for the members below
  std::optional<s3::credentials> keys_;
  error failure_; // of the last renewal
  nanoseconds asked_at_{}, renew_at_{};
};

} // namespace troupe
