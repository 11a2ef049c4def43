#include "actors/main/subject_warnings.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <string_view>

#include "protocol/auth/post_quantum.hpp"
#include "protocol/client/go_quote.hpp"

namespace troupe {

namespace {

constexpr size_t lines_max = 20;

/// `subject` may be "subject queue".
bool has_wildcard_inside_token(std::string_view subject) {
  while (!subject.empty()) {
    const size_t end = std::min(subject.find_first_of(". \t"), subject.size());
    const std::string_view token = subject.substr(0, end);
    if (token.size() > 1 && token.find_first_of("*>") != std::string_view::npos) return true;
    subject.remove_prefix(std::min(end + 1, subject.size()));
  }
  return false;
}

class complaints {
public:
  void check(const std::string& subject, const std::string& place) {
    if (!has_wildcard_inside_token(subject) || !seen_.insert(subject).second
        || seen_.size() > lines_max)
      return;
    lines_.push_back(go_quote(subject) + " in " + place
                     + " is one subject and no pattern: a wildcard is a whole token, between dots");
  }
  void check(const std::optional<config::permissions>& all, const std::string& whose) {
    if (!all) return;
    check(all->publish, "publish", whose);
    check(all->subscribe, "subscribe", whose);
  }
  std::vector<std::string> take() {
    if (seen_.size() > lines_max)
      lines_.push_back(std::to_string(seen_.size() - lines_max)
                       + " more subjects have a wildcard inside a token");
    return std::move(lines_);
  }

private:
  void check(const std::optional<config::subject_permission>& some, const char* kind,
             const std::string& whose) {
    if (!some) return;
    for (const std::string& subject : some->allow)
      check(subject, std::string("the ") + kind + " permissions of " + whose);
    for (const std::string& subject : some->deny)
      check(subject, std::string("what ") + whose + " may not " + kind);
  }

  std::set<std::string> seen_;
  std::vector<std::string> lines_;
};

} // namespace

std::vector<std::string> subject_warnings(const config::server_options& options) {
  complaints found;
  for (const config::user_options& user : options.authorization.users)
    found.check(user.perms, "user " + go_quote(user.name.empty() ? nkey_id(user.nkey) : user.name));
  for (const config::account_options& account : options.accounts) {
    const std::string whose = "account " + go_quote(account.name);
    found.check(account.default_permissions, whose);
    for (const config::export_options& one : account.exports)
      found.check(one.subject, "the exports of " + whose);
    for (const config::import_options& one : account.imports)
      found.check(one.subject, "the imports of " + whose);
  }
  return found.take();
}

} // namespace troupe
