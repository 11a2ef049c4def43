// Visits the elements of an XML document, by Expat.
//
// Pure. Safe on any bytes: a document type is refused, so no entity expands.
#pragma once

#include <functional>
#include <string_view>

#include "protocol/result.hpp"

namespace troupe::s3 {

/// `path` has the names from the root on, each behind a `/`. `text` is what follows the element's
/// last child.
using xml_visitor = std::function<void(std::string_view path, std::string_view text)>;

/// Calls the visitor at the end of each element. Errors: `malformed`, perhaps after some calls.
result<void> walk_xml(std::string_view document, const xml_visitor& visit);

} // namespace troupe::s3
