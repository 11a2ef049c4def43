#include "storage/backup/backup_history.hpp"

#include <algorithm>
#include <utility>

#include "protocol/json/record.hpp"
#include "protocol/utf8.hpp"

namespace troupe {
namespace {

struct stored_backup_history {
  std::uint64_t format = 0;
  std::vector<storage::backup_record> records{};
};

} // namespace

template <>
struct json_record<storage::backup_scope> {
  using T = storage::backup_scope;
  static constexpr std::string_view go_name = "Scope";
  static constexpr auto fields = std::to_array<record_field<T>>({field<&T::directory>("directory"),
                                                                 field_if<&T::account>("account"),
                                                                 field_if<&T::stream>("stream")});
};

template <>
struct json_record<storage::backup_record> {
  using T = storage::backup_record;
  static constexpr std::string_view go_name = "Record";
  static constexpr auto fields = std::to_array<record_field<T>>(
      {field<&T::scope>("scope"), field<&T::last_began>("last_began"),
       field_if<&T::last_good>("last_good"), field_if<&T::failed_since>("failed_since"),
       field_if<&T::failure>("failure"), field_if<&T::open_runs>("open_runs")});
};

template <>
struct json_record<stored_backup_history> {
  using T = stored_backup_history;
  static constexpr std::string_view go_name = "History";
  static constexpr auto fields =
      std::to_array<record_field<T>>({field<&T::format>("format"), field<&T::records>("records")});
};

} // namespace troupe

namespace troupe::storage {
namespace {

constexpr std::uint64_t backup_history_format = 1;
/// In the year 2242. A later time would overflow a clock that counts nanoseconds.
constexpr std::uint64_t max_backup_time = std::uint64_t{1} << 33;

/// Returns valid UTF-8, which JSON keeps as it is: a scope must equal itself after a restart.
std::string bounded_text(std::string_view text) {
  std::string out;
  while (!text.empty() && out.size() < backup_history::max_text_bytes) {
    const decoded_rune next = decode_rune(text);
    append_rune(out, next.rune);
    text.remove_prefix(next.bytes);
  }
  return out;
}

backup_scope bounded_scope(const backup_scope& scope) {
  return {bounded_text(scope.directory), bounded_text(scope.account), bounded_text(scope.stream)};
}

/// Returns the length of the date at the start of `text`, or 0. A date begins with a year of this
/// century and a month. Further digits belong to it, which single separators may part.
std::size_t date_length(std::string_view text) {
  constexpr std::string_view digits = "0123456789", separators = "-_./:T ";
  const auto is_at = [text](std::size_t at, std::string_view chars) {
    return at < text.size() && chars.find(text[at]) != chars.npos;
  };
  const std::size_t month = is_at(4, separators) ? 5 : 4;
  if (!text.starts_with("20") || !is_at(2, digits) || !is_at(3, digits) || !is_at(month + 1, digits)
      || text.substr(month, 2) < "01" || text.substr(month, 2) > "12")
    return 0;
  std::size_t end = month + 2;
  while (is_at(end, digits) || (is_at(end, separators) && is_at(end + 1, digits)))
    ++end;
  return end;
}

/// Returns the path with a null byte in place of each date.
std::string without_dates(std::string_view path) {
  std::string out;
  while (!path.empty()) {
    const std::size_t date = date_length(path);
    const std::size_t other = std::max<std::size_t>(path.find_first_not_of("0123456789"), 1);
    if (date > 0) out += '\0';
    else out += path.substr(0, other);
    path.remove_prefix(date > 0 ? date : std::min(other, path.size()));
  }
  return out;
}

backup_scope schedule_of(const backup_scope& scope) {
  return {without_dates(scope.directory), scope.account, scope.stream};
}

} // namespace

bool backup_scope::covers(const backup_scope& other) const {
  return directory == other.directory && (account.empty() || account == other.account)
         && (stream.empty() || stream == other.stream);
}

result<backup_history> backup_history::decode(std::string_view text) {
  const error damaged{errc::malformed, "it is damaged, or of a newer release"};
  const json_extent found = find_whole_json_value(text);
  if (found.what != json_extent::kind::value) return damaged;
  json_decoder decoder{text.substr(found.begin, found.end - found.begin), false};
  stored_backup_history stored;
  troupe::decode(decoder, stored);
  if (!decoder.error().empty() || stored.format != backup_history_format) return damaged;
  backup_history out;
  for (const backup_record& one : stored.records) {
    backup_record& record = out.touch(one.scope, one.last_began);
    record.last_good = std::min(one.last_good, max_backup_time);
    record.failed_since = std::min(one.failed_since, max_backup_time);
    record.failure = bounded_text(one.failure);
    if (one.open_runs > 0) out.interrupt(one.scope, one.last_began);
  }
  return out;
}

std::string backup_history::encode() const {
  return to_json(stored_backup_history{backup_history_format, records_}) + "\n";
}

backup_record& backup_history::touch(const backup_scope& scope, std::uint64_t began) {
  backup_record record{bounded_scope(scope)};
  if (const auto known = std::ranges::find(records_, record.scope, &backup_record::scope);
      known != records_.end()) {
    record = std::move(*known);
    records_.erase(known);
  } else if (records_.size() == max_records) {
    const auto weight = [](const backup_record& one) {
      return std::pair(!one.failure.empty(), one.open_runs > 0);
    };
    records_.erase(std::ranges::min_element(records_, {}, weight));
  }
  record.last_began = std::min(began, max_backup_time);
  return records_.emplace_back(std::move(record));
}

backup_record& backup_history::close_run(const backup_scope& scope, std::uint64_t began) {
  backup_record& record = touch(scope, began);
  if (record.open_runs > 0) --record.open_runs; // its record may have been dropped meanwhile
  return record;
}

void backup_history::begin(const backup_scope& scope, std::uint64_t began) {
  ++touch(scope, began).open_runs;
}

void backup_history::succeed(const backup_scope& scope, std::uint64_t began) {
  backup_record& good = close_run(scope, began);
  good.last_good = good.last_began;
  const backup_scope schedule = schedule_of(good.scope);
  for (backup_record& one : records_) {
    if (!schedule.covers(schedule_of(one.scope))) continue;
    one.failure.clear();
    one.failed_since = 0;
    if (one.scope.directory != good.scope.directory) one.last_good = 0; // so it goes below
  }
  std::erase_if(records_, [](const backup_record& one) {
    return one.last_good == 0 && one.failure.empty() && one.open_runs == 0;
  });
}

void backup_history::fail(const backup_scope& scope, std::uint64_t began, std::string_view reason) {
  backup_record& record = close_run(scope, began);
  if (record.failure.empty()) record.failed_since = record.last_began;
  record.failure = bounded_text(reason);
}

void backup_history::interrupt(const backup_scope& scope, std::uint64_t began) {
  fail(scope, began, "the run was interrupted: the command was killed, or the server stopped");
}

std::size_t backup_history::forget(const backup_scope& scope) {
  return std::erase_if(records_, [wanted = bounded_scope(scope)](const backup_record& one) {
    return wanted.covers(one.scope);
  });
}

} // namespace troupe::storage
