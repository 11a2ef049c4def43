#include "actors/auth/tagged_roles.hpp"

#include "actors/auth/authenticator_wrapper.hpp"
#include "protocol/text.hpp"

namespace troupe {
namespace {

constexpr std::string_view role_tag_key = "troupe.role";

/// A callout's user has a new key on each connection. Only a name from the service lasts: the one
/// in CONNECT is the client's choice.
std::string identity_of_jwt(const user_rules& user) {
  if (!user.by_callout || user.name_tag.empty()) return "jwt:" + user.nkey;
  return "callout:" + user.name_tag;
}

class tag_authenticator final : public authenticator_wrapper,
                                public std::enable_shared_from_this<tag_authenticator> {
public:
  tag_authenticator(std::shared_ptr<const authenticator> inner, const config::server_options& o)
      : authenticator_wrapper(std::move(inner)), roles_(o.identity.roles),
        system_account_(config::system_account_of(o)) {}

  auth_decision check(const login_request& request) const override {
    return decide(inner_->check(request), {});
  }

  user_rules_ptr renewed(const user_rules& user) const override {
    const user_rules_ptr plain = inner_->renewed(user);
    if (!plain) return nullptr;
    const auto now = with_roles(plain);
    return now && keeps_rights(user.roles, (*now)->roles) ? *now : nullptr;
  }

  session_ending ending_of(const user_rules& user) const override {
    const user_rules_ptr plain = user.roles ? inner_->renewed(user) : nullptr;
    if (!plain) return inner_->ending_of(user);
    const auto now = with_roles(plain);
    return {{}, closed_reason::client_closed, now ? (*now)->roles : nullptr};
  }

private:
  result<user_rules_ptr> with_roles(const user_rules_ptr& user) const {
    return add_tagged_roles(user, roles_, system_account_);
  }

  /// Follows the decision through all its later steps. `service`: the account of a callout that
  /// was asked, whose owner hears of a refusal.
  auth_decision decide(auth_decision d, std::string service) const {
    if (d.what == auth_decision::outcome::accepted) {
      const auto user = with_roles(d.user);
      if (user) {
        d.user = *user;
      } else {
        d = auth_decision::refuse("User JWT not valid: " + user.error().context, d.shown);
        d.heard_by = std::move(service);
      }
      return d;
    }
    if (d.question) service = d.question->account;
    const auto then = [self = shared_from_this(), service](auth_decision next) {
      return self->decide(std::move(next), service);
    };
    if (d.work) d.work = [then, work = std::move(d.work)] { return then(work()); };
    if (d.begin)
      d.begin = [then, begin = std::move(d.begin)](std::function<void(auth_decision)> done) {
        begin([then, done = std::move(done)](auth_decision next) { done(then(std::move(next))); });
      };
    if (d.question) {
      auto question = std::make_shared<service_question>(*d.question);
      question->judge = [then, judge = d.question->judge](std::string_view answer) {
        return then(judge(answer));
      };
      d.question = std::move(question);
    }
    return d;
  }

  const role_core roles_;
  const std::string system_account_;
};

} // namespace

bool is_role_tag(std::string_view tag) {
  return same_ignoring_case(trim_blanks(tag).substr(0, role_tag_key.size()), role_tag_key);
}

result<user_rules_ptr> add_tagged_roles(const user_rules_ptr& user, const role_core& roles,
                                        std::string_view system_account) {
  std::vector<std::string> names;
  for (const std::string& tag : user->tags) {
    if (!is_role_tag(tag)) continue;
    if (tag.find(':') != role_tag_key.size())
      return error{errc::unauthorized, "a tag for a role has to be troupe.role:NAME"};
    names.push_back(tag.substr(role_tag_key.size() + 1));
  }
  if (names.empty()) return user;
  const auto rights = roles.compile(std::move(names), {}, user->account == system_account);
  if (!rights) return rights.error();
  auto out = std::make_shared<user_rules>(*user);
  out->roles = *rights;
  out->identity = identity_of_jwt(*user);
  return user_rules_ptr(std::move(out));
}

std::shared_ptr<const authenticator> with_tagged_roles(std::shared_ptr<const authenticator> inner,
                                                       const config::server_options& options) {
  if (!options.operators.enabled() && !options.authorization.callout) return inner;
  return std::make_shared<tag_authenticator>(std::move(inner), options);
}

} // namespace troupe
