#include "protocol/compress/content.hpp"

#include <zlib.h>

#include <algorithm>
#include <memory>
#include <stdexcept>

#include "protocol/compress/s2.hpp"
#include "protocol/text.hpp"

namespace troupe {

std::string snappy_content(std::string_view plain) {
  const auto writer = std::make_unique_for_overwrite<s2_writer>();
  std::string out(s2_stream_start);
  writer->append(out, plain, s2_writer::effort::fast);
  return out;
}

std::string gzip_content(std::string_view plain) {
  constexpr int gzip_window = 15 + 16;
  z_stream z{};
  if (deflateInit2(&z, Z_DEFAULT_COMPRESSION, Z_DEFLATED, gzip_window, 8, Z_DEFAULT_STRATEGY) != Z_OK)
    throw std::runtime_error("zlib cannot be initialised");
  std::string out(deflateBound(&z, plain.size()), '\0');
  z.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(plain.data()));
  z.avail_in = static_cast<uInt>(plain.size());
  z.next_out = reinterpret_cast<Bytef*>(out.data());
  z.avail_out = static_cast<uInt>(out.size());
  const int end = deflate(&z, Z_FINISH);
  out.resize(z.total_out);
  deflateEnd(&z);
  if (end != Z_STREAM_END) throw std::runtime_error("zlib did not finish");
  return out;
}

content_encoding accepted_encoding(std::string_view header_value) {
  const std::string text = lower_case(header_value);
  if (text.empty()) return content_encoding::none;
  if (text.find("snappy") != std::string::npos || text.find("s2") != std::string::npos)
    return content_encoding::snappy;
  if (text.find("gzip") != std::string::npos) return content_encoding::gzip;
  return content_encoding::unsupported;
}

std::string_view encoding_name(content_encoding e) {
  switch (e) {
    case content_encoding::gzip: return "gzip";
    case content_encoding::snappy: return "snappy";
    case content_encoding::unsupported: return "identity";
    case content_encoding::none: break;
  }
  return {};
}

std::string encode_content(content_encoding e, std::string_view plain) {
  if (e == content_encoding::gzip) return gzip_content(plain);
  if (e == content_encoding::snappy) return snappy_content(plain);
  return std::string(plain);
}

} // namespace troupe
