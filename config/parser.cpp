#include "config/parser.hpp"

#include "config/lexer.hpp"
#include "config/odd_characters.hpp"
#include "config/open_blocks.hpp"
#include "config/option_table.hpp"
#include "protocol/client/go_quote.hpp"
#include "protocol/number_text.hpp"
#include "protocol/text.hpp"
#include "protocol/utf8.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <chrono>
#include <filesystem>
#include <iterator>
#include <set>

namespace troupe::config {

namespace {

/// What all parsers of one file, its includes and its environment variables share.
struct session {
  const parse_environment& env;
  std::vector<std::string> open_files; // from the main file to the current include
  std::set<std::string> open_variables;
  int includes = 0;
  std::vector<diagnostic> notices;
};

constexpr char env_key[] = "pk";
constexpr char unexpected_nul[] = "Unexpected EOF. (there is a NUL byte in the text)";
constexpr size_t max_notices = 100;

/// For a value of this option behind which the line goes on.
const char* advice_on_quotes(std::string_view key) {
  if (is_secret_option(key)) return " (a secret with blanks or signs in it needs quotes)";
  if (find_option("", key) == find_option("", "server_name"))
    return " (a text with blanks in it needs quotes, but a server name cannot contain spaces)";
  return is_text_option(key) ? " (a text with blanks in it needs quotes)" : "";
}

/// Bcrypt hashes may stand without quotes; their dollar does not start a variable.
bool is_bcrypt(std::string_view name) {
  return name.starts_with("2a$") || name.starts_with("2b$") || name.starts_with("2y$");
}

/// As environment variables are named; a password that begins with a dollar hardly is.
bool reads_as_variable(std::string_view name) {
  return name.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_") == name.npos;
}

std::optional<int64_t> unit_factor(std::string_view suffix) {
  if (suffix.empty()) return 1;
  auto order = std::string_view("kmgtpe").find(suffix[0]);
  if (order == std::string_view::npos) return std::nullopt;
  auto rest = suffix.substr(1);
  int64_t base = rest.empty() ? 1000 : 1024;
  if (!rest.empty() && rest != "b" && rest != "i" && rest != "ib") return std::nullopt;
  int64_t factor = 1;
  for (size_t i = 0; i <= order; ++i)
    factor *= base;
  return factor;
}

bool is_valid_date(std::string_view s) {
  auto number = [&](size_t at, size_t n) {
    return leading_number<int>(s.substr(at, n)).value_or(0);
  };
  std::chrono::year_month_day day{std::chrono::year{number(0, 4)},
                                  std::chrono::month{static_cast<unsigned>(number(5, 2))},
                                  std::chrono::day{static_cast<unsigned>(number(8, 2))}};
  return day.ok() && number(11, 2) < 24 && number(14, 2) < 60 && number(17, 2) < 60;
}

/// What a key says about the value behind it.
struct slot {
  scope where = scope::top;
  bool secret = false;    // no message shows the value
  bool free_text = false; // an environment variable's text is taken as it stands
};

struct included_file {
  std::string path;
  std::string text;
};

slot slot_of(const std::string& key, scope where) {
  return {where, is_secret_option(key), is_free_text_option(key)};
}

class parser {
public:
  parser(std::string_view text, std::shared_ptr<const std::string> file, session& shared)
      : lex_(text), file_(std::move(file)), shared_(shared) {}

  /// `depth`: of what includes or names this text, for files within maps within files add up.
  bool run(map& root, int depth) { return members(scope::top, root, depth); }
  /// The text is what stands between the brackets of a list.
  bool run(array& into, int depth) {
    return elements(into, depth, true)
           && (lex_.only_space_left() || fail(lex_.fail("Unexpected array end ']'.")));
  }
  /// The text is one value. False: it is none, or more than one.
  bool run(value& out, int depth) { return read_value(out, depth, {}) && lex_.only_space_left(); }
  const std::optional<diagnostic>& failure() const { return failure_; }

private:
  position at(const item& it) const { return {file_, it.line, it.column}; }

  bool fail_at(const position& where, std::string text) {
    if (!failure_) failure_ = diagnostic{where, std::move(text)};
    return false;
  }
  bool fail(const item& it, const char* more = "") {
    return fail_at(at(it), "Parse error on line " + std::to_string(it.line) + ": '" + it.text + "'"
                               + hint(it) + more);
  }
  bool fail_here(std::string text) {
    return fail_at({file_, lex_.line(), lex_.column()}, std::move(text));
  }
  std::string hint(const item& failure);
  void open_block(char mark) { blocks_.open(mark, lex_.line(), lex_.indentation()); }
  void close_block() { blocks_.close(lex_.line(), lex_.behind_first() ? lex_.indentation() : -1); }

  template <class T>
  value make(const item& it, T x) {
    return {at(it), false, 1, {}, std::make_shared<const datum>(std::move(x))};
  }

  bool members(scope where, map& into, int depth);
  bool member(const item& key, scope where, map& into, int depth);
  void put(map& into, const std::string& key, value v);
  bool elements(array& into, int depth, bool whole_text);
  bool read_value(value& out, int depth, slot s);
  bool read_array(value& out, int depth);
  bool read_map(value& out, int depth);
  template <class Container>
  bool make_whole(value& out, Container parts);
  bool read_integer(const item& it, value& out, slot s);
  bool read_variable(const item& it, value& out, int depth, slot s);
  bool read_environment(const item& it, const std::string& text, value& out, int depth);
  value free_text(const item& it, const std::string& text, int depth);
  result<std::vector<included_file>> find_included(const std::string& name) const;
  template <class Container>
  bool include(const item& it, Container& into, int depth);
  template <class Container>
  bool include_file(const item& it, const included_file& file, const std::string& prefix, Container& into,
                    int depth);

  lexer lex_;
  std::shared_ptr<const std::string> file_;
  session& shared_;
  std::vector<map*> scopes_; // enclosing maps, innermost last
  open_blocks blocks_;
  std::optional<diagnostic> failure_;
};

/// What a person has to look for, where the place of the failure does not say it. Begins with a blank.
std::string parser::hint(const item& failure) {
  auto on_line = [](int line) { return " on line " + std::to_string(line); };
  if (failure.began != 0)
    return failure.began == failure.line ? "" : " (the text that begins" + on_line(failure.began) + " is never closed)";
  if (lex_.at_end()) return blocks_.unclosed(failure.line);
  if (int began = lex_.long_text_began())
    return " (a text in quotes ends here that began" + on_line(began) + ": is a quote missing there?)";
  if (auto odd = find_odd_character(lex_.line_text(), odd::typographic_too)) return " (there is " + *odd + " in that line)";
  return {};
}

/// Reads keys and values until the scope closes. The braces around a whole file share its map.
bool parser::members(scope where, map& into, int depth) {
  if (depth > max_nesting) return fail_here("nested too deep");
  scopes_.push_back(&into);
  if (where != scope::top) open_block('{');
  bool closed = false, by_mark = false;
  bool behind_secret = false; // without a blank: maybe the rest of one that has no quotes
  while (!closed) {
    auto it = lex_.next_key(where);
    bool secret = false;
    switch (it.kind) {
    case item_kind::end_of_input:
    case item_kind::map_end:
      closed = true;
      by_mark = it.kind == item_kind::map_end;
      continue;
    case item_kind::map_start:
      if (!members(scope::braces, into, depth + 1)) return false;
      continue;
    case item_kind::include:
      if (!include(it, into, depth)) return false;
      break;
    case item_kind::key:
      if (behind_secret && !is_option(it.text))
        return fail_at(at(it), "what follows the secret before it is no option: a secret with a ',' or ';' "
                               "in it needs quotes");
      secret = is_secret_option(it.text);
      if (!member(it, where, into, depth)) return false;
      break;
    default:
      return fail(it);
    }
    auto end = lex_.after_value(where);
    if (end.kind == item_kind::failure)
      return fail(end, it.kind == item_kind::key ? advice_on_quotes(it.text) : "");
    by_mark = end.kind == item_kind::map_end;
    closed = by_mark || end.kind == item_kind::end_of_input;
    behind_secret = secret && (end.text == "," || end.text == ";") && lex_.at_letter();
  }
  if (where != scope::top && by_mark) close_block();
  scopes_.pop_back();
  return true;
}

bool parser::member(const item& key, scope where, map& into, int depth) {
  if (!lex_.skip_key_separator(where == scope::map)) {
    // A closing brace at the very end is a left-over of JSON-like files.
    if (where != scope::map && key.text == "}") return true;
    if (where == scope::map) return fail(lex_.fail("Unexpected EOF processing map."));
    auto file = file_ ? *file_ : std::string{};
    return fail_here("config is invalid (" + file + ":" + std::to_string(lex_.line()) + ":"
                     + std::to_string(lex_.column()) + ")");
  }
  value v;
  if (!read_value(v, depth, slot_of(key.text, where))) return false;
  v.at = at(key); // the key's place says more than the value's
  put(into, key.text, std::move(v));
  return true;
}

/// The last value of a key counts. That is worth a word where it cannot be meant: twice in one file,
/// or when a whole block gives way to another file's.
void parser::put(map& into, const std::string& key, value v) {
  auto [found, is_new] = into.try_emplace(key);
  value& before = found->second;
  if (!is_new && !before.used_as_variable && shared_.notices.size() < max_notices) {
    const bool same_file = before.at.file == v.at.file || (v.at.file && before.at.file && *v.at.file == *before.at.file);
    const bool block = before.get<map>() || before.get<array>();
    if (same_file || block)
      shared_.notices.push_back({v.at, go_quote(key) + " stands here again and replaces " + (block ? "all of " : "")
                                           + "what " + before.at.to_string() + " says"});
  }
  before = std::move(v);
}

bool parser::read_value(value& out, int depth, slot s) {
  auto it = lex_.next_value(s.where);
  auto shown = [&] { return s.secret ? "[REDACTED]" : it.text; };
  switch (it.kind) {
  case item_kind::array_start:
    return read_array(out, depth);
  case item_kind::map_start:
    return read_map(out, depth);
  case item_kind::string:
    out = make(it, it.text);
    return true;
  case item_kind::integer:
    return read_integer(it, out, s);
  case item_kind::variable:
    return read_variable(it, out, depth, s);
  case item_kind::boolean: {
    auto first = std::tolower(static_cast<unsigned char>(it.text[0]));
    bool yes = first == 't' || first == 'y' || (first == 'o' && it.text.size() == 2);
    out = make(it, yes);
    return true;
  }
  case item_kind::floating: {
    double x = 0;
    auto [end, ec] = std::from_chars(it.text.data(), it.text.data() + it.text.size(), x);
    if (ec != std::errc{}) return fail_at(at(it), "float '" + shown() + "' is out of the range");
    out = make(it, x);
    return true;
  }
  case item_kind::date_time:
    if (!is_valid_date(it.text))
      return fail_at(at(it), "expected Zulu formatted DateTime, but got '" + shown() + "'");
    out = make(it, datetime{it.text});
    return true;
  default:
    return fail(it);
  }
}

/// Reads what stands between brackets, or in a whole text.
bool parser::elements(array& into, int depth, bool whole_text) {
  uint64_t weight = 1;
  auto it = lex_.next_element(whole_text);
  while (it.kind == item_kind::separator) {
    auto files = lex_.next_included_elements();
    const size_t before = into.size();
    if (files.kind == item_kind::include) {
      if (!include(files, into, depth)) return false;
    } else if (files.kind == item_kind::failure) {
      return fail(files);
    } else if (!read_value(into.emplace_back(), depth + 1, {})) {
      return false;
    }
    for (size_t i = before; i < into.size(); ++i)
      weight += into[i].weight;
    if (weight > max_values) return fail_here("too many values");
    it = lex_.after_element(whole_text);
    if (it.kind == item_kind::separator) it = lex_.next_element(whole_text);
  }
  return it.kind != item_kind::failure || fail(it);
}

bool parser::read_array(value& out, int depth) {
  if (depth >= max_nesting) return fail_here("nested too deep");
  open_block('[');
  array items;
  if (!elements(items, depth, false)) return false;
  close_block();
  return make_whole(out, std::move(items));
}

bool parser::read_map(value& out, int depth) {
  map m;
  if (!members(scope::map, m, depth + 1)) return false;
  return make_whole(out, std::move(m));
}

/// A list or map of these parts.
template <class Container>
bool parser::make_whole(value& out, Container parts) {
  uint64_t weight = 1;
  int height = 0;
  for (auto& part : parts) {
    const value* v;
    if constexpr (std::is_same_v<Container, map>) v = &part.second;
    else v = &part;
    weight += v->weight;
    height = std::max(height, v->height + 1);
  }
  if (weight > max_values) return fail_here("too many values");
  out = make(lex_.fail({}), std::move(parts));
  out.weight = weight;
  out.height = height;
  return true;
}

bool parser::read_integer(const item& it, value& out, slot s) {
  auto first = it.text.data();
  auto last = first + it.text.size();
  int64_t n = 0;
  auto [end, ec] = std::from_chars(first, last, n);
  auto factor = unit_factor(lower_case({end, last}));
  auto shown = s.secret ? "[REDACTED]" : it.text;
  if (!factor) return fail_at(at(it), "expected integer, but got '" + shown + "'");
  int64_t scaled = 0;
  if (ec != std::errc{} || __builtin_mul_overflow(n, *factor, &scaled))
    return fail_at(at(it), "integer '" + shown + "' is out of the range");
  out = make(it, scaled);
  return true;
}

bool parser::read_variable(const item& it, value& out, int depth, slot s) {
  if (is_bcrypt(it.text)) {
    out = make(it, "$" + it.text);
    return true;
  }
  for (auto enclosing = scopes_.rbegin(); enclosing != scopes_.rend(); ++enclosing) {
    auto found = (*enclosing)->find(it.text);
    if (found == (*enclosing)->end()) continue;
    if (depth + found->second.height > max_nesting) return fail_at(at(it), "nested too deep");
    found->second.used_as_variable = true;
    out = found->second;
    out.at = at(it);
    out.used_as_variable = false;
    out.variable = it.text;
    return true;
  }
  auto prefix = "variable reference for '" + it.text + "' on line " + std::to_string(it.line);
  if (shared_.open_variables.contains(it.text))
    return fail_at(at(it),
                   prefix + " could not be parsed: variable reference cycle for '" + it.text + "'");
  auto text = shared_.env.get_env ? shared_.env.get_env(it.text) : std::nullopt;
  if (!text && s.secret && !reads_as_variable(it.text))
    return fail_at(at(it), "variable reference on line " + std::to_string(it.line)
                               + " can not be found (a secret that begins with a dollar needs quotes)");
  if (!text) return fail_at(at(it), prefix + " can not be found");
  if (s.free_text) {
    out = free_text(it, *text, depth);
  } else if (!read_environment(it, *text, out, depth)) {
    return false;
  }
  out.at = at(it);
  out.variable = it.text;
  return true;
}

/// An environment variable's text is read as a value of this grammar.
bool parser::read_environment(const item& it, const std::string& text, value& out,
                              int depth) {
  shared_.open_variables.insert(it.text);
  auto source = std::string(env_key) + "=" + text;
  map root;
  parser inner(source, file_, shared_);
  bool good = source.find('\0') == std::string::npos && inner.run(root, depth + 1);
  shared_.open_variables.erase(it.text);
  auto prefix = "variable reference for '" + it.text + "' on line " + std::to_string(it.line);
  if (!good)
    return fail_at(at(it), prefix + " could not be parsed: "
                               + (inner.failure() ? inner.failure()->text : "not text"));
  auto found = root.find(env_key);
  if (found == root.end()) return fail_at(at(it), prefix + " can not be found");
  out = found->second;
  return true;
}

/// A name or secret of the environment may read as a number, or hold any sign. In quotes, or as the
/// name of another variable, it means what it means in a file.
value parser::free_text(const item& it, const std::string& text, int depth) {
  auto first = text.find_first_not_of(" \t\r\n");
  auto plain = first == std::string::npos ? "" : text.substr(first, text.find_last_not_of(" \t\r\n") + 1 - first);
  if (plain.starts_with('"') || plain.starts_with('\'') || plain.starts_with('$')) {
    shared_.open_variables.insert(it.text);
    parser inner(plain, file_, shared_);
    value v;
    bool good = inner.run(v, depth + 1) && v.get<std::string>();
    shared_.open_variables.erase(it.text);
    if (good) return v;
  }
  return make(it, std::move(plain));
}

/// The files that an include names: beside this one, even if the name begins with a slash, since
/// existing configurations count on that; else by the whole path; else by a pattern.
result<std::vector<included_file>> parser::find_included(const std::string& name) const {
  namespace fs = std::filesystem;
  auto& env = shared_.env;
  auto here = fs::path(file_ ? *file_ : std::string{}).parent_path();
  auto beside = (here / fs::path(name).relative_path()).lexically_normal().string();
  auto text = read_text_file(beside, env);
  if (text) return std::vector{included_file{beside, std::move(*text)}};
  std::vector<std::string> places{beside};
  auto why = text.error();
  if (fs::path(name).is_absolute() && fs::path(name) != beside) {
    places.push_back(fs::path(name).lexically_normal().string());
    text = read_text_file(places.back(), env);
    if (text) return std::vector{included_file{places.back(), std::move(*text)}};
    if (why.code == errc::not_found) why = text.error();
  }
  if (name.find_first_of("*?[") == name.npos || !env.find_files) return why;
  std::vector<included_file> out;
  for (auto& pattern : places) {
    auto found = env.find_files(pattern);
    if (found.size() > max_includes) return error{errc::limit_exceeded, "too many includes"};
    for (auto& path : found) {
      text = read_text_file(path, env);
      if (!text) return text.error();
      out.push_back({path, std::move(*text)});
    }
    if (!out.empty()) return out;
  }
  return error{errc::not_found, "no file matches " + places.back()};
}

template <class Container>
bool parser::include(const item& it, Container& into, int depth) {
  auto files = find_included(it.text);
  if (!files) return fail_at(at(it), "error parsing include file '" + it.text + "', " + files.error().context);
  for (auto& file : *files) {
    auto prefix = "error parsing include file '" + (files->size() > 1 ? file.path : it.text) + "', ";
    if (!include_file(it, file, prefix, into, depth)) return false;
  }
  return true;
}

template <class Container>
bool parser::include_file(const item& it, const included_file& file, const std::string& prefix,
                          Container& into, int depth) {
  auto& open = shared_.open_files;
  if (std::find(open.begin(), open.end(), file.path) != open.end())
    return fail_at(at(it), prefix + "it includes itself");
  if (++shared_.includes > max_includes)
    return fail_at(at(it), prefix + "too many includes");
  if (file.text.find('\0') != std::string::npos) return fail_at(at(it), prefix + unexpected_nul);
  open.push_back(file.path);
  Container included;
  parser inner(file.text, std::make_shared<const std::string>(file.path), shared_);
  bool good = inner.run(included, depth + 1);
  open.pop_back();
  if (!good) {
    failure_ = inner.failure();
    failure_->text = prefix + failure_->text;
    return false;
  }
  if constexpr (std::is_same_v<Container, map>) {
    for (auto& [key, v] : included)
      put(into, key, std::move(v));
  } else {
    std::move(included.begin(), included.end(), std::back_inserter(into));
  }
  return true;
}

} // namespace

result<std::string> read_text_file(const std::string& path, const parse_environment& env) {
  if (!env.read_file) return error{errc::not_found, "open " + path + ": no such file or directory"};
  auto bytes = env.read_file(path);
  if (!bytes) return bytes;
  auto text = utf8_of_file(*bytes);
  if (!text) return error{errc::malformed, path + ": " + text.error().context};
  return text;
}

parse_outcome parse(std::string_view text, const std::string& path, const parse_environment& env) {
  session shared{env, {}, {}, 0, {}};
  if (!path.empty())
    shared.open_files.push_back(std::filesystem::path(path).lexically_normal().string());
  auto file = std::make_shared<const std::string>(path);
  parse_outcome out;
  map root;
  auto decoded = utf8_of_file(text);
  text = decoded ? std::string_view(*decoded) : std::string_view();
  if (!decoded) {
    out.failure = diagnostic{{}, path + ": " + decoded.error().context, false};
  } else if (auto nul = text.find('\0'); nul != std::string_view::npos) {
    auto before = text.substr(0, nul);
    int line = 1 + static_cast<int>(std::count(before.begin(), before.end(), '\n'));
    auto start = before.rfind('\n');
    int column = static_cast<int>(start == std::string_view::npos ? nul : nul - start);
    out.failure = diagnostic{{file, line, column},
                             "Parse error on line " + std::to_string(line) + ": '" + unexpected_nul + "'"};
  } else {
    parser top(text, file, shared);
    if (!top.run(root, 0)) out.failure = top.failure();
  }
  out.notices = std::move(shared.notices);
  out.root.at = {file, 1, 0};
  for (auto& [key, v] : root)
    out.root.weight += v.weight;
  out.root.data = std::make_shared<const datum>(std::move(root));
  return out;
}

parse_outcome parse_file(const std::string& path, const parse_environment& env) {
  auto text = env.read_file(path);
  if (text) return parse(*text, path, env);
  parse_outcome out;
  out.failure = diagnostic{{}, text.error().context, false};
  out.root.data = std::make_shared<const datum>(map{});
  return out;
}

} // namespace troupe::config
