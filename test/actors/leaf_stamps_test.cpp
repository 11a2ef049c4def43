// The private subjects of held publishes at a leaf connection.
#include "actors/leaf/leaf_permissions.hpp"
#include "test/catch.hpp"

TEST_CASE("leaf: probes go from a hub and receipts to it, unless the connection has rules") {
  using troupe::leaf::passage;
  using troupe::leaf::stamp_flow;
  const bool is_hub = GENERATE(false, true), has_rules = GENERATE(false, true);
  troupe::leaf::domain_border border;
  border.stamps = is_hub ? stamp_flow::outbound : stamp_flow::inbound;
  troupe::leaf::leaf_permissions link;
  link.set_border(border);
  if (has_rules) link.deny_outbound({"secret"}, {});
  const std::string probe = "$NRG.T.P.7", receipt = "$NRG.T.R.9";
  for (const char* subject :
       {"$NRG.T.P.7", "$NRG.T.R.9", "$NRG.T.P.>", "$NRG.T.R.*", "$NRG.T.A.1"}) {
    CAPTURE(is_hub, has_rules, subject);
    const bool leaves = !has_rules && subject == (is_hub ? probe : receipt);
    const bool enters = !has_rules && subject == (is_hub ? receipt : probe);
    CHECK(link.may_send(subject, {}) == leaves);
    CHECK((link.judge_interest(subject) == passage::allowed) == leaves);
    CHECK(link.may_announce(subject) == enters);
    CHECK((link.judge_message(subject, {}) == passage::allowed) == enters);
    CHECK_FALSE(link.may_receive(subject));
  }
}
