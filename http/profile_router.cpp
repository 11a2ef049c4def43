#include "http/profile_router.hpp"

#include <algorithm>

#include "http/function_names.hpp"
#include "http/thread_states.hpp"
#include "protocol/text_list.hpp"

namespace troupe::http {

namespace {

response plain_text(int status, std::string body) {
  return {status, "text/plain; charset=utf-8", std::move(body), false, true, {}};
}

constexpr std::string_view index_page =
    "<html><head><title>/debug/pprof/</title></head><body>\n"
    "<p>/debug/pprof/</p>\n"
    "<p><a href=\"profile?seconds=30\">profile</a>: processor time, for go tool pprof</p>\n"
    "<p><a href=\"heap\">heap</a>: who holds memory (also allocs)</p>\n"
    "<p><a href=\"mutex\">mutex</a>, <a href=\"block\">block</a>: who waited for a lock</p>\n"
    "<p><a href=\"goroutine?debug=2\">goroutine</a>: the threads and what they do</p>\n"
    "<p><a href=\"cmdline\">cmdline</a>: the arguments</p>\n"
    "</body></html>\n";

std::string joined_arguments() {
  return joined(command_line(), std::string(1, '\0'));
}

} // namespace

response profile_router::profile(std::string_view name, const query& params) {
  auto seconds = params.get_int("seconds");
  if (!seconds) return plain_text(400, seconds.error().context);
  if (name != "profile" && *seconds != 0)
    return plain_text(400, "a difference over some seconds is not offered: take two, and use pprof -base\n");
  auto span = *seconds == 0 ? 30 : *seconds;
  if (span < 0 || span > cpu_profiler::longest.count()) span = cpu_profiler::longest.count() + 1;
  auto taken = profiles_.take(name == "profile" ? "cpu" : name, std::chrono::seconds{span});
  const bool binary = name == "profile";
  if (taken)
    return {200, binary ? "application/octet-stream" : "text/plain; charset=utf-8",
            std::move(*taken), false, true, {}};
  if (taken.error().code == errc::not_found)
    return plain_text(404, "Unknown profile: this server has profile, heap, allocs, mutex, block, goroutine, "
                     "threadcreate, cmdline and symbol.\n");
  return plain_text(taken.error().code == errc::limit_exceeded ? 400 : 500, taken.error().context + "\n");
}

response profile_router::handle(const page_call& call) {
  auto parsed = parse_target(call.target);
  if (!parsed) return plain_text(400, "400 Bad Request");
  auto& path = parsed->path;
  if (path == "/debug/vars") return {200, "application/json; charset=utf-8", pages_.expvarz(), false, true, {}};
  if (path == "/debug/pprof/" || path == "/debug/pprof")
    return {200, "text/html; charset=utf-8", std::string(index_page), false, true, {}};
  if (path == "/debug/pprof/cmdline") return plain_text(200, joined_arguments());
  if (path == "/debug/pprof/symbol") {
    const auto mark = std::min(call.target.find('?'), call.target.size() - 1);
    return plain_text(200, name_addresses(call.body.empty() ? call.target.substr(mark + 1) : call.body));
  }
  constexpr std::string_view prefix = "/debug/pprof/";
  if (path.starts_with(prefix) && path != "/debug/pprof/cpu")
    return profile(std::string_view(path).substr(prefix.size()), parsed->params);
  return plain_text(404, "404 page not found\n");
}

} // namespace troupe::http
