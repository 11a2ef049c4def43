#include "protocol/peer/encoder.hpp"

#include <algorithm>

#include "protocol/peer/parser.hpp"

namespace troupe {
namespace {

void append_word(std::string& out, std::string_view text) {
  if (text.empty()) return;
  out += ' ';
  out += text;
}

void append_interest(std::string& out, const peer_interest& interest, bool begins,
                     leaf_support support) {
  const bool named = !interest.origin.empty();
  const bool leaf =
      interest.leaf && support >= (named ? leaf_support::announced : leaf_support::clusterless);
  out += leaf || interest.leaf_line ? "LS" : "RS";
  out += begins ? '+' : '-';
  if (leaf && (begins || support >= leaf_support::withdrawn)) {
    append_word(out, named ? interest.origin : no_leaf_origin);
  }
  append_word(out, interest.account);
  append_word(out, interest.subject);
  append_word(out, interest.queue);
  if (begins && !interest.queue.empty()) {
    append_word(out, std::to_string(std::max(interest.weight, 1)));
  }
  out += crlf;
}

} // namespace

line_flaw flaw_of(const peer_interest& interest, size_t longest) {
  if (!is_line_word(interest.queue)) return {"queue", interest.queue};
  peer_message same_words;
  same_words.origin = interest.origin;
  same_words.account = interest.account;
  same_words.subject = interest.subject;
  same_words.queues = interest.queue;
  return flaw_of(same_words, longest);
}

void append_subscribe(std::string& out, const peer_interest& interest, leaf_support support) {
  append_interest(out, interest, true, support);
}

void append_unsubscribe(std::string& out, const peer_interest& interest, leaf_support support) {
  append_interest(out, interest, false, support);
}

void append_account_interest(std::string& out, std::string_view account, bool begins) {
  out += begins ? "A+" : "A-";
  append_word(out, account);
  out += crlf;
}

} // namespace troupe
