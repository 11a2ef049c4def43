// One wrapper for all messages that never leave the process, which are those that
// CAF_ALLOW_UNSAFE_MESSAGE_TYPE names. CAF would otherwise instantiate some 70 functions for each
// type, to copy, print and serialize it.
//
// CAF's templates find the overloads of make_message only if these are declared first. The build
// therefore puts this header in front of each unit that uses CAF (cmake/prelude.hpp). Without it, a
// message gets CAF's own wrapper, which behaves the same. Any thread.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/fwd.hpp>

#include <cstddef>
#include <memory>
#include <type_traits>
#include <typeinfo>
#include <utility>
#include <vector>

namespace troupe {

template <class T>
concept local_message = caf::allowed_unsafe_message_type<std::remove_cvref_t<T>>::value;

/// The operations of one message type. `to` is raw memory of `size` bytes.
struct message_type {
  const std::type_info& id;
  std::size_t size;
  void (*move)(void* to, void* from);
  void (*copy)(void* to, void* from);
  void (*destroy)(void* value);
};

template <class T>
inline constexpr message_type message_type_of{
    typeid(T), sizeof(T),
    [](void* to, void* from) { ::new (to) T(std::move(*static_cast<T*>(from))); },
    [](void* to, void* from) { ::new (to) T(*static_cast<const T*>(from)); },
    [](void* value) { static_cast<T*>(value)->~T(); }};

/// The value from which a wrapper makes its own, by a move or by a copy.
struct message_source {
  const message_type* type;
  void* value;
  bool is_movable;
};

template <class T>
message_source message_source_of(T&& value) {
  using plain = std::remove_cvref_t<T>;
  static_assert(alignof(plain) <= alignof(std::max_align_t));
  return {&message_type_of<plain>, const_cast<plain*>(std::addressof(value)),
          std::is_same_v<T, plain>};
}

/// Wraps a value as a message, in one allocation.
caf::message wrap_message(const message_source& source);

/// Wraps a value for a mailbox, in one allocation. Moves from `sender` and `stages`.
caf::mailbox_element_ptr wrap_for_mailbox(caf::strong_actor_ptr& sender, const caf::message_id& id,
                                          std::vector<caf::strong_actor_ptr>& stages,
                                          const message_source& source);

} // namespace troupe

namespace caf {

template <troupe::local_message T>
message make_message(T&& x);

} // namespace caf

// These need the declaration above.
#include <caf/mailbox_element.hpp>
#include <caf/message.hpp>

namespace caf {

template <troupe::local_message T>
message make_message(T&& x) {
  return troupe::wrap_message(troupe::message_source_of(std::forward<T>(x)));
}

template <troupe::local_message T>
mailbox_element_ptr make_mailbox_element(strong_actor_ptr sender, message_id id,
                                         mailbox_element::forwarding_stack stages, T&& x) {
  return troupe::wrap_for_mailbox(sender, id, stages,
                                  troupe::message_source_of(std::forward<T>(x)));
}

} // namespace caf
