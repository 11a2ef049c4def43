#include "actors/auth/algorithm_guard.hpp"

#include "actors/auth/authenticator_wrapper.hpp"
#include "protocol/auth/jwt.hpp"

namespace troupe {
namespace {

class algorithm_guard final : public authenticator_wrapper {
public:
  algorithm_guard(std::shared_ptr<const authenticator> inner, const config::server_options& options)
      : authenticator_wrapper(std::move(inner)), allowed_(options.allowed_algorithms),
        reads_jwts_(options.operators.enabled()) {}

  auth_decision check(const login_request& request) const override {
    if (reads_jwts_)
      if (const auto usable = check_jwt_algorithm(request.who.jwt, allowed_); !usable)
        return auth_decision::refuse("User JWT not valid: " + usable.error().context);
    return inner_->check(request);
  }
  user_rules_ptr renewed(const user_rules& user) const override {
    return excludes(user) ? nullptr : inner_->renewed(user);
  }
  session_ending ending_of(const user_rules& user) const override {
    return excludes(user) ? session_ending{} : inner_->ending_of(user);
  }

private:
  /// After a callout the JWT that the client showed is not the one that its rules come from.
  bool excludes(const user_rules& user) const {
    if (allowed_.empty() || (!user.by_callout && user.jwt.empty())) return false;
    return !allows_algorithm(allowed_, user.algorithm)
           || (user.by_callout && !check_jwt_algorithm(user.jwt, allowed_));
  }

  algorithm_list allowed_;
  bool reads_jwts_;
};

} // namespace

std::shared_ptr<const authenticator> guard_algorithms(std::shared_ptr<const authenticator> inner,
                                                      const config::server_options& options) {
  if (!options.operators.enabled() && !options.authorization.callout) return inner;
  return std::make_shared<algorithm_guard>(std::move(inner), options);
}

} // namespace troupe
