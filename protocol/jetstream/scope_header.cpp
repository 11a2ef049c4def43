#include "protocol/jetstream/scope_header.hpp"

#include <sodium.h>

#include <algorithm>
#include <array>
#include <utility>

#include "protocol/headers.hpp"
#include "protocol/jetstream/api_request.hpp"
#include "protocol/line_word.hpp"
#include "protocol/subject/subject.hpp"
#include "protocol/text.hpp"
#include "protocol/text_list.hpp"

namespace troupe {
namespace {

constexpr std::size_t owner_digits = 32;
constexpr std::string_view no_scope_owner = "-";
constexpr char scoped_ack_mark = '?';
// No name has a dot and no filter a blank, so neither can pass for a term.
constexpr std::string_view term_start = " .", users_term = " .users=", implied_term = " .implied",
                           lost_term = " .lost", kept_term = " .kept=", reads_term = " .reads=";

bool lists_hash(std::string_view list, std::string_view wanted) {
  if (wanted.size() != owner_digits) return false;
  while (list.size() >= owner_digits) {
    const std::string_view one = take_field(list, ',');
    if (one == wanted || one.size() != owner_digits) return one == wanted;
  }
  return false;
}

/// `rest` begins with `reads_term`.
std::string_view take_read_filter(std::string_view& rest) {
  rest.remove_prefix(reads_term.size());
  const std::string_view filter = rest.substr(0, rest.find(' '));
  rest.remove_prefix(filter.size());
  return filter;
}

std::string_view if_one_hash(std::string_view text) {
  const bool is_one = text.size() == owner_digits
                      && text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
  return is_one ? text : std::string_view();
}

} // namespace

std::string scope_owner(std::string_view account, std::string_view identity,
                        std::string_view read_text) {
  std::string text;
  for (const std::string_view part : {account, identity, read_text})
    text.append(std::to_string(part.size())).append(":").append(part);
  std::array<unsigned char, crypto_hash_sha256_BYTES> hash{};
  crypto_hash_sha256(hash.data(), reinterpret_cast<const unsigned char*>(text.data()), text.size());
  std::array<char, owner_digits + 1> digits{};
  return sodium_bin2hex(digits.data(), digits.size(), hash.data(), owner_digits / 2);
}

// No role has an own consumer without a `read` filter.
std::string scope_user(std::string_view account, std::string_view identity) {
  return scope_owner(account, identity, {});
}

std::string scope_terms::text() const {
  std::string out, filters;
  for (std::size_t i = 0; i < users.size(); ++i)
    out.append(i == 0 ? users_term : ",").append(users[i]);
  if (implies_filters) out += implied_term;
  if (selects_lost) out += lost_term;
  for (std::size_t i = 0; i < kept_subjects.size(); ++i)
    out.append(i == 0 ? kept_term : ",").append(std::to_string(kept_subjects[i]));
  // The filters come last, each as a term of its own.
  for (const std::string& filter : reads)
    if (is_line_word(filter)) filters.append(reads_term).append(filter);
  return filters.size() <= max_scope_read_bytes ? out + filters : out;
}

std::string shortened_scope(std::string_view value) {
  return std::string(value.substr(0, value.find(reads_term)));
}

std::string scope_value(std::string_view owner, std::span<const std::string> names) {
  std::string out(owner.empty() ? no_scope_owner : owner);
  for (const std::string& name : names)
    if (is_line_word(name)) out.append(" ").append(name);
  return out;
}

std::string add_scope(std::string_view subject, std::string_view payload,
                      std::int32_t& header_bytes, std::string_view value) {
  const std::string_view own =
      payload.substr(0, static_cast<std::size_t>(std::max(header_bytes, 0)));
  // A new block: a later server could drop a malformed one, and the scope with it.
  constexpr std::size_t fixed_bytes = 64;
  std::string out;
  out.reserve(fixed_bytes + value.size() + payload.size());
  out += header_line;
  append_header_line(out, scope_header, value);
  const bool is_ack = subject.starts_with("$JS.ACK.");
  if (!is_ack) append_header_line(out, required_api_level_header, scope_api_level);
  header_cursor lines(own);
  while (const auto line = lines.next())
    if (line->key != scope_header) append_header_line(out, line->key, line->value);
  out += crlf;
  header_bytes = static_cast<std::int32_t>(out.size());
  if (is_ack) out += scoped_ack_mark;
  out += payload.substr(own.size());
  return out;
}

api_error forbidden_error(std::string why) {
  return {403, static_cast<std::uint16_t>(api_errc::bad_request), std::move(why)};
}

std::optional<request_scope> request_scope::of(std::string_view headers) {
  const auto text = find_header(headers, scope_header);
  if (!text) return std::nullopt;
  request_scope scope;
  scope.names_ = text->substr(0, text->find(term_start));
  scope.terms_ = text->substr(scope.names_.size());
  scope.reads_ = scope.terms_.substr(std::min(scope.terms_.find(reads_term), scope.terms_.size()));
  scope.terms_.remove_suffix(scope.reads_.size());
  if (scope.reads_.size() > max_scope_read_bytes) scope.reads_ = {};
  scope.owners_ = take_field(scope.names_, ' ');
  if (scope.owners_.size() > most_scope_owners * (owner_digits + 1)) scope.owners_ = {};
  return scope;
}

std::string_view request_scope::owner() const { return if_one_hash(owners_); }

bool request_scope::has_owner(std::string_view wanted) const { return lists_hash(owners_, wanted); }

std::optional<std::string_view> request_scope::term(std::string_view key) const {
  const std::size_t at = terms_.find(key);
  if (at == std::string_view::npos) return std::nullopt;
  std::string_view rest = terms_.substr(at + key.size());
  return take_field(rest, ' ');
}

std::string_view request_scope::user() const {
  return if_one_hash(term(users_term).value_or("").substr(0, owner_digits));
}

bool request_scope::has_user(std::string_view wanted) const {
  constexpr std::size_t max_bytes = most_scope_owners * (owner_digits + 1);
  return lists_hash(term(users_term).value_or("").substr(0, max_bytes), wanted);
}

bool request_scope::reads(std::string_view filter) const {
  for (std::string_view rest = reads_; rest.starts_with(reads_term);)
    if (is_subset_match(filter, take_read_filter(rest))) return true;
  return false;
}

std::vector<std::string> request_scope::read_filters() const {
  std::vector<std::string> filters;
  for (std::string_view rest = reads_; rest.starts_with(reads_term);)
    filters.emplace_back(take_read_filter(rest));
  return filters;
}

bool request_scope::implies_filters() const { return term(implied_term).has_value(); }

bool request_scope::selects_lost() const { return term(lost_term).has_value(); }

std::string_view request_scope::kept_subjects() const { return term(kept_term).value_or(""); }

std::vector<bool> request_scope::named(std::span<const std::string> sorted) const {
  std::vector<std::size_t> ends(sorted.size() + 1); // of the longest match that begins there
  for (std::string_view rest = names_; !rest.empty();) {
    std::string_view name = take_field(rest, ' ');
    const bool is_prefix = name.ends_with('*');
    if (is_prefix) name.remove_suffix(1);
    const auto first = std::lower_bound(sorted.begin(), sorted.end(), name);
    const auto last = std::partition_point(first, sorted.end(), [&](const std::string& one) {
      return is_prefix ? one.starts_with(name) : one == name;
    });
    std::size_t& end = ends[static_cast<std::size_t>(first - sorted.begin())];
    end = std::max(end, static_cast<std::size_t>(last - sorted.begin()));
  }
  std::vector<bool> flags(sorted.size());
  for (std::size_t i = 0, end = 0; i < sorted.size(); ++i) {
    end = std::max(end, ends[i]);
    flags[i] = i < end;
  }
  return flags;
}

void keep_visible_streams(std::vector<std::string>& names, std::string_view headers) {
  const auto scope = request_scope::of(headers);
  if (!scope) return;
  std::vector<std::string> all = std::exchange(names, {});
  std::ranges::sort(all);
  const std::vector<bool> named = scope->named(all);
  for (std::size_t i = 0; i < all.size(); ++i)
    if (named[i]) names.push_back(std::move(all[i]));
}

std::string_view scoped_ack_body(std::string_view body) {
  return body.substr(body.starts_with(scoped_ack_mark) ? 1 : 0);
}

} // namespace troupe
