#include "actors/reactor/pem_blocks.hpp"

#include <openssl/evp.h>

#include <algorithm>
#include <limits>
#include <memory>
#include <new>
#include <optional>
#include <utility>

#include "protocol/text.hpp"
#include "protocol/utf8.hpp"

namespace troupe {

namespace {

constexpr std::string_view begin_mark = "-----BEGIN ";
constexpr std::string_view end_mark = "-----END ";
constexpr std::string_view dashes = "-----";

/// Lines without the blanks around them, with their numbers. A line ends with \n, \r or both.
class line_reader {
public:
  explicit line_reader(std::string_view text) : rest_(text) {}

  std::optional<std::string_view> next() {
    if (rest_.empty()) return std::nullopt;
    const size_t end = std::min(rest_.find_first_of("\r\n"), rest_.size());
    const std::string_view line = rest_.substr(0, end);
    rest_.remove_prefix(end);
    rest_.remove_prefix(rest_.starts_with("\r\n") ? 2 : rest_.empty() ? 0 : 1);
    ++number_;
    return trim_blanks(line);
  }
  int number() const { return number_; }
  std::string_view rest() const { return rest_; }

private:
  std::string_view rest_;
  int number_ = 0;
};

/// Base64 into bytes that have room for all of the text.
class base64_reader {
public:
  explicit base64_reader(size_t most) : context_(EVP_ENCODE_CTX_new()), out_(most, '\0') {
    if (!context_) throw std::bad_alloc();
    EVP_DecodeInit(context_.get());
  }

  bool add(std::string_view line) {
    int wrote = 0;
    if (line.size() > static_cast<size_t>(std::numeric_limits<int>::max())
        || EVP_DecodeUpdate(context_.get(), at(), &wrote, bytes_of(line),
                            static_cast<int>(line.size()))
               < 0)
      return false;
    size_ += static_cast<size_t>(wrote);
    return true;
  }
  /// The bytes; nothing if the text was cut within a group.
  std::optional<secret_bytes> take() {
    int wrote = 0;
    if (EVP_DecodeFinal(context_.get(), at(), &wrote) != 1) return std::nullopt;
    out_.resize(size_ + static_cast<size_t>(wrote));
    return std::move(out_);
  }

private:
  struct freed {
    void operator()(EVP_ENCODE_CTX* x) const { EVP_ENCODE_CTX_free(x); }
  };
  static const unsigned char* bytes_of(std::string_view text) {
    return reinterpret_cast<const unsigned char*>(text.data());
  }
  unsigned char* at() { return reinterpret_cast<unsigned char*>(out_.data()) + size_; }

  std::unique_ptr<EVP_ENCODE_CTX, freed> context_;
  secret_bytes out_;
  size_t size_ = 0;
};

std::string_view type_of(std::string_view line, std::string_view mark) {
  if (!line.starts_with(mark) || !line.ends_with(dashes)
      || line.size() < mark.size() + dashes.size())
    return {};
  return line.substr(mark.size(), line.size() - mark.size() - dashes.size());
}

/// Reads what follows the first line of a block. The line behind it, if that is one of a new block.
std::optional<std::string_view> read_body(line_reader& lines, pem_block& out) {
  base64_reader data(std::min(lines.rest().find(end_mark), lines.rest().size()));
  bool good = true;
  while (auto line = lines.next()) {
    if (line->starts_with(begin_mark)) return line;
    if (line->starts_with(end_mark)) {
      auto bytes = good && type_of(*line, end_mark) == out.type ? data.take() : std::nullopt;
      out.whole = bytes.has_value();
      if (bytes) out.data = std::move(*bytes);
      return std::nullopt;
    }
    if (line->find(':') != line->npos)
      out.encrypted = out.encrypted || line->find("ENCRYPTED") != line->npos;
    else good = good && data.add(*line);
  }
  return std::nullopt;
}

} // namespace

std::vector<pem_block> read_pem(std::string_view file) {
  line_reader lines(without_utf8_mark(file));
  std::vector<pem_block> out;
  auto line = lines.next();
  while (line) {
    const std::string_view type = type_of(*line, begin_mark);
    if (type.empty()) {
      line = lines.next();
      continue;
    }
    pem_block block;
    block.type = type;
    block.line = lines.number();
    block.encrypted = type.starts_with("ENCRYPTED ");
    line = read_body(lines, block);
    out.push_back(std::move(block));
    if (!line) line = lines.next();
  }
  return out;
}

int find_mistyped_pem(std::string_view file) {
  line_reader lines(without_utf8_mark(file));
  while (auto line = lines.next())
    if (line->find("BEGIN ") != line->npos && type_of(*line, begin_mark).empty())
      return lines.number();
  return 0;
}

} // namespace troupe
