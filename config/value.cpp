#include "config/value.hpp"

#include <openssl/sha.h>

#include <array>

#include "protocol/client/escape.hpp"
#include "protocol/client/redact.hpp"
#include "protocol/hex.hpp"
#include "protocol/json/writer.hpp"

namespace troupe::config {
namespace {

struct datum_writer {
  json_writer& w;

  void operator()(const auto& scalar) { w.value(scalar); }
  void operator()(const datetime& time) { w.value(time.text); }
  void operator()(const array& items) {
    w.begin_array();
    for (const value& item : items)
      std::visit(*this, *item.data);
    w.end_array();
  }
  void operator()(const map& members) {
    w.begin_object();
    for (const auto& [name, member] : members) {
      w.key(name);
      std::visit(*this, *member.data);
    }
    w.end_object();
  }
};

} // namespace

std::string position::to_string() const {
  return (file ? *file : std::string{}) + ":" + std::to_string(line) + ":" + std::to_string(column);
}

std::string diagnostic::to_string() const {
  const std::string place = escape_unprintable(at.to_string());
  const std::string shown = escape_unprintable(redact_message(text));
  if (place_below) return shown + "\n    at " + place;
  return has_position ? place + ": " + shown : shown;
}

const char* type_name(const value& v) {
  static constexpr const char* names[] = {"string",
                                          "bool",
                                          "int64",
                                          "float64",
                                          "time.Time",
                                          "[]interface {}",
                                          "map[string]interface {}"};
  return v.data ? names[v.data->index()] : "<nil>";
}

std::string show(const value& v) {
  if (auto s = v.get<std::string>()) return *s;
  return v.get<array>() || v.get<map>() ? type_name(v) : to_json(v);
}

std::string to_json(const value& v) {
  std::string out;
  json_writer w(out);
  if (v.data) std::visit(datum_writer{w}, *v.data);
  return out;
}

std::string digest(const value& root) {
  const std::string text = to_json(root) + "\n";
  std::array<unsigned char, SHA256_DIGEST_LENGTH> sum{};
  if (!SHA256(reinterpret_cast<const unsigned char*>(text.data()), text.size(), sum.data())) return {};
  return "sha256:" + hex_text(std::string(sum.begin(), sum.end()));
}

} // namespace troupe::config
