#include "config/manual_page.hpp"

#include "config/cli.hpp"
#include "config/flag_help.hpp"
#include "config/reference_page.hpp"
#include "config/subcommands.hpp"
#include "config/version.hpp"
#include "protocol/text.hpp"

#include <array>
#include <ranges>

namespace troupe::config {

namespace {

/// Text that troff takes as it is.
std::string plain_roff(std::string_view text) {
  std::string out;
  for (const char c : text) {
    if (c == '\\') out += "\\e";
    else if (c == '-') out += "\\-";
    else out += c;
  }
  return !out.empty() && (out[0] == '.' || out[0] == '\'') ? "\\&" + out : out;
}

std::string bold_roff(std::string_view text) { return "\\fB" + plain_roff(text) + "\\fR"; }

std::string title_roff(std::string_view name, int section, std::string_view what) {
  return ".TH " + std::string(name) + " " + std::to_string(section) + " \"\" \"Troupe "
         + std::string(own_version) + "\"\n.SH NAME\n" + plain_roff(lower_case(name)) + " \\- "
         + plain_roff(what) + "\n";
}

std::string flag_entry(const flag_help& flag) {
  std::string out = ".TP\n";
  for (auto& spelling : flag.spellings)
    out += (&spelling == &flag.spellings.front() ? "" : ", ") + bold_roff(spelling);
  if (!flag.value.empty()) out += " \\fI" + plain_roff(flag.value) + "\\fR";
  return out + "\n" + plain_roff(flag.doc) + "\n";
}

std::string command_synopsis() {
  std::string out = ".SH SYNOPSIS\n.B troupe\n.RI [ options ]\n";
  for (const subcommand& command : subcommands())
    out +=
        ".br\n" + bold_roff("troupe " + command.name) + " " + plain_roff(command.arguments) + "\n";
  return out + ".br\n.B troupe help\n.RI [ command ]\n";
}

std::string command_section(const subcommand& command) {
  std::string out = ".SS troupe " + command.name + " " + plain_roff(command.arguments) + "\n"
                    + plain_roff(command.summary + ".\n");
  for (const auto paragraph : std::views::split(command.description, '\n'))
    if (!paragraph.empty()) out += ".PP\n" + plain_roff(std::string_view(paragraph)) + "\n";
  for (const std::string& example : command.examples)
    out += ".IP\n" + bold_roff("troupe " + command.name + " " + example) + "\n";
  for (auto& flag : command.flags)
    out += flag_entry(flag);
  return out;
}

constexpr std::string_view command_intro = R"(.SH DESCRIPTION
.B troupe
is a messaging server that speaks NATS. It takes the flags and configuration files of nats\-server.
Flags win over the file, the file over defaults. A flag takes one dash or two, and its value after a blank or "=".
)";

constexpr std::string_view command_rest = R"(.SH SIGNALS
.TP
.BR INT ", " TERM
End, after clients were sent what they are owed.
.TP
.B HUP
Read the configuration again: all of it takes effect, or the log says why nothing did.
.TP
.B USR1
Open the log file again, after rotation.
.TP
.B USR2
Lame duck mode: take no new clients, ask the others to move, end when the last has gone.
.SH EXIT STATUS
0 after an end that was asked for, 1 after an error, 3 when
.B \-\-test_reload
finds that a restart is needed.
.SH FILES
.TP
.I /etc/troupe/troupe.conf
What the systemd service
.B troupe
reads.
.SH EXAMPLES
.TP
.B troupe \-m 8222
Clients on port 4222, monitoring on 8222.
.TP
.B troupe \-t \-c my.conf
Is this configuration file right?
.TP
.B troupe reload
Have the running server read its file again, and see whether it did.
.SH SEE ALSO
.BR troupe.conf (5),
.BR troupe\-cluster (1),
.BR troupe\-faults (1),
.BR troupe\-rolling\-upgrade (1)
)";

/// How long the link "[name](target)" is that `text` begins with; 0: it begins with none.
size_t link_length(std::string_view text) {
  const size_t name_end = text.starts_with('[') ? text.find(']') : text.npos;
  if (name_end == text.npos || !text.substr(name_end).starts_with("](")) return 0;
  const size_t end = text.find(')', name_end);
  return end == text.npos ? 0 : end + 1;
}

/// Words of the reference page: `code` in bold, links as their text, escapes as what they mean.
std::string inline_roff(std::string_view text) {
  std::string out, run;
  bool code = false;
  const auto flush = [&] {
    out += code ? bold_roff(run) : plain_roff(run);
    run.clear();
  };
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '`') {
      if (!run.empty()) flush();
      code = !code;
    } else if (!code && text[i] == '\\' && i + 1 < text.size()) {
      run += text[++i];
    } else if (!code && text.substr(i).starts_with("**")) {
      ++i;
    } else if (const size_t link = code ? 0 : link_length(text.substr(i))) {
      run += text.substr(i + 1, text.find(']', i) - i - 1);
      i += link - 1;
    } else {
      run += text[i];
    }
  }
  if (!run.empty()) flush();
  return out;
}

/// The cells of "| a | b |".
std::array<std::string, 7> table_cells(std::string_view line) {
  std::array<std::string, 7> out;
  size_t cell = 0;
  for (size_t i = 1; i < line.size() && cell < out.size(); ++i) {
    if (line[i] == '|' && line[i - 1] != '\\') ++cell;
    else out[cell] += line[i];
  }
  for (auto& text : out)
    text = trim_blanks(text);
  return out;
}

/// An option: its names, then what it means, then type, default, bounds, reload and state.
std::string option_entry(std::string_view line) {
  const auto [names, type, fallback, bounds, reload, state, doc] = table_cells(line);
  std::string facts = type;
  if (!fallback.empty()) facts += ", default " + fallback;
  if (!bounds.empty()) facts += ", " + bounds;
  facts += "; reload: " + reload;
  if (state != "works") facts += "; " + state;
  return ".TP\n" + inline_roff(names) + "\n" + inline_roff(doc) + "\n.br\n" + inline_roff(facts)
         + "\n";
}

} // namespace

std::string command_manual() {
  auto out = title_roff("TROUPE", 1, "messaging server that speaks NATS") + command_synopsis()
             + std::string(command_intro) + ".SH COMMANDS\n";
  for (const subcommand& command : subcommands())
    out += command_section(command);
  out += ".SH OPTIONS\n";
  std::string_view group;
  const auto flags = list_flags(help_text());
  for (auto& flag : flags) {
    if (flag.group != group) out += ".SS " + plain_roff(flag.group) + "\n";
    group = flag.group;
    out += flag_entry(flag);
  }
  return out + std::string(command_rest);
}

std::string configuration_manual() {
  auto out =
      title_roff("TROUPE.CONF", 5, "options of the configuration file") + ".SH DESCRIPTION\n";
  const auto page = reference_page();
  const size_t about_itself = page.find("\n\n") + 2; // its first paragraph
  bool in_text = false, gap = false; // a blank line between two pieces of text parts paragraphs
  for (auto rest = std::string_view(page).substr(page.find("\n\n", about_itself) + 2);
       !rest.empty();) {
    const size_t end = std::min(rest.find('\n'), rest.size());
    const auto line = rest.substr(0, end);
    rest.remove_prefix(std::min(end + 1, rest.size()));
    if (line.starts_with("<a id=")) continue;
    const bool is_text = !line.empty() && line[0] != '|' && line[0] != '#';
    if (line.starts_with("## ")) out += ".SH " + plain_roff(line.substr(3)) + "\n";
    else if (line.starts_with("| `")) out += option_entry(line);
    else if (line.starts_with("- ")) out += ".IP \\(bu 2\n" + inline_roff(line.substr(2)) + "\n";
    else if (is_text)
      out += (in_text && gap ? ".PP\n" : "") + inline_roff(trim_blanks(line)) + "\n";
    gap = line.empty();
    if (!gap) in_text = is_text;
  }
  return out + ".SH SEE ALSO\n.BR troupe (1)\n";
}

} // namespace troupe::config
