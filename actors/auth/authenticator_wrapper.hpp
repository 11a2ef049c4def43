// The base of an authenticator that changes some decisions of another, and passes on the rest.
#pragma once

#include "actors/auth/auth_core.hpp"

namespace troupe {

class authenticator_wrapper : public authenticator {
public:
  bool required() const override { return inner_->required(); }
  bool wants_nonce() const override { return inner_->wants_nonce(); }
  bool admits_silent() const override { return inner_->admits_silent(); }
  bool asks_services() const override { return inner_->asks_services(); }
  bool has_account(const std::string& key) const override { return inner_->has_account(key); }
  void load_account(const std::string& key,
                    const std::function<void(const std::string&)>& done) const override {
    inner_->load_account(key, done);
  }

protected:
  explicit authenticator_wrapper(std::shared_ptr<const authenticator> inner)
      : inner_(std::move(inner)) {}

  const std::shared_ptr<const authenticator> inner_;
};

} // namespace troupe
