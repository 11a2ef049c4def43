#include "actors/raft/floor_core.hpp"
#include "test/catch.hpp"

namespace troupe::raft {
namespace {

constexpr domain_id floor_domain{7};

/// Plays a script on node 1, whose store is at level 2. A node's digit is followed by its beat:
/// `w` waits, `o` is of an older release, `r` has risen, `l` leaves, `x` is of another domain.
/// A dot is a tick in which no node beats, `F` is the operator's command, and `*N` repeats all
/// since the last blank N times.
std::string verdict_after(const membership& members, std::string_view script) {
  node_facts stored;
  stored.domain = floor_domain;
  stored.domain_level = 2;
  floor_core core(node_id{1}, stored, members);
  const auto play = [&](std::string_view steps) {
    beat from;
    for (const char step : steps) {
      if (step == '.') core.on_tick();
      else if (step == 'F') core.force();
      else if (step <= '9') from.sender = node_id{static_cast<std::uint64_t>(step - '0')};
      if (step < 'a') continue;
      from.facts.name = "n" + std::to_string(value(from.sender));
      from.facts.domain = step == 'x' ? domain_id{8} : floor_domain;
      from.facts.domain_level = step == 'r' || step == 'x' ? floor_level : 2;
      from.awaits_floor = step == 'w';
      from.is_leaving = step == 'l';
      core.on_beat(from);
    }
  };
  while (!script.empty()) {
    const std::string_view word = script.substr(0, script.find(' '));
    script.remove_prefix(std::min(script.size(), word.size() + 1));
    const std::size_t star = word.find('*');
    const int times = star == word.npos ? 1 : std::stoi(std::string(word.substr(star + 1)));
    for (int done = 0; done < times; ++done)
      play(word.substr(0, star));
  }
  const floor_verdict verdict = core.verdict();
  return verdict.may_rise ? "rises" : verdict.refusal + verdict.awaited;
}

membership floor_members(std::uint64_t voters, std::uint64_t learners = 0) {
  membership out;
  for (std::uint64_t id = 1; id <= voters + learners; ++id)
    (id <= voters ? out.voters : out.learners).push_back(node_id{id});
  return out;
}

} // namespace

TEST_CASE("floor: the start rule", "[raft]") {
  struct row {
    membership members;
    std::string_view script, verdict;
  };
  const membership three = floor_members(3), five = floor_members(5);
  constexpr std::string_view rises = "rises", alone = "a majority of the servers",
                             settles = "the last servers", refuses = R"(runs on "n3". Put it back)";
  const std::vector<row> rows{
      {three, ".*1000", alone},
      {three, "2w3w", rises},
      {three, "2r", rises},
      {three, "3o2r", rises},
      {three, "2x3x.*100", alone},
      {three, "1r", alone}, // a copy of this node
      // A majority waits for the rest, and begins anew after any interruption.
      {three, "2w.*19", settles},
      {three, "2w.*20", rises},
      {three, "2w.*5 .*13 2w.*19", settles},
      {three, "2w.*19 3o3l 2w.*19", settles},
      {three, "4w5w.*100", alone}, // they are no voters
      {five, "2w.*100", alone},
      {five, "2w3w.*20", rises},
      {floor_members(4), "2w.*100", alone},
      {floor_members(1), "", rises},
      {floor_members(1, 1), ".*19", settles},
      {floor_members(1, 2), "2w3o.*100", refuses},
      // An older release holds the store until it stops, falls silent or is replaced.
      {three, "3o", refuses},
      {three, "2w3o.*1000", refuses},
      {three, "3o 2w.*12", refuses},
      {three, "3o 2w.*13", settles},
      {three, "3o 2w.*32", rises},
      {three, "2w3o3l", settles},
      {three, "2w3o3w", rises},
      // The file of the members is lost.
      {{}, "2w3w.*100", alone},
      {{}, "2r", rises},
      {{}, "F", rises},
      // The operator ends the wait for a majority, but not that for an older release.
      {three, "F", rises},
      {three, "3oF", refuses},
      {three, "3oF3l", alone},
      {three, "F3o3l", alone},
  };
  for (const row& one : rows) {
    const std::string found = verdict_after(one.members, one.script);
    INFO(one.script << " gives: " << found);
    CHECK((one.verdict == rises ? found == rises : found != rises && found.contains(one.verdict)));
  }
}

TEST_CASE("floor: the refusal names the level and the way through 0.3.0", "[raft]") {
  const std::string text = verdict_after(floor_members(3), "2o3o");
  for (const char* part : {"has protocol level 2", "go through release 0.3.0", R"("n2", "n3")"})
    CHECK(text.contains(part));
}

} // namespace troupe::raft
