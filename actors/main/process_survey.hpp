// What the operating system and the process know about a node's problems.
#pragma once

#include <string>
#include <vector>

#include "config/options.hpp"
#include "http/monitor_source.hpp"

namespace troupe {

/// Reads the certificate files of all listeners and remotes. Call it when the options take effect:
/// a file that is renewed later is not in use before the next reload.
std::vector<http::certificate_facts> read_certificates(const config::server_options& options);

/// All but the certificates. `store_directory` is empty without JetStream.
http::process_facts survey_process(const std::string& store_directory);

} // namespace troupe
