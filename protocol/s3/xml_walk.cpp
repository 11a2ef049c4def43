#include "protocol/s3/xml_walk.hpp"

#include <expat.h>

#include <exception>
#include <limits>
#include <memory>
#include <string>

namespace troupe::s3 {
namespace {

constexpr size_t max_path_bytes = 512;

class xml_walk {
public:
  xml_walk(XML_Parser parser, const xml_visitor& visit) : parser_(parser), visit_(visit) {
    XML_SetUserData(parser, this);
    XML_SetStartElementHandler(parser, [](void* self, const char* name, const char**) {
      step(self, [&](xml_walk& walk) { walk.begin(name); });
    });
    XML_SetEndElementHandler(
        parser, [](void* self, const char*) { step(self, [](xml_walk& walk) { walk.end(); }); });
    XML_SetCharacterDataHandler(parser, [](void* self, const char* text, int size) {
      step(self, [&](xml_walk& walk) { walk.text_.append(text, static_cast<size_t>(size)); });
    });
    XML_SetStartDoctypeDeclHandler(parser,
                                   [](void* self, const char*, const char*, const char*, int) {
                                     step(self, [](xml_walk& walk) { walk.stop(); });
                                   });
  }

  result<void> run(std::string_view document) {
    const bool is_read =
        XML_Parse(parser_, document.data(), static_cast<int>(document.size()), 1) == XML_STATUS_OK;
    if (thrown_) std::rethrow_exception(thrown_);
    if (is_read) return {};
    return error{errc::malformed, XML_ErrorString(XML_GetErrorCode(parser_))};
  }

private:
  /// No exception may pass through Expat, which may also call again after a stop.
  static void step(void* self, const auto& change) {
    auto& walk = *static_cast<xml_walk*>(self);
    try {
      if (!walk.is_stopped_) change(walk);
    } catch (...) {
      walk.thrown_ = std::current_exception();
      walk.stop();
    }
  }
  void stop() {
    is_stopped_ = true;
    XML_StopParser(parser_, XML_FALSE);
  }
  void begin(std::string_view name) {
    text_.clear();
    if (path_.size() + name.size() >= max_path_bytes) stop();
    else path_.append("/").append(name);
  }
  void end() {
    visit_(path_, text_);
    path_.resize(path_.rfind('/'));
    text_.clear();
  }

  XML_Parser parser_;
  const xml_visitor& visit_;
  std::string path_, text_;
  std::exception_ptr thrown_;
  bool is_stopped_ = false;
};

} // namespace

result<void> walk_xml(std::string_view document, const xml_visitor& visit) {
  if (document.size() > std::numeric_limits<int>::max() / 2)
    return error{errc::malformed, "the document is too large"};
  const std::unique_ptr<XML_ParserStruct, void (*)(XML_Parser)> parser{XML_ParserCreate(nullptr),
                                                                       XML_ParserFree};
  if (!parser) throw std::bad_alloc();
  return xml_walk{parser.get(), visit}.run(document);
}

} // namespace troupe::s3
