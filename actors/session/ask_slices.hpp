// Asks an actor for a long report, slice by slice, so that it does its other work in between.
//
// Any thread that may wait.
#pragma once

#include <caf/scoped_actor.hpp>

#include <chrono>
#include <optional>

#include "protocol/result.hpp"

namespace troupe {

/// How long one slice may take.
inline constexpr auto answer_within = std::chrono::seconds(5);

error no_answer(const caf::error& e, const caf::actor_system& sys);

/// A report of one piece.
template <class Report, class Handle, class Query>
result<Report> ask_one(caf::scoped_actor& self, const Handle& whom, const Query& query) {
  result<Report> answer = Report{};
  self->request(whom, answer_within, query)
      .receive([&](const Report& report) { answer = report; },
               [&](const caf::error& e) { answer = no_answer(e, self->home_system()); });
  return answer;
}

/// Until it has told all: take(slice, const report&) for each one. `Report` points to what has the
/// place of the next slice, if there is one.
template <class Report, class Handle, class Slice, class Take>
std::optional<error> ask_all(caf::scoped_actor& self, const Handle& whom, Slice slice, Take take) {
  std::optional<error> failure;
  for (bool more = true; more && !failure;) {
    self->request(whom, answer_within, slice)
        .receive(
            [&](const Report& report) {
              take(slice, *report);
              more = report->next.has_value();
              if (more) slice.from = *report->next;
            },
            [&](const caf::error& e) { failure = no_answer(e, self->home_system()); });
  }
  return failure;
}

} // namespace troupe
