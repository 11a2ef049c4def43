#include "config/command_help.hpp"

#include <algorithm>
#include <ranges>
#include <vector>

#include "protocol/text.hpp"

namespace troupe::config {
namespace {

std::vector<std::string_view> help_pieces(std::string_view text, char separator) {
  std::vector<std::string_view> out;
  for (const auto piece : std::views::split(text, separator))
    if (!piece.empty()) out.emplace_back(piece.begin(), piece.end());
  return out;
}

/// Returns `head` and `text` in lines of at most 80 columns. The text starts at `column` in each.
std::string wrap_help(std::string head, size_t column, std::string_view text) {
  constexpr size_t max_columns = 80;
  std::string out, line = std::move(head);
  line.resize(std::max(column, line.empty() ? 0 : line.size() + 1), ' ');
  bool has_word = false;
  for (const std::string_view word : help_pieces(text, ' ')) {
    if (has_word && line.size() + 1 + word.size() > max_columns) {
      out.append(line) += '\n';
      line.assign(column, ' ');
    } else if (has_word) {
      line += ' ';
    }
    line += word;
    has_word = true;
  }
  return out + line + '\n';
}

/// Counts the insertions, deletions, replacements and swaps of neighbours that turn `a` into `b`.
size_t typo_distance(std::string_view a, std::string_view b) {
  std::vector cost(a.size() + 1, std::vector<size_t>(b.size() + 1));
  for (size_t i = 0; i <= a.size(); ++i)
    for (size_t j = 0; j <= b.size(); ++j) {
      size_t& best = cost[i][j] = i + j;
      if (i == 0 || j == 0) continue;
      best = std::min({cost[i - 1][j] + 1, cost[i][j - 1] + 1,
                       cost[i - 1][j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1)});
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
        best = std::min(best, cost[i - 2][j - 2] + 1);
    }
  return cost.back().back();
}

/// Suggests the nearest name that begins with `typed`, or is within one typo for three letters.
std::string suggest_among(const std::vector<std::string_view>& names, std::string_view typed,
                          std::string_view prefix) {
  constexpr size_t letters_per_typo = 3, max_letters = 32;
  if (typed.size() < letters_per_typo || typed.size() > max_letters) return {};
  const std::string word = lower_case(typed);
  std::string_view nearest;
  size_t least = word.size() / letters_per_typo + 1;
  for (const std::string_view name : names)
    if (const size_t typos = name.starts_with(word) ? 0 : typo_distance(word, name);
        typos < least) {
      least = typos;
      nearest = name;
    }
  return nearest.empty() ? ""
                         : std::string(". Did you mean `").append(prefix).append(nearest) + "`?";
}

} // namespace

std::string command_help(const subcommand& command) {
  constexpr size_t doc_column = 28;
  std::string out = "Usage: troupe " + command.name + " " + command.arguments + " [options]\n\n"
                    + wrap_help({}, 0, command.summary + ".") + "\nExamples:\n";
  for (const std::string& example : command.examples)
    out.append("    troupe ").append(command.name).append(" ").append(example) += '\n';
  out += "\nOptions:\n";
  for (const flag_help& flag : command.flags)
    out += wrap_help("    " + flag.spellings.front() + " " + flag.value, doc_column, flag.doc);
  for (const std::string_view paragraph : help_pieces(command.description, '\n'))
    out.append("\n").append(wrap_help({}, 0, paragraph));
  return out;
}

std::string command_list() {
  constexpr size_t summary_column = 13;
  std::string out;
  for (const subcommand& command : subcommands())
    out += wrap_help("    " + command.name, summary_column, command.summary);
  return out;
}

std::string suggest_command(std::string_view word) {
  std::vector<std::string_view> names{"help", "version"};
  for (const subcommand& command : subcommands()) {
    names.emplace_back(command.name);
    // The words of `fail` are nouns, and nobody who types `troupe stream` wants one to fail.
    if (command.name != "fail" && std::ranges::contains(help_pieces(command.verbs, ' '), word))
      return suggest_among({word}, word, "troupe " + command.name + " ");
  }
  return suggest_among(names, word, "troupe ");
}

std::string suggest_verb(const subcommand& command, std::string_view word) {
  return suggest_among(help_pieces(command.verbs, ' '), word, {});
}

std::string suggest_flag(const subcommand& command, std::string_view spelling) {
  std::vector<std::string_view> names{"help"};
  for (const flag_help& flag : command.flags)
    names.push_back(trim(flag.spellings.front(), "-"));
  return suggest_among(names, trim(spelling, "-"), "--");
}

} // namespace troupe::config
