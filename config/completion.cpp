#include "config/completion.hpp"

#include "config/cli.hpp"
#include "config/flag_help.hpp"
#include "config/subcommands.hpp"
#include "protocol/text_list.hpp"

#include <map>

namespace troupe::config {

namespace {

enum class completes : uint8_t { nothing, files, folders, words };

struct flag_values_help {
  completes kind = completes::nothing;
  std::string_view words = {};
};

/// What may stand behind a flag that takes a value.
flag_values_help values_of(const flag_help& flag) {
  if (flag.value == "<file>") return {completes::files};
  if (flag.value == "<dir>") return {completes::folders};
  if (flag.value.starts_with("<signal>"))
    return {completes::words, "ldm stop quit term reopen reload"};
  if (flag.value == "<order>") return {completes::words, top_orders};
  if (flag.value == "<effects>") return {completes::words, stop_effect_words};
  if (flag.value == "<format>") return {completes::words, "text json"};
  return {};
}

std::string bash_values(const flag_values_help& values) {
  switch (values.kind) {
  case completes::files:
    return "compopt -o filenames; mapfile -t COMPREPLY < <(compgen -f -- \"$cur\")";
  case completes::folders:
    return "compopt -o filenames; mapfile -t COMPREPLY < <(compgen -d -- \"$cur\")";
  case completes::words:
    return "mapfile -t COMPREPLY < <(compgen -W \"" + std::string(values.words) + "\" -- \"$cur\")";
  case completes::nothing:
    break;
  }
  return "COMPREPLY=()";
}

/// Text between single quotes, in the brackets of an option's description.
std::string zsh_text(std::string_view text) {
  std::string out;
  for (const char c : text) {
    if (c == '\'') out += "'\\''";
    else if (c == '[' || c == ']' || c == '\\') out += std::string("\\") + c;
    else out += c;
  }
  return out;
}

std::string zsh_values(const flag_help& flag) {
  const auto values = values_of(flag);
  auto name = flag.value;
  std::erase_if(name,
                [](char c) { return c == '<' || c == '>' || c == '[' || c == ']' || c == ':'; });
  switch (values.kind) {
  case completes::files:
    return ":" + name + ":_files";
  case completes::folders:
    return ":" + name + ":_files -/";
  case completes::words:
    return ":" + name + ":(" + std::string(values.words) + ")";
  case completes::nothing:
    break;
  }
  return flag.value.empty() ? "" : ":" + name + ": ";
}

/// A `case` that completes the values of these flags, and else the flags and `words`.
std::string bash_flags(const std::vector<flag_help>& flags, std::string words) {
  std::string out = "    case $flag in\n";
  std::map<std::string, std::vector<std::string>> by_values;
  for (auto& flag : flags) {
    words += " " + joined(flag.spellings, " ");
    if (flag.value.empty()) continue;
    auto& same = by_values[bash_values(values_of(flag))];
    same.insert(same.end(), flag.spellings.begin(), flag.spellings.end());
  }
  for (auto& [values, names] : by_values)
    out += "      " + joined(names, " | ") + ") " + values + " ;;\n";
  return out + "      *) " + bash_values({completes::words, words}) + " ;;\n    esac ;;\n";
}

std::string zsh_flags(const std::vector<flag_help>& flags) {
  std::string out = "_arguments";
  for (auto& flag : flags) {
    const auto text = "[" + zsh_text(flag.doc) + "]" + zsh_values(flag) + "'";
    if (flag.spellings.size() == 1) out += " \\\n  '" + flag.spellings[0] + text;
    else
      out += " \\\n  '(" + joined(flag.spellings, " ") + ")'{" + joined(flag.spellings, ",") + "}'"
             + text;
  }
  return out;
}

std::string subcommand_names() {
  std::vector<std::string> names;
  for (auto& command : subcommands())
    names.push_back(command.name);
  return joined(names, " ");
}

} // namespace

std::string bash_completion() {
  std::string cases;
  for (auto& command : subcommands())
    cases += "  " + command.name + ")\n    compopt -o default 2>/dev/null\n"
             + bash_flags(command.flags, command.verbs + " --help");
  cases += "  help) " + bash_values({completes::words, subcommand_names()}) + " ;;\n";
  return R"(# shellcheck shell=bash
# Completion of troupe's command line.
_troupe() {
  local cur=${COMP_WORDS[COMP_CWORD]} flag=${COMP_WORDS[COMP_CWORD - 1]} command='' commands=''
  # "--flag=value" comes as three words.
  if [[ $cur == = ]]; then
    cur=
  elif [[ $flag == = ]]; then
    flag=${COMP_WORDS[COMP_CWORD - 2]}
  fi
  if ((COMP_CWORD > 1)); then command=${COMP_WORDS[1]}; else commands=')"
         + subcommand_names() + " help version'; fi\n  case $command in\n" + cases + "  *)\n"
         + bash_flags(list_flags(help_text()), "$commands") + R"(  esac
}
complete -F _troupe troupe nats-server
)";
}

std::string zsh_completion() {
  std::string out = "#compdef troupe nats-server\n\n((CURRENT > 2)) && case $words[2] in\n";
  for (auto& command : subcommands())
    out += command.name + ") " + zsh_flags(command.flags) + " \\\n  '1: :'"
           + (command.verbs.empty() ? "" : " '2:command:(" + command.verbs + ")'")
           + " '*:argument:_files'; return ;;\n";
  out += "help) _arguments '1: :' '2:command:(" + subcommand_names() + ")'; return ;;\n";
  return out + "esac\n\n" + zsh_flags(list_flags(help_text())) + " \\\n  '1::command:("
         + subcommand_names() + " help version)'\n";
}

} // namespace troupe::config
