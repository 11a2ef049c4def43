// Keeps the durable consumers of a memory stream and their list in the catalog alike.
//
// The stream decides, and the list follows by one edit at a time. The stream commits the revision
// of an edit before it sends that. So a list with a higher one shows that the stream has lost its
// memory, or a part of it, and the stream follows that list instead.
//
// The first edit is empty: it asks the meta leader whether this node's list is the latest.
//
// Pure. Lives as long as the stream is served here.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "actors/jetstream/consumer/consumer_lists.hpp"

namespace troupe::jetstream {

/// The durable consumers of the stream.
class durables_port {
public:
  virtual std::vector<std::string> names() const = 0;
  /// nullptr: there is none.
  virtual kept_ptr find(const std::string& name) const = 0;
  virtual void restore(const kept_consumer& one) = 0;
  virtual void remove(const std::string& name) = 0;

protected:
  ~durables_port() = default;
};

class durables_core {
public:
  durables_core(durables_port& own, std::uint64_t reached) : own_(own), reached_(reached) {}

  /// At first, and after a failed edit if the list has another revision. O(consumers).
  void compare(const consumer_list& list);
  std::uint64_t revision() const { return revision_; }
  /// The stream has all changes up to this revision. Commit it with the stream's consumers.
  std::uint64_t reached() const { return reached_; }

  void on_changed(const std::string& name);
  std::uint64_t last_change() const { return last_change_; }
  /// The catalog has this consumer as of that change, or a later one.
  bool is_kept(const std::string& name, std::uint64_t change) const;
  bool has_changes() const { return !unsent_.empty() || !sent_.empty(); }

  bool wants_edit() const { return !is_sending_ && (!is_confirmed_ || !unsent_.empty()); }
  /// Adds the base and a bounded part of the changes.
  consumer_edit take_edit(consumer_edit edit);
  void on_confirmed();
  /// The edit may be committed all the same.
  void on_failed();

private:
  void on_difference(const std::string& name, const kept_consumer* listed, bool follows);

  durables_port& own_;
  std::set<std::string> touched_;                      // changed before the first confirmation
  std::map<std::string, std::uint64_t> unsent_, sent_; // the first such change of each consumer
  std::uint64_t reached_, revision_ = 0, last_change_ = 0;
  bool is_sending_ = false, is_confirmed_ = false;
};

} // namespace troupe::jetstream
