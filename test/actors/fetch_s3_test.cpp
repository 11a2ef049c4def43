// The S3 client against scripted answers, without a socket. test/wire/test_cold_s3.py has real
// services.
#include <deque>

#include "actors/fetch/s3_store.hpp"
#include "test/catch.hpp"

using namespace troupe;
using namespace std::chrono_literals;

namespace {

struct scripted_s3 {
  static constexpr const char* endpoint = "http://127.0.0.1:1";
  std::deque<result<http_answer>> answers;
  std::vector<http_question> asked;
  std::chrono::nanoseconds now = 0s, answer_time = 0s;
  std::string token = "first\n";
  s3_store store;

  explicit scripted_s3(config::credential_source source = config::fixed_keys{"id", "s3cret", ""})
      : store({"b", "p", "eu-1", endpoint, {}, std::move(source)}, nullptr,
              {[this](http_question question, const std::stop_token&) {
                 asked.push_back(std::move(question));
                 now += answer_time;
                 REQUIRE_FALSE(answers.empty());
                 auto answer = answers.front();
                 answers.pop_front();
                 return answer;
               },
               [this](const std::string&) -> result<std::string> { return token; },
               [this] { return now; }}) {}

  void add(unsigned status, std::string body = "", http_headers headers = {}) {
    answers.emplace_back(http_answer{status, "", std::move(body), std::move(headers)});
  }
  void add_refusal(unsigned status, const std::string& code) {
    add(status, "<Error><Code>" + code + "</Code><Message>s3cret</Message></Error>");
  }
  /// The keys end so many hours after 1970.
  void add_keys(const std::string& id, int hour) {
    add(200, R"({"AccessKeyId":")" + id + R"(","SecretAccessKey":"s3cret","Token":"t",)"
                 + R"("Expiration":"1970-01-01T0)" + std::to_string(hour) + R"(:00:00Z"})");
  }
  /// Deletes an object, and returns the access key of that request, or the error.
  std::string key_of_call() {
    add(204);
    const auto done = store.remove("a");
    CHECK(answers.size() == (done ? 0 : 1));
    answers.clear();
    return done ? asked.back().signer.value().access_key : done.error().context;
  }
};

std::string s3_page(const std::string& key, const std::string& rest) {
  return "<ListBucketResult><Contents><Key>" + key + "</Key><Size>1</Size></Contents>" + rest
         + "</ListBucketResult>";
}

} // namespace

TEST_CASE("s3 store: only NoSuchKey means that an object is missing", "[cold]") {
  const std::tuple<unsigned, const char*, errc, const char*> cases[] = {
      {404, "NoSuchKey", errc::not_found, "s3://b/p/a"},
      {404, "NoSuchBucket", errc::unavailable, "create the bucket"},
      {404, "", errc::unavailable, "cold_storage.endpoint"},
      {403, "AccessDenied", errc::unauthorized, "s3:ListBucket"},
      {403, "InvalidObjectState", errc::io_failed, "archived"},
      {400, "ExpiredToken", errc::unauthorized, "expired"},
      {301, "PermanentRedirect", errc::unavailable, "cold_storage.region"},
      {507, "", errc::limit_exceeded, "full"}};
  for (const auto& [status, code, kind, remedy] : cases) {
    scripted_s3 s3;
    s3.add_refusal(status, code);
    const error why = s3.store.read("a", 0, 1).error();
    INFO(why.context);
    CHECK((why.code == kind && why.context.contains(remedy) && !why.context.contains("s3cret")));
    CHECK_FALSE(s3.asked.at(0).follows_redirects);
  }
}

TEST_CASE("s3 store: a read takes only the very range, and repeats a slow small one", "[cold]") {
  scripted_s3 s3;
  s3.add(200, "abc");
  s3.add(206, "abc", {{"Content-Range", "bytes 0-2/9"}});
  s3.add(206, "ab", {{"Content-Range", "bytes 4-5/9"}});
  for (int i = 0; i < 3; ++i)
    CHECK(s3.store.read("a", 4, 3).error().code == errc::unavailable);
  s3.answer_time = 2s;
  s3.answers.emplace_back(error{errc::unavailable, "timeout"});
  s3.add(206, "abc", {{"content-range", "bytes 4-6/9"}});
  CHECK(*s3.store.read("a", 4, 3) == "abc");
}

TEST_CASE("s3 store: a web server's 200 confirms no put and no deletion", "[cold]") {
  scripted_s3 s3;
  s3.add(200, "<html>welcome</html>");
  CHECK_FALSE(s3.store.put("a", "x"));
  s3.add(200, "<Error><Code>InternalError</Code></Error>", {{"ETag", "1"}});
  CHECK_FALSE(s3.store.put("a", "x"));
  s3.add(200, "<html>welcome</html>");
  CHECK_FALSE(s3.store.remove("a"));
}

TEST_CASE("s3 store: an unfinished listing is an error", "[cold]") {
  const std::string first = s3_page("p/c/1", "<IsTruncated>true</IsTruncated>"
                                             "<NextContinuationToken>a+/=</NextContinuationToken>");
  const std::string last = s3_page("p/c/2", "<IsTruncated>false</IsTruncated>");
  for (const std::string& second :
       {last, last.substr(0, last.size() - 5), s3_page("p/c/2", ""), std::string(),
        s3_page("p/d/2", "<IsTruncated>false</IsTruncated>")}) {
    scripted_s3 s3;
    s3.add(200, first);
    s3.add(200, second);
    const auto all = s3.store.list("c");
    CHECK((all ? all->size() : 0) == (second == last ? 2 : 0));
    CHECK(static_cast<bool>(all) == (second == last));
    CHECK(s3.asked.at(1).url.contains("?continuation-token=a%2B%2F%3D&delimiter="));
  }
}

TEST_CASE("s3 store: keys are renewed at half time, and outlast a failing source", "[cold]") {
  scripted_s3 s3{config::container_source{scripted_s3::endpoint, "token"}};
  s3.add_keys("one", 2);
  CHECK(s3.key_of_call() == "one");
  s3.now = 59min;
  CHECK(s3.key_of_call() == "one");
  s3.now = 61min;
  s3.add(500);
  CHECK(s3.key_of_call() == "one");
  s3.now = 2h;
  s3.add_refusal(403, "AccessDenied");
  CHECK(s3.key_of_call().contains("cold_storage.credentials"));
  CHECK(s3.key_of_call().contains("403, AccessDenied")); // without a request
  s3.now += 5s;
  s3.token = "second";
  s3.add_keys("two", 9);
  CHECK(s3.key_of_call() == "two");
  CHECK(s3.asked.end()[-2].headers == http_headers{{"Authorization", "second"}});
  s3.now += 1min;
  s3.add_refusal(400, "ExpiredToken");
  s3.add_keys("three", 9);
  CHECK(s3.key_of_call() == "three");
}
