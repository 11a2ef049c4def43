#include "actors/reactor/local_message.hpp"

#include <caf/detail/message_data.hpp>
#include <caf/sec.hpp>
#include <caf/type_erased_value.hpp>

#include <new>
#include <string>

namespace troupe {

namespace {

/// A tuple of one value, which lies behind the object `Whole` in the same allocation.
template <class Whole, class Tuple>
class one_value : public Tuple {
public:
  static void* operator new(std::size_t size, const message_type& type) {
    return ::operator new(size + type.size);
  }
  static void operator delete(void* memory) { ::operator delete(memory); }
  static void operator delete(void* memory, const message_type&) { ::operator delete(memory); }

  one_value(const one_value&) = delete;
  one_value& operator=(const one_value&) = delete;
  ~one_value() override { type_.destroy(value_); }

  using Tuple::load, Tuple::save, Tuple::stringify;
  std::size_t size() const noexcept final { return 1; }
  std::uint32_t type_token() const noexcept final { return caf::make_type_token<message_type>(); }
  caf::rtti_pair type(std::size_t) const noexcept final { return {0, &type_.id}; }
  const void* get(std::size_t) const noexcept final { return value_; }
  void* get_mutable(std::size_t) final { return value_; }
  std::string stringify(std::size_t) const final { return type_.id.name(); }
  caf::type_erased_value_ptr copy(std::size_t) const final;
  caf::error load(std::size_t, caf::deserializer&) final { return caf::sec::unknown_type; }
  caf::error save(std::size_t, caf::serializer&) const final { return caf::sec::unknown_type; }

protected:
  one_value(Whole* whole, const message_source& source) : type_(*source.type), value_(whole + 1) {
    static_assert(sizeof(Whole) % alignof(std::max_align_t) == 0);
    (source.is_movable ? type_.move : type_.copy)(value_, source.value);
  }
  message_source to_copy() const { return {&type_, value_, false}; }
  message_source to_move() { return {&type_, value_, true}; }

private:
  const message_type& type_;
  void* value_;
};

class alignas(std::max_align_t) wrapped_message final
    : public one_value<wrapped_message, caf::detail::message_data> {
public:
  explicit wrapped_message(const message_source& source) : one_value(this, source) {}

  using one_value::copy;
  message_data* copy() const override {
    const message_source source = to_copy();
    return new (*source.type) wrapped_message(source);
  }
};

class alignas(std::max_align_t) wrapped_element final
    : public caf::mailbox_element,
      public one_value<wrapped_element, caf::type_erased_tuple> {
public:
  wrapped_element(caf::strong_actor_ptr& from, caf::message_id id, forwarding_stack& next,
                  const message_source& source)
      : mailbox_element(std::move(from), id, std::move(next)), one_value(this, source) {}

  caf::type_erased_tuple& content() override { return *this; }
  const caf::type_erased_tuple& content() const override { return *this; }
  caf::message move_content_to_message() override { return wrap_message(to_move()); }
  caf::message copy_content_to_message() const override { return wrap_message(to_copy()); }
};

/// The value of a message alone, as CAF needs it to join messages.
class wrapped_value final : public caf::type_erased_value {
public:
  explicit wrapped_value(caf::message whole) : whole_(std::move(whole)) {}

  caf::rtti_pair type() const override { return whole_.type(0); }
  const void* get() const override { return whole_.at(0); }
  void* get_mutable() override { return whole_.get_mutable(0); }
  std::string stringify() const override { return whole_.stringify(0); }
  caf::type_erased_value_ptr copy() const override { return whole_.copy(0); }
  caf::error load(caf::deserializer&) override { return caf::sec::unknown_type; }
  caf::error save(caf::serializer&) const override { return caf::sec::unknown_type; }

private:
  caf::message whole_;
};

template <class Whole, class Tuple>
caf::type_erased_value_ptr one_value<Whole, Tuple>::copy(std::size_t) const {
  return std::make_unique<wrapped_value>(wrap_message(to_copy()));
}

} // namespace

caf::message wrap_message(const message_source& source) {
  return caf::message{
      caf::detail::message_data::cow_ptr{new (*source.type) wrapped_message(source), false}};
}

caf::mailbox_element_ptr wrap_for_mailbox(caf::strong_actor_ptr& sender, const caf::message_id& id,
                                          std::vector<caf::strong_actor_ptr>& stages,
                                          const message_source& source) {
  return caf::mailbox_element_ptr{new (*source.type) wrapped_element(sender, id, stages, source)};
}

} // namespace troupe
