// A cold store in an S3 bucket. libcurl signs the requests.
//
// It needs only PUT, GET of one range, DELETE and ListObjectsV2, and follows no redirect. A failed
// call is not repeated here, except for a small read that is slow, and a call with expired keys.
#pragma once

#include <memory>
#include <stop_token>
#include <string>

#include "actors/fetch/kept_connections.hpp"
#include "actors/fetch/s3_credentials.hpp"
#include "config/cold_options.hpp"
#include "storage/cold/blob_store.hpp"

namespace troupe {

class s3_store final : public storage::blob_store {
public:
  static constexpr size_t max_connections = 16;

  /// `tls` is made from that of the options, and may be null.
  s3_store(config::s3_options options, std::shared_ptr<const fetch_tls> tls,
           s3_ports ports = s3_ports::of_system());

  result<void> put(const std::string& name, std::string_view bytes) override;
  result<std::string> read(const std::string& name, uint64_t offset, size_t size) override;
  result<storage::blob_removal> remove(const std::string& name) override;
  result<std::vector<storage::blob_entry>> list(const std::string& folder) override;
  void cancel() override { stop_.request_stop(); }

private:
  /// Signs and sends the request. Returns only an answer with a status of 2xx.
  result<http_answer> send(http_question question);
  result<s3::listing_page> list_page(const std::string& prefix, const std::string& continuation);
  std::string key_of(const std::string& name) const;
  error failure(std::string_view doing, const std::string& name, const error& why) const;

  const config::s3_options options_;
  const std::string bucket_url_; // without a slash at its end
  const std::shared_ptr<const fetch_tls> tls_;
  const s3_ports ports_;
  s3_credentials credentials_;
  std::stop_source stop_;
  kept_connections connections_;
};

} // namespace troupe
