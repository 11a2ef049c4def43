// The block `jetstream.cold_storage`, whose names and types check_block.cpp has judged.
//
// No message shows a URL or a key: a URL may hold a password.
#include <filesystem>
#include <ranges>

#include "config/block_view.hpp"
#include "protocol/auth/loopback.hpp"
#include "protocol/auth/nkey.hpp"
#include "protocol/s3/answers.hpp"
#include "protocol/service_url.hpp"
#include "protocol/text.hpp"
#include "protocol/url.hpp"

namespace troupe::config {
namespace {

/// With less, an object or a range would be too small to be worth a request.
constexpr int64_t min_cold_memory = 16 << 20;
constexpr auto min_delete_after = 3h;

bool is_plain_word(std::string_view word, std::string_view others) {
  return !word.empty() && !word.starts_with('.') && std::ranges::all_of(word, [&](char c) {
    return is_letter(c) || is_digit(c) || others.contains(c);
  });
}

bool is_key_prefix(std::string_view prefix) {
  return prefix.size() <= 512 && std::ranges::all_of(std::views::split(prefix, '/'), [](auto word) {
           return is_plain_word(std::string_view(word), "-_.");
         });
}

bool is_loopback_url(std::string_view url) {
  const std::string_view host = split_url(url).host;
  return is_loopback_host(trim(host.substr(0, host.find(host.starts_with('[') ? ']' : ':')), "["));
}

class cold_loader {
public:
  cold_loader(load_context& ctx, const value& at)
      : ctx_(ctx), at_(at), block_(&at, "cold_storage") {}

  cold_options load() {
    cold_options out;
    out.url = text(block_, "url");
    if (out.url.starts_with("s3://")) out.place = bucket(std::string_view(out.url).substr(5));
    else if (out.url.starts_with("file:///")) out.place = folder(out.url.substr(7));
    else fail("url", "needs a url as in \"s3://bucket/prefix\" or \"file:///mnt/cold\"");
    out.key = text(block_, "key");
    out.prev_key = text(block_, "prev_key");
    if (out.key.empty() && !block_.has("key") && !ctx_.options.js.key.empty())
      fail("key", "needs a key, the same on all servers, since jetstream.key encrypts the store");
    out.accounts = shares();
    if (const value* given = block_.at("memory")) {
      const auto size = read_store_size(*given);
      if (size && *size >= min_cold_memory) out.memory = *size;
      else fail("memory", "needs a memory of at least 16MB");
    }
    if (block_.has("delete_after")) out.delete_after = block_.duration("delete_after");
    if (out.delete_after < min_delete_after)
      fail("delete_after",
           "needs a delete_after of at least \"3h\", to notice a copy of the store");
    out.read_only = block_.flag("read_only");
    return out;
  }

private:
  /// Reports an error at the option, or at the block if that lacks it.
  void fail(std::string_view option, const std::string& why) {
    const value* const given = block_.at(option);
    ctx_.error(given ? *given : at_, "cold_storage " + why);
  }

  /// Returns the option's text. An empty one mostly comes from a variable that is not set.
  std::string text(const block_view& in, std::string_view option) {
    const value* const given = in.at(option);
    const std::string* const found = given ? given->get<std::string>() : nullptr;
    if (found && found->empty()) ctx_.error(*given, std::string(option) + " is empty");
    return found ? *found : std::string();
  }

  std::string folder(const std::string& path) {
    for (const char* option : {"region", "endpoint", "credentials", "tls"})
      if (block_.has(option)) fail(option, "takes " + go_quote(option) + " only with an s3:// url");
    std::string normal = std::filesystem::path(path).lexically_normal();
    normal.erase(normal.find_last_not_of('/') + 1);
    if (normal.empty()) fail("url", "needs a folder of its own, as in \"file:///mnt/cold\"");
    return normal;
  }

  /// Returns the URL without slashes at its end, after checking it.
  std::string endpoint(const char* option, std::string url, bool expects_tls) {
    const bool is_plain = url.starts_with("http://");
    if ((!is_plain && !url.starts_with("https://")) || find_url_fault(url) || !names_host(url)
        || url.find_first_of("@# ") != url.npos)
      fail(option, "needs an endpoint as in \"https://s3.example:9000\", without a login");
    else if (is_plain && expects_tls && !is_loopback_url(url))
      ctx_.out.notices.push_back(
          {at_.at, "an endpoint of cold_storage lacks https: hosts on the way can read all"});
    url.erase(url.find_last_not_of('/') + 1);
    return url;
  }

  s3_options bucket(std::string_view place) {
    s3_options out;
    out.bucket = place.substr(0, place.find('/'));
    out.prefix = trim(place.substr(out.bucket.size()), "/");
    if (!is_plain_word(out.bucket, "-_.") || out.bucket.size() > 63 || !is_key_prefix(out.prefix))
      fail("url", "needs a url as in \"s3://bucket/prefix\", of letters, digits and -_./ only");
    if (out.bucket.ends_with("--x-s3"))
      fail("url", "needs a general purpose bucket: a directory bucket takes no Content-MD5");
    if (block_.has("region")) out.region = block_.text("region");
    if (!is_plain_word(out.region, "-_")) fail("region", "needs a region such as eu-central-1");
    if (block_.has("endpoint")) out.endpoint = endpoint("endpoint", block_.text("endpoint"), true);
    if (!out.endpoint.empty() && !split_url(out.endpoint).rest.empty())
      fail("endpoint", "needs an endpoint without a path: the bucket belongs in url");
    out.tls = read_silently(ctx_, block_.at("tls"),
                            [](load_context& quiet, const value& v) { return load_tls(quiet, v); });
    out.credentials = credentials(out);
    return out;
  }

  std::string variable(const char* name) const {
    return ctx_.env && ctx_.env->get_env ? ctx_.env->get_env(name).value_or("") : "";
  }

  /// Returns the endpoint that ECS or EKS names in the environment, or the empty text.
  std::string container_endpoint() const {
    const std::string path = variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
    return path.starts_with('/') ? "http://169.254.170.2" + path
                                 : variable("AWS_CONTAINER_CREDENTIALS_FULL_URI");
  }

  credential_source credentials(const s3_options& of) {
    const block_view given = block_.block("credentials", "cold_credentials");
    std::string source = given.has("source") ? given.text("source") : block_.text("credentials");
    if (source.empty() && (given.has("access_key") || given.has("secret_key"))) source = "keys";
    std::vector<std::string_view> used;
    const auto take = [&](const char* option, std::string otherwise, bool is_needed = true) {
      used.emplace_back(option);
      if (given.has(option)) return text(given, option);
      if (otherwise.empty() && is_needed)
        fail("credentials", "needs " + go_quote(option) + " in credentials");
      return otherwise;
    };
    const auto take_endpoint = [&](std::string otherwise, bool expects_tls) {
      const std::string url = take("endpoint", std::move(otherwise));
      return url.empty() ? url : endpoint("credentials", url, expects_tls);
    };
    credential_source out;
    if (source == "keys") {
      const auto& keys = out.emplace<fixed_keys>(take("access_key", ""), take("secret_key", ""),
                                                 take("session_token", "", false));
      for (const std::string* word : {&keys.access_key, &keys.session_token})
        if (!word->empty() && !s3::is_header_word(*word))
          fail("credentials", "needs an access_key and a session_token without blanks");
    } else if (source == "web_identity") {
      const std::string sts = "https://sts." + of.region + ".amazonaws.com"
                              + (of.region.starts_with("cn-") ? ".cn" : "");
      out = web_identity_source{take_endpoint(of.endpoint.empty() ? sts : of.endpoint, true),
                                take("role_arn", variable("AWS_ROLE_ARN")),
                                take("token_file", variable("AWS_WEB_IDENTITY_TOKEN_FILE"))};
    } else if (source == "container") {
      out = container_source{
          take_endpoint(container_endpoint(), false),
          take("token_file", variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"), false)};
    } else if (source == "instance") {
      out = instance_source{take_endpoint("http://169.254.169.254", false)};
    } else {
      fail("credentials", "needs credentials: { access_key: $ID, secret_key: $SECRET }, "
                          "web_identity, container or instance");
      return out;
    }
    for (const char* option :
         {"access_key", "secret_key", "session_token", "role_arn", "token_file", "endpoint"})
      if (given.has(option) && !std::ranges::contains(used, option))
        ctx_.error(*given.at(option), go_quote(option) + " is not for the source " + source);
    return out;
  }

  /// Without `accounts`, only the global account has a share: a tenant gets none by accident.
  std::map<std::string, int64_t> shares() {
    const server_options& o = ctx_.options;
    const value* const given = block_.at("accounts");
    const auto is_tenant = [&](const account_options& one) { return one.jetstream.has_value(); };
    if (!given && (o.operators.enabled() || std::ranges::any_of(o.accounts, is_tenant)))
      ctx_.out.notices.push_back({at_.at, "cold_storage has no accounts, so only the global "
                                          "account may use it: add accounts { NAME: 1TB }"});
    if (!given || !given->get<map>()) return {{std::string(global_account), -1}};
    std::map<std::string, int64_t> out;
    for_each_named(ctx_, *given, [&](const std::string& name, const value& v) {
      const bool is_known = o.operators.enabled()
                                ? is_nkey_id(name, nkey_role::account)
                                : std::ranges::contains(o.accounts, name, &account_options::name);
      const auto size = read_store_size(v);
      if (!is_known && name != "*" && name != global_account)
        ctx_.error(v, "unknown account " + go_quote(name) + ": write its name in accounts, its "
                          + "public key in operator mode, or \"*\"");
      else if (!size || (*size <= 0 && *size != -1))
        ctx_.error(v, "an account's share of cold_storage is a size such as 20TB, or -1 for any");
      else out[name] = *size;
    });
    return out;
  }

  load_context& ctx_;
  const value& at_;
  const block_view block_;
};

} // namespace

void load_cold_storage(load_context& ctx, const value& root) {
  ctx.options.cold.reset();
  const value* const block =
      block_view(&root, "").block("jetstream", "jetstream").at("cold_storage");
  if (block && block->get<map>()) ctx.options.cold = cold_loader(ctx, *block).load();
}

} // namespace troupe::config
