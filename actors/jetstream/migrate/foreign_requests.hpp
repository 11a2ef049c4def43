// Passes the calls for streams that have not moved to nats-server, as one of its servers without
// JetStream would, and adds its streams to the lists.
//
// Part of the meta actor.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "actors/jetstream/meta/migration_port.hpp"

namespace troupe::jetstream {

class migration_node;

class foreign_requests final : public unmoved_streams {
public:
  foreign_requests(const meta_context& context, api_router& router, migration_node& node)
      : context_(context), router_(router), node_(node) {}

  bool is_on() const override;
  void serve(const routed_ptr& r, const std::function<void()>& here) override;
  void names(const routed_ptr& r, const std::string& subject,
             std::function<void(std::vector<std::string>)> then) override;
  void infos(const routed_ptr& r, const std::vector<std::string>& names,
             std::function<void(stream_infos)> then) override;

private:
  struct name_list;
  using on_answer = std::function<void(const routing::internal_message&)>;

  void ask(const routed_ptr& r, const std::string& subject, const std::string& body, nanos patience,
           on_answer then, std::function<void()> otherwise = {});
  void ask_page(const routed_ptr& r, const std::shared_ptr<name_list>& list);
  void forward(const routed_ptr& r);
  void remove_both(const routed_ptr& r, const std::function<void()>& here);

  const meta_context& context_;
  api_router& router_;
  migration_node& node_;
  std::shared_ptr<void> alive_ = std::make_shared<char>();
};

} // namespace troupe::jetstream
