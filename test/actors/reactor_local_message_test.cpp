#include "actors/reactor/local_message.hpp"
#include "test/catch.hpp"

#include <caf/message_handler.hpp>

#include <memory>
#include <stdexcept>

namespace troupe::test {

/// The use count of `token` tells how many values live.
struct counted_message {
  explicit counted_message(std::shared_ptr<int> of) : token(std::move(of)) {}
  counted_message(counted_message&&) = default;
  counted_message(const counted_message& other) : token(other.token), number(other.number) {
    if (number < 0) throw std::runtime_error("cannot be copied");
  }

  std::shared_ptr<int> token;
  alignas(std::max_align_t) int number = 1;
};

} // namespace troupe::test

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::test::counted_message)

using troupe::test::counted_message;

TEST_CASE("local message: an rvalue is moved, an lvalue copied, and each destroyed once") {
  const auto token = std::make_shared<int>();
  counted_message value{token};
  {
    const caf::message copied = caf::make_message(value);
    CHECK(token.use_count() == 3);
    const caf::message moved = caf::make_message(std::move(value));
    CHECK(token.use_count() == 3);
    REQUIRE(moved.match_elements<counted_message>());
    CHECK_FALSE(moved.match_elements<int>());
    CHECK(moved.get_as<counted_message>(0).token == token);
    CHECK(reinterpret_cast<std::uintptr_t>(moved.at(0)) % alignof(counted_message) == 0);
    CHECK(moved.stringify(0) == typeid(counted_message).name()); // not CAF's own wrapper
  }
  CHECK(token.use_count() == 1);
}

TEST_CASE("local message: a shared value is copied before it is changed") {
  const caf::message first = caf::make_message(counted_message{nullptr});
  caf::message second = first;
  int seen = 0;
  caf::message_handler change{[&](counted_message& value) { seen = ++value.number; }};
  REQUIRE(second.apply(change)); // CAF gives the handler a copy of its own
  CHECK(seen == 2);
  CHECK(second.get_as<counted_message>(0).number == 1);
  second.get_mutable_as<counted_message>(0).number = 3;
  CHECK(second.get_as<counted_message>(0).number == 3);
  CHECK(first.get_as<counted_message>(0).number == 1);
}

TEST_CASE("local message: a mailbox element keeps its id, and gives its value to a message") {
  const auto token = std::make_shared<int>();
  const caf::message_id id = caf::make_message_id(7);
  caf::mailbox_element_ptr element =
      caf::make_mailbox_element(nullptr, id, {}, counted_message{token});
  CHECK(element->mid == id);
  CHECK(element->content().stringify(0) == typeid(counted_message).name());
  CHECK(element->content().type_token() == caf::make_type_token<counted_message>());
  const caf::message copied = element->copy_content_to_message();
  CHECK(token.use_count() == 3);
  const caf::message moved = element->move_content_to_message();
  CHECK(token.use_count() == 3);
  element.reset();
  CHECK(token.use_count() == 3);
  CHECK(moved.get_as<counted_message>(0).token == token);
}

TEST_CASE("local message: it can be joined with other values") {
  const auto token = std::make_shared<int>();
  const caf::message joined = caf::message::copy(
      caf::message::concat(caf::make_message(5), caf::make_message(counted_message{token}))
          .content());
  REQUIRE(joined.match_elements<int, counted_message>());
  CHECK(joined.get_as<counted_message>(1).token == token);
  CHECK(token.use_count() == 2);
}

TEST_CASE("local message: a copy that throws leaves nothing behind") {
  const auto token = std::make_shared<int>();
  counted_message value{token};
  value.number = -1;
  CHECK_THROWS_AS(caf::make_message(value), std::runtime_error);
  CHECK_THROWS_AS(caf::make_mailbox_element(nullptr, caf::make_message_id(), {}, value),
                  std::runtime_error);
  CHECK(token.use_count() == 2);
}
