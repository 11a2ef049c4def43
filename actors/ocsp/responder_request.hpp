// One request to an OCSP responder about a server's certificate. It blocks.
#pragma once

#include <chrono>
#include <stop_token>
#include <string>

#include "protocol/result.hpp"

namespace troupe {

/// POST first, then GET, as nats-server does; each has `timeout`. The response is not checked.
result<std::string> ask_ocsp_responder(std::string url, const std::string& question,
                                       std::chrono::milliseconds timeout,
                                       const std::stop_token& stop);

} // namespace troupe
