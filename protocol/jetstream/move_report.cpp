#include "protocol/jetstream/move_report.hpp"

#include "protocol/jetstream/asset_options.hpp"
#include "protocol/json/value.hpp"
#include "protocol/json/writer.hpp"

namespace troupe {
namespace {

constexpr std::size_t most_covered_names = 256, most_covered_bytes = 32 << 10;

void write_name_cover(json_writer& w, std::string_view key, const name_cover& cover) {
  w.key(key);
  w.begin_array();
  for (const std::string& name : cover.names())
    w.value(name);
  w.end_array();
}

name_cover read_name_cover(json_value list) {
  name_cover cover;
  for (const json_value name : list.items())
    cover.add(name.text());
  return cover;
}

} // namespace

void name_cover::add(std::string_view name) {
  if (name.empty() || names_.contains(name) || has_all()) return;
  names_.emplace(name);
  bytes_ += name.size();
  if (names_.size() > most_covered_names || bytes_ > most_covered_bytes) names_ = {">"};
}

void move_report::add(const consumer_config& consumer) {
  letter_subjects.add(options_of(consumer).dead_letter);
  if (consumer.ack != ack_policy::flow_control) return;
  for (const char* key : {"_nats.src.acc", "_nats.mirror.acc"})
    if (const auto account = consumer.metadata.find(key); account != consumer.metadata.end())
      return copying_accounts.add(account->second);
  copying_accounts.add(">");
}

std::string with_move_report(std::string response, const move_report& report) {
  std::string json;
  json_writer w{json};
  w.begin_object();
  write_name_cover(w, "letter_subjects", report.letter_subjects);
  write_name_cover(w, "copying_accounts", report.copying_accounts);
  w.member("letter_mark", report.letter_mark);
  w.member("redrive_mark", report.redrive_mark);
  w.member("last_redriven", report.last_redriven);
  w.end_object();
  response.insert(response.size() - 1, R"(,"troupe_moves":)" + json);
  return response;
}

std::optional<move_report> read_move_report(const json_value& response) {
  const json_value found = response["troupe_moves"];
  if (!found.exists()) return std::nullopt;
  return move_report{read_name_cover(found["letter_subjects"]),
                     read_name_cover(found["copying_accounts"]),
                     std::string(found["letter_mark"].text()),
                     std::string(found["redrive_mark"].text()), found["last_redriven"].number()};
}

} // namespace troupe
