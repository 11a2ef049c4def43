#include "protocol/client/redact.hpp"
#include "test/catch.hpp"

#include <string>

using troupe::redact_connect;

TEST_CASE("Redacting hides what proves an identity and nothing else", "[protocol]") {
  CHECK(redact_connect(R"({"verbose":true,"user":"a","pass":"s3","auth_token":"t","jwt":"ey","sig":"x",)"
                       R"("nkey":"U","name":"n \"q\"","protocol":1,"proxy_sig" : "p" })")
        == R"({"verbose":true,"user":"a","pass":"[REDACTED]","auth_token":"[REDACTED]",)"
           R"("jwt":"[REDACTED]","sig":"[REDACTED]","nkey":"[REDACTED]","name":"n \"q\"","protocol":1,)"
           R"("proxy_sig" : "[REDACTED]" })");
  CHECK(redact_connect(R"({"pass":"","jwt":null,"user":"pass"})") == R"({"pass":"","jwt":null,"user":"pass"})");
  CHECK(redact_connect(R"({"PASS":"x","Password":"y","pass":12345})")
        == R"({"PASS":"[REDACTED]","Password":"[REDACTED]","pass":"[REDACTED]"})");
  CHECK(redact_connect("{}") == "{}");
  CHECK(redact_connect("") == "");
}

TEST_CASE("Redacting knows secrets in odd spellings", "[protocol]") {
  for (std::string text : {R"({"p\u0061ss":"s3cr3t"})", R"({"pas\u0073" : "a\"s3cr3t"})",
                           "{\"\u017fig\":\"s3cr3t\"}", R"({"pass":"s3cr3t)", R"({"pass":"x"s3cr3t"})",
                           R"({"user":"a,"pass":"s3cr3t"})", R"({"pass":s3cr3t"x"})",
                           R"({"pass":{"a":"s3cr3t"}})", R"({"pass":["s3cr3t"]})", R"({pass:"s3cr3t"})",
                           R"({'pass':'s3cr3t'})", R"({"user":"\","pass":"s3cr3t"})"}) {
    INFO(text);
    CHECK(redact_connect(text).find("s3cr3t") == std::string::npos);
  }
}

TEST_CASE("Redacting a user name hides only JWTs", "[protocol]") {
  CHECK(troupe::redact_jwts("Bearer eyJhbGciOi.eyJ-_.sig\n") == "Bearer [REDACTED]\n");
  CHECK(redact_connect(R"({"user":"eyJhbGciOi.eyJ-_.sig"})") == R"({"user":"[REDACTED]"})");
  for (const char* name : {"", "a.b.c", "eyJackson.smith", "KelseyJones.ops.eu", "spiffe://a@b"})
    CHECK(troupe::redact_jwts(name) == name);
}

TEST_CASE("Redacting a message hides secrets by their form, wherever they stand", "[protocol]") {
  using troupe::redact_message;
  const std::string seed = "SUAMLK2ZNL35WSMW37E7UD4VZ7ELPKW7DHC3BWBSD2GCZ7IUQQXZIORRBU";
  CHECK(redact_message("got \"" + seed + "\"") == "got \"[REDACTED]\"");
  CHECK(redact_message("x eyJhbGciOi.eyJ-_.sig, y") == "x [REDACTED], y");
  CHECK(redact_message("$2a$11$W2zko751KUvVy59mUTWmpOdWjpEm5q") == "[REDACTED]");
  CHECK(redact_message("nats://me:s3@cr3t@host:4222 nats://b@c") == "nats://[REDACTED]@host:4222 nats://[REDACTED]@c");
  for (const std::string& harmless : {"U" + seed.substr(1), "S" + seed, seed + "x", std::string("eyJack"), std::string("$2"),
                                     std::string("mail a@b"), std::string("nats://host:1")})
    CHECK(redact_message(harmless) == harmless);
}
