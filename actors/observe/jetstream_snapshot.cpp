#include "actors/observe/jetstream_snapshot.hpp"

namespace troupe::observe {

void write_jetstream_stats(json_writer& w, const jetstream_snapshot& all) {
  w.member("memory", all.memory);
  w.member("storage", all.storage);
  w.member("reserved_memory", all.reserved_memory);
  w.member("reserved_storage", all.reserved_storage);
  w.member("accounts", all.account_count);
  const bool has_meta_group = all.meta && all.meta->has_domain;
  w.member("ha_assets", all.replicated_streams + (has_meta_group ? 1 : 0));
  w.key("api");
  w.begin_object();
  w.member("level", all.api.level);
  w.member("total", all.api.total);
  w.member("errors", all.api.errors);
  w.member_if("inflight", all.api.inflight);
  w.end_object();
}

void write_jetstream_config(json_writer& w, const jetstream_snapshot& all) {
  const config::jetstream_options& o = all.options;
  w.key("config");
  w.begin_object();
  w.member("max_memory", o.max_memory);
  w.member("max_storage", o.max_storage);
  w.member_if("store_dir", all.directory);
  // nats-server shows its default beside `sync_always`, and its tools read neither without it.
  constexpr std::chrono::nanoseconds beside_always = std::chrono::minutes(2);
  w.member("sync_interval",
           (o.sync_interval.count() == 0 ? beside_always : o.sync_interval).count());
  w.member_if("sync_always", o.sync_interval.count() == 0);
  w.member_if("domain", o.domain);
  w.member_if("unique_tag", o.unique_tag);
  w.member_if("strict", o.strict);
  w.end_object();
}

void write_jetstream_limits(json_writer& w, const jetstream_snapshot& all) {
  const config::jetstream_options& o = all.options;
  w.key("limits");
  w.begin_object();
  w.member_if("max_request_batch", o.max_request_batch);
  w.member_if("max_ack_pending", o.max_ack_pending);
  w.member_if("max_ha_assets", o.max_ha_assets);
  w.member_if("max_duplicate_window", o.duplicate_window.count());
  w.member_if("max_batch_inflight_per_stream", o.batch.max_inflight_per_stream);
  w.member_if("max_batch_inflight_total", o.batch.max_inflight_total);
  w.member_if("max_batch_size", o.batch.max_msgs);
  w.member_if("max_batch_timeout", o.batch.timeout.count());
  w.member_if("default_max_consumers", o.default_max_consumers);
  w.end_object();
}

void write_meta_cluster(json_writer& w, const char* name, const jetstream_snapshot& all) {
  if (!all.is_clustered()) return;
  const meta_snapshot& meta = *all.meta;
  w.key(name);
  w.begin_object();
  w.member_if("name", meta.group.name);
  w.member_if("leader", meta.group.leader);
  w.member_if("peer", meta.leader_id);
  if (!meta.group.replicas.empty()) {
    w.key("replicas");
    write_json(w, meta.group.replicas);
  }
  w.member("cluster_size", meta.voters);
  w.member("quorum_needed", meta.voters / 2 + 1);
  // One queue has all requests.
  w.member("pending", all.api.inflight);
  w.member("pending_requests", all.api.inflight);
  w.member("pending_infos", 0);
  w.key("snapshot");
  w.begin_object();
  w.member("pending_entries", meta.pending);
  w.member("pending_size", 0);
  w.member("last_time", to_text(api_time{}));
  w.end_object();
  w.end_object();
}

void write_jetstream_block(json_writer& w, const jetstream_snapshot& all) {
  w.key("jetstream");
  w.begin_object();
  write_jetstream_config(w, all);
  w.key("stats");
  w.begin_object();
  write_jetstream_stats(w, all);
  w.end_object();
  write_meta_cluster(w, "meta", all);
  write_jetstream_limits(w, all);
  w.end_object();
}

} // namespace troupe::observe
