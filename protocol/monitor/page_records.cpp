#include "protocol/monitor/page_records.hpp"

namespace troupe::detail {
namespace {

struct option_decoder {
  json_decoder& d;
  std::string_view go_type;

  void operator()(auto* out) const { go_type.empty() ? decode(d, *out) : decode(d, *out, go_type); }
  void operator()(int64_t* out) const { decode(d, *out, "int"); }

  void operator()(connection_state* out) const {
    int64_t number = 0;
    decode(d, number, "server.ConnState");
    *out =
        number == 1 || number == 2 ? static_cast<connection_state>(number) : connection_state::open;
  }

  /// Reads a list of strings. Unlike other lists, it must not hold null.
  void operator()(std::vector<std::string>* out) const {
    if (d.peek() != '[') return d.refuse_value("[]string");
    out->clear();
    d.each_element([&] {
      if (d.peek() == '"') out->push_back(d.take_string());
      else d.refuse_value("string");
    });
  }
};

} // namespace

void decode_option(json_decoder& d, option_target out, std::string_view go_type) {
  std::visit(option_decoder{d, go_type}, out);
}

result<void> each_option(std::string_view json, std::string_view go_name,
                         const std::function<bool(json_decoder&, std::string_view)>& member) {
  if (json.empty()) return {};
  // simdjson checks the syntax, since clients get its words for a text that is no JSON.
  json_reader reader;
  const auto document = reader.read(json);
  if (!document) return document.error();
  const std::string checked = simdjson::minify(*document);
  json_decoder d{checked, false};
  if (d.peek() == '{') {
    d.each_member([&](const std::string& name) {
      if (!d.error().empty() || d.peek() == 'n' || !member(d, name)) d.take_raw();
    });
  } else if (!d.take_null()) {
    d.refuse_value("server." + std::string(go_name));
  }
  if (d.error().empty()) return {};
  return error{errc::malformed, d.error()};
}

} // namespace troupe::detail
