#include <ranges>

#include "config/cli.hpp"
#include "config/command_help.hpp"
#include "config/manual_page.hpp"
#include "config/subcommands.hpp"
#include "test/catch.hpp"

using namespace troupe::config;

namespace {

std::vector<std::string> pieces_of(std::string_view text, char separator = ' ') {
  std::vector<std::string> out;
  for (const auto piece : std::views::split(text, separator))
    out.emplace_back(std::string_view(piece));
  return out;
}

troupe::result<operator_command> typed_command(std::string_view line) {
  return parse_operator_command(pieces_of(line));
}

/// Returns why the command refuses the line, or nothing.
std::string wrong_use_of(std::string_view line) {
  const auto parsed = typed_command(line);
  return parsed ? "" : parsed.error().context;
}

} // namespace

TEST_CASE("commands: each has examples that parse, and help that fits a terminal", "[config]") {
  const std::string manual = command_manual();
  const std::string synopsis = manual.substr(0, manual.find(".SH DESCRIPTION"));
  const std::string_view commands = help_text().substr(0, help_text().find("Server Options:"));
  for (const subcommand& command : subcommands()) {
    INFO(command.name);
    CHECK(commands.contains("\n    " + command.name + " "));
    CHECK(synopsis.contains("troupe " + command.name));
    const std::string help = command_help(command);
    CHECK_FALSE(command.examples.empty());
    for (const std::string& example : command.examples) {
      const std::string line = command.name + " " + example;
      CHECK(help.contains(line));
      CHECK(wrong_use_of(line).empty());
    }
    for (const std::string& line : pieces_of(help, '\n'))
      CHECK(line.size() <= 80);
  }
}

TEST_CASE("commands: a typo gets a suggestion, and a strange word none", "[config]") {
  const auto answer = [](std::string_view line) {
    const cli_result out = parse_command_line(pieces_of(line), {});
    CHECK(out.exit_code == 1);
    return out.diagnostics;
  };
  CHECK(answer("bakcup d").ends_with("\"bakcup\". Did you mean `troupe backup`?\n"));
  CHECK(answer("--json stauts").ends_with("`troupe status`?\n"));
  CHECK(answer("help migr").ends_with("`troupe migrate`?\n"));
  CHECK(answer("upgrade").ends_with("`troupe cluster upgrade`?\n"));
  CHECK(answer("consumer").ends_with("\"consumer\"\n"));
  CHECK(wrong_use_of("cluster rescu S") == "unknown command \"rescu\". Did you mean `rescue`?");
  CHECK(wrong_use_of("migrate --dryrun") == "unknown flag \"--dryrun\". Did you mean `--dry-run`?");
  CHECK(wrong_use_of("reload --dryrun") == "unknown flag \"--dryrun\"");
}

TEST_CASE("commands: a time is seconds or a duration", "[config]") {
  CHECK(typed_command("reload --timeout 1.5")->timeout.count() == 1500);
  CHECK(typed_command("reload --timeout 1m30s")->timeout.count() == 90'000);
  CHECK(typed_command("top --interval=10ms")->interval.count() == 10);
  CHECK(typed_command("status --may-stop --wait 2")->wait.count() == 2000);
  for (const std::string wrong : {"0", "9ms", "-1s", "278h", "5x", "nan", "1e999", ""})
    CHECK(wrong_use_of("reload --timeout=" + wrong).contains("takes seconds"));
  for (const std::string wrong : {"5s", "0", "1.5", "inf", ""})
    CHECK(wrong_use_of("top --count=" + wrong).contains("whole number"));
}

TEST_CASE("commands: cluster has bootstrap and status", "[config]") {
  CHECK(typed_command("cluster bootstrap 7")->verb == "bootstrap");
  CHECK(wrong_use_of("cluster found").contains("unknown command"));
  const auto status = typed_command("cluster --json status 8222");
  REQUIRE(status);
  CHECK(status->name == "status");
  CHECK(status->target == "8222");
  CHECK((status->json && status->cluster));
  CHECK_FALSE(typed_command("cluster status --may-stop"));
  CHECK(typed_command("cluster rescue status")->stream == "status");
}
