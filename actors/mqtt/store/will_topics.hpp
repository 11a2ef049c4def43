// The topics of the stored wills, each with the time of the last message that the store has seen
// on it. A new leader begins without those times. Pure.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>

namespace troupe::mqtt {

class will_topics {
public:
  class topic : public std::enable_shared_from_this<topic> {
  public:
    topic(will_topics& owner, std::string_view subject) : owner_(owner), subject_(subject) {
      owner_.by_subject_.emplace(subject_, this);
    }
    ~topic() { owner_.by_subject_.erase(subject_); }
    topic(const topic&) = delete;
    topic& operator=(const topic&) = delete;

    int64_t message_ms = 0; // Unix time

  private:
    will_topics& owner_;
    const std::string subject_;
  };

  /// Watches the subject while a copy of the result exists. No copy may outlive this table.
  std::shared_ptr<const topic> watch(std::string_view subject) {
    const auto found = by_subject_.find(subject);
    return found != by_subject_.end() ? found->second->shared_from_this()
                                      : std::make_shared<topic>(*this, subject);
  }
  void on_message(std::string_view subject, int64_t now_ms) {
    if (const auto found = by_subject_.find(subject); found != by_subject_.end())
      found->second->message_ms = now_ms;
  }

private:
  std::unordered_map<std::string_view, topic*> by_subject_;
};

} // namespace troupe::mqtt
