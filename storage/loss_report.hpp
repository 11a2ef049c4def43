// The messages that a stream has lost, as two text files in its folder:
//
//   lost        the report: losses that the operator has not cleared yet, by deleting this file
//   lost.known  all losses ever reported, since each start finds the same damage again
//
// Waits for the disk; not for reactors. One thread at a time for each folder.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "protocol/result.hpp"
#include "storage/files/file_system.hpp"
#include "storage/sequence_range.hpp"

namespace troupe::storage {

/// Of one file. Further ranges are left out, and so count as new when they are found again.
inline constexpr size_t most_lost_ranges = 100'000;

std::string loss_report_path(const std::string& directory);

/// `not_found` if there is no report. Lines that are no ranges are skipped.
result<std::vector<sequence_range>> read_loss_report(file_system& files,
                                                     const std::string& directory);

/// Adds those of `found` to the report that were never in one, and returns them. Durable.
result<std::vector<sequence_range>> report_losses(file_system& files, const std::string& directory,
                                                  std::vector<sequence_range> found);

/// "3", or "3-5".
std::string range_text(const sequence_range& range);
uint64_t count_sequences(const std::vector<sequence_range>& joined);

} // namespace troupe::storage
