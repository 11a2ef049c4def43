#include "config/reference_page.hpp"

#include "config/option_paths.hpp"
#include "config/option_table.hpp"

#include <algorithm>

namespace troupe::config {

namespace {

constexpr std::string_view intro = R"(# Configuration

All options of the configuration file. This page is generated from the server's option table, as is `troupe --help_config`.

The grammar is the NATS server's: `name: value`, `name = value` or `name value`; `{ }` around maps, `[ ]` around
lists; commas or new lines between entries; `#` and `//` start comments; `$NAME` for a key defined above or an
environment variable. Names do not depend on case. Plain JSON is fine too.

`include 'file'` inserts the contents of a file, also within a list. The path is relative to the including file.
`include 'users/*.conf'` inserts all matching files, sorted by name. Files may be UTF-8, or UTF-16 with a byte order mark.

- **Integers** take units: `k m g t p e` are powers of 1000; `kb ki kib` and so on powers of 1024.
- **Durations** are texts: `"500ms"`, `"2m"`, `"1h30m"`. A plain number is seconds, and is warned about.
  Where the type is `seconds or duration`, there is no warning.
- **Sizes** are integers, or texts that end in `K`, `M`, `G` or `T` (powers of 1024). An **address** is a port or
  `"host:port"`.
- **Reload**: `live` takes effect when the file is read again (SIGHUP, `troupe --signal reload`); `restart` makes a
  reload that changes it fail as a whole, and nothing changes. Options are `live` unless marked, but some allow only certain changes.
- **State**, unless the option `works`: `not yet`: accepted with a warning and without effect; `not yet, refused`: it should protect
  something, so the server does not start with it (`--allow_unsupported` starts it UNPROTECTED); `refused`: always an
  error; `no effect`: accepted and ignored, because Troupe does not need it.

`troupe -t -c FILE` checks a file and prints every problem with its place. `troupe --unsupported` lists what is not
built. A heading is the path of a block in the file: `NAME` stands for a name of your choice, and `users.N` for each
map in the list `users`.
)";

std::string_view type_text(option_type type) {
  switch (type) {
  case option_type::boolean:
    return "boolean";
  case option_type::integer:
    return "integer";
  case option_type::text:
    return "text";
  case option_type::duration:
    return "duration";
  case option_type::list:
    return "list";
  case option_type::map:
    return "map";
  case option_type::address:
    return "address";
  case option_type::interval:
    return "seconds or duration";
  case option_type::bytes:
    return "size";
  case option_type::integer_or_text:
    return "integer or text";
  case option_type::boolean_or_text:
    return "boolean or text";
  case option_type::boolean_or_map:
    return "boolean or map";
  case option_type::boolean_text_or_map:
    return "boolean, text or map";
  case option_type::text_or_list:
    return "text or list";
  case option_type::text_or_map:
    return "text or map";
  case option_type::text_list_or_map:
    return "text, list or map";
  case option_type::list_or_map:
    return "list or map";
  case option_type::any:
    break;
  }
  return "any";
}

std::string_view state_text(support state) {
  switch (state) {
  case support::built:
    return "works";
  case support::unbuilt:
    return "not yet";
  case support::unbuilt_security:
    return "not yet, refused";
  case support::refused:
    return "refused";
  case support::ignored:
    break;
  }
  return "no effect";
}

std::string code(std::string_view text) {
  return text.empty() ? std::string{} : "`" + std::string(text) + "`";
}

/// "`name` (`alias`, ...)".
std::string names_text(std::string_view names) {
  auto out = code(names.substr(0, names.find(' ')));
  std::string aliases;
  for (auto at = names.find(' '); at != std::string_view::npos;) {
    auto end = names.find(' ', at + 1);
    aliases += (aliases.empty() ? "" : ", ") + code(names.substr(at + 1, end - at - 1));
    at = end;
  }
  return aliases.empty() ? out : out + " (" + aliases + ")";
}

std::string bounds_text(const option_row& row) {
  using limits = std::numeric_limits<int64_t>;
  bool low = row.min != limits::min();
  bool high = row.max != limits::max();
  if (low && high) return std::to_string(row.min) + " to " + std::to_string(row.max);
  if (low) return "at least " + std::to_string(row.min);
  if (high) return "at most " + std::to_string(row.max);
  return {};
}

/// Where to read on: the block of a map, or of each map in it.
std::string nested_text(std::string_view nested) {
  if (nested.empty() || nested == "*") return {};
  bool each = nested[0] == '*';
  std::string block(each ? nested.substr(1) : nested);
  return std::string(each ? " Any names, each as in [" : " See [") + block_paths(block).front() + "](#" + block + ").";
}

constexpr std::string_view own_prefix = "Troupe only: ", restart_remark = " Reload: restart.";

/// What holds for all options of a block. The manual says it once, above the table.
struct shared_remarks {
  bool is_own = false, needs_restart = false;
};

shared_remarks shared_remarks_of(std::string_view block) {
  shared_remarks all{true, true};
  for (const option_row& row : block_options()) {
    if (row.block != block) continue;
    all.is_own &= row.doc.starts_with(own_prefix);
    all.needs_restart &= row.reload == apply::restart;
  }
  return all;
}

/// The bounds, the reload and the state as sentences, where there is something to say.
std::string remarks_text(const option_row& row, shared_remarks shared) {
  std::string out;
  if (const std::string bounds = bounds_text(row); !bounds.empty()) out += " Range: " + bounds + ".";
  if (row.reload == apply::restart && !shared.needs_restart) out += restart_remark;
  if (row.state != support::built) out += " State: " + std::string(state_text(row.state)) + ".";
  return out;
}

std::string row_text(const option_row& row, page_layout layout, shared_remarks shared = {}) {
  std::string doc(row.doc.substr(shared.is_own ? own_prefix.size() : 0));
  for (auto at = doc.find_first_of("|<"); at != std::string::npos;
       at = doc.find_first_of("|<", at + 2))
    doc.insert(at, "\\"); // they would end a cell, or begin a tag
  auto fallback = row.default_text.empty() ? std::string{} : code(row.default_text);
  const std::string reload = row.reload == apply::live ? "live" : "restart";
  const std::string middle =
      layout == page_layout::manual
          ? doc + remarks_text(row, shared)
          : bounds_text(row) + " | " + reload + " | " + std::string(state_text(row.state)) + " | " + doc;
  return "| " + names_text(row.names) + " | " + std::string(type_text(row.type)) + " | " + fallback
         + " | " + middle + (row.state == support::refused ? "" : nested_text(row.nested)) + " |\n";
}

std::string_view table_head(page_layout layout) {
  return layout == page_layout::manual
             ? "| option | type | default | |\n|---|---|---|---|\n"
             : "| option | type | default | bounds | reload | state | |\n|---|---|---|---|---|---|---|\n";
}

/// The block's first path as a heading, then its others. Links use the table's name of the block.
std::string block_head(std::string_view block, shared_remarks shared) {
  const std::vector<std::string> paths = block_paths(block);
  std::string others;
  for (size_t i = 1; i < paths.size(); ++i)
    others += (i == 1 ? "Also in " : ", ") + code(paths[i]);
  if (!others.empty()) others += ".";
  if (shared.is_own) others += " Troupe only.";
  if (shared.needs_restart) others += restart_remark;
  return "\n<a id=\"" + std::string(block) + "\"></a>\n\n## " + paths.front() + "\n\n"
         + (others.empty() ? "" : others.substr(others.starts_with(' ') ? 1 : 0) + "\n\n");
}

} // namespace

std::string reference_page(page_layout layout) {
  std::string out(intro);
  out += "\n## Top level\n\n" + std::string(table_head(layout));
  for (auto& row : top_level_options())
    out += row_text(row, layout);
  std::vector<std::string_view> blocks;
  for (auto& row : block_options())
    if (std::find(blocks.begin(), blocks.end(), row.block) == blocks.end())
      blocks.push_back(row.block);
  for (auto block : blocks) {
    const auto shared = layout == page_layout::manual ? shared_remarks_of(block) : shared_remarks{};
    out += block_head(block, shared) + std::string(table_head(layout));
    for (auto& row : block_options())
      if (row.block == block) out += row_text(row, layout, shared);
  }
  return out;
}

} // namespace troupe::config
