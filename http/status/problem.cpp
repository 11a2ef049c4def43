#include "http/status/problem.hpp"

namespace troupe::http {

constinit const std::array<problem_kind_info, problem_kind_count> problem_kinds{{
    {"unresponsive", "critical", "",
     "Check the load of the machine and its disk. /stacksz shows what each thread does."},
    {"stuck_job", "critical", "",
     "Check the disk or the service that the job waits for. The lane goes on by itself once that "
     "answers. /stacksz shows where its thread waits."},
    {"certificate_expired", "critical", "",
     "Replace the file with a renewed certificate, then run `troupe reload`."},
    {"operator_expired", "critical", "",
     "Renew the JWT with `nsc edit operator --expiry`, put it into the configuration, then run "
     "`troupe reload`. Do not restart before."},
    {"storage_full", "critical", "",
     "Purge or limit the largest streams, or raise the limit and restart or reload."},
    {"stream_failed", "critical", "",
     "If the disk is full, free space or purge a stream: writing resumes by itself. If a later "
     "release has written it, install that release or delete it. Otherwise stop the server and "
     "run `troupe store check`."},
    {"messages_lost", "critical", "",
     "Check the disk. Restore the stream from a backup, or accept the loss and delete the report: "
     "that clears this problem."},
    {"consumers_damaged", "critical", "",
     "Check the disk, and create missing consumers again. Deleting the copy clears this problem."},
    {"cold_object_bad", "critical", "",
     "Put the object back from a copy, a version or the archive: its readers wait until then. To "
     "accept the loss, see `troupe cold drop --help`."},
    {"stream_quarantined", "critical", "",
     "The log of that start has the cause. Repair the folder and move it back, or restore the "
     "stream from a backup. Taking the folder out of the quarantine clears this problem."},
    {"stream_stored_twice", "critical", "",
     "To serve the older stream, delete the newer one and restart. Otherwise move the older "
     "folder out of the store."},
    {"streams_not_imported", "critical", "",
     "Stop the server and run `troupe store import` with store_dir. If the streams are not "
     "needed, move nats-server's folder away."},
    {"stream_started_empty", "critical", "",
     "Its messages and consumers are gone. Delete it and restore a backup, or accept the loss and "
     "delete the file that this problem names. Three replicas survive a lost disk."},
    {"second_jetstream", "critical", "",
     "Give each server a `server_name`, a system account, the same JetStream domain and the same "
     "release of Troupe. Or back up the streams of all servers but one, and remove `jetstream` or "
     "`-js` there."},
    {"cluster_conflict", "critical", "",
     "They never merge. Remove the routes between them, or back up the streams of one, start its "
     "servers with empty stores, and restore."},
    {"old_store", "critical", "reports",
     "The replicas catch up by themselves. Check this server's streams with one replica, and look "
     "for confirmed messages in each server's quarantine."},
    {"duplicate_server", "critical", "reports",
     "Stop the one that started first or runs on a copy. Start it again only with a `server_name` "
     "and an empty store of its own."},
    {"level_too_low", "critical", "",
     "Run release 0.3.0 on all servers, this one included, and then `troupe cluster upgrade`. Or "
     "take a backup, stop all servers, and start them with this release."},
    {"meta_failed", "critical", "",
     "Check the disk and the log, then restart this server. Its streams go on meanwhile."},
    {"link_down", "critical", "",
     "Check that the other server runs, that its port can be reached, and that credentials and "
     "certificates match."},
    {"cluster_waiting", "critical", "",
     "Start the missing servers, or correct `routes`. If they will not come and have no streams, "
     "run `troupe cluster bootstrap` on one server."},
    {"no_meta_leader", "critical", "",
     "Bring the missing servers back, with their stores. Until then no stream can be created, "
     "changed, deleted or listed. If they are gone for good, see `troupe cluster rescue --help`."},
    {"no_stream_leader", "critical", "",
     "Bring its missing servers back, with their stores. Until then it takes and delivers no "
     "messages. If they are gone for good, see `troupe cluster rescue --help`."},
    {"connection_limit", "critical", "clients refused",
     "Look for an application that leaks connections, or raise `max_connections` and reload."},
    {"reload_failed", "warning", "",
     "Correct the file and run `troupe reload`. The old configuration stays in force, but a "
     "restart may fail."},
    {"foreign_jetstream", "warning", "",
     "After `troupe migrate`, stop nats-server. Otherwise connect each client to the side that has "
     "its streams, and let no two streams share a "
     "subject. To end this, move the streams and switch JetStream off on one side."},
    {"hub_not_extended", "warning", "",
     "To keep the two apart, give the leaf node its own JetStream domain, or set `extension_hint: "
     "no_extend` on this server. To extend the hub, see docs/guides/regions.md."},
    {"clock_skew", "warning", "",
     "Synchronize the clocks of all servers, for example by NTP, and start those that are down."},
    {"jetstream_peer_down", "warning", "",
     "Check that server. If it is down, start it again under its name, with its store or an empty "
     "one. Stop no other server before it is healthy."},
    {"read_failed", "warning", "reads",
     "Check the disk, the stream's files and the limit of open files. Consumers go on by "
     "themselves once the message can be read."},
    {"ids_lost", "warning", "reports",
     "Check the disk and its free space. For one duplicate window the stream may store a repeated "
     "publish again."},
    {"possible_loss", "warning", "reports",
     "Compare its last sequence with the publishers' PubAcks, and publish missing messages again."},
    {"replica_damaged", "warning", "",
     "Keep the stream's other servers up until it is repaired, and check this server's disk."},
    {"replica_repaired", "warning", "",
     "Check the disk, and replace it if this happens again. The problem ends after a day, or with "
     "a restart."},
    {"replica_behind", "warning", "",
     "Stop no other server until it has caught up. If it makes no progress, check this server's "
     "disk and its routes."},
    {"too_few_replicas", "warning", "",
     "Add a server that fits its placement and has room for it, or lower its replicas with `nats "
     "stream edit`."},
    {"streams_closed", "warning", "",
     "Give the account JetStream again and reload, or delete its streams with `nats server account "
     "purge`."},
    {"subjects_overlap", "warning", "",
     "Take the subject from one of the two with `nats stream edit --subjects`; it keeps its "
     "messages."},
    {"handover_failed", "warning", "",
     "None of them was confirmed, so clients that await an answer send them again. Check the "
     "stream's other servers and the routes to them."},
    {"server_removed", "warning", "",
     "To join again, start the server with an empty `store_dir`. To keep it for core NATS, remove "
     "`jetstream` from its configuration."},
    {"log_damaged", "warning", "",
     "Check the disk, and stop no other server until this one is healthy. Deleting the files "
     "`log-*` in the quarantine clears this problem."},
    {"replication_refused", "warning", "messages refused",
     "Check that all JetStream servers run compatible releases of Troupe, and that nothing else "
     "on the routes publishes to `$NRG.T.>`."},
    {"link_lost", "warning", "connections lost",
     "A count that keeps rising means that the link flaps: check the network, proxies on the way, "
     "and whether the other server restarts."},
    {"link_closed", "warning", "",
     "Unless that server was stopped on purpose, read its log: it has to dial again."},
    {"client_lagging", "warning", "",
     "Check whether the application hangs, or spread its work over a queue group. It holds "
     "its publishers as `slow_consumer_policy` allows, and may be closed at `max_pending`."},
    {"slow_consumer", "warning", "connections closed",
     "The client lost messages. Make it read faster, spread its work over a queue group, or use a "
     "stream."},
    {"issuer_failed", "warning", "fetches failed",
     "Check the issuer, its `url` and its certificate. The last keys serve for 24 hours, but not "
     "after a restart of this server."},
    {"login_failed", "warning", "logins refused",
     "Correct the credentials of the client at that address, or block the address if it is not "
     "yours."},
    {"tls_failed", "warning", "handshakes failed",
     "Check that the client uses TLS, trusts this server's authority, and that both certificates "
     "are valid."},
    {"certificate_expiring", "warning", "",
     "Renew the certificate in time, then run `troupe reload`."},
    {"operator_expiring", "warning", "",
     "Renew the JWT with `nsc edit operator --expiry` in time, put it into the configuration, then "
     "run `troupe reload`."},
    {"backup_failed", "warning", "",
     "Remove the cause and run the backup again. If the directory is no longer used, run `troupe "
     "backup DIR --forget`."},
    {"temporary_store", "warning", "",
     "Save the streams with `troupe backup`, set `store_dir` to a lasting folder or volume, "
     "restart, and run `troupe restore`."},
    {"cold_store_failed", "warning", "",
     "Remove the cause; the server retries by itself. Until then readers of cold messages wait, "
     "and new messages fill the local disks."},
    {"cold_claim", "warning", "",
     "Check that all servers have the same `url` and `key`, that a share is mounted, and that no "
     "copy of this cluster runs. Only then see `troupe cold claim --help`."},
    {"cold_upload_blocked", "warning", "",
     "Remove the cause before the local disks are full. No message is dropped meanwhile."},
    {"cold_versions", "warning", "",
     "Add a lifecycle rule that expires noncurrent versions. Without one, deleted and erased "
     "messages stay in the bucket."},
    {"storage_low", "warning", "",
     "Give the largest streams `max_bytes` or `max_age`, or add space."},
    {"disk_slow", "warning", "",
     "Move the store to a faster disk, or, if a power cut may take confirmed messages, set "
     "`sync_interval` in the `jetstream` block and restart; with replicas, `troupe.sync=lazy` in "
     "the stream's metadata. Asynchronous publishers are not held up, but keep this warning on."},
    {"stream_full", "warning", "",
     "Consume or purge its messages, or raise the limit with `nats stream edit`."},
    {"source_failed", "warning", "",
     "Check that the origin stream exists and that this account can reach it."},
    {"source_blocked", "warning", "",
     "Let its consumers catch up, or raise the limit that the reason names. The messages wait in "
     "the origin, within that stream's limits."},
    {"origin_rewound", "warning", "times",
     "Find out why the origin has lost messages: an old disk, a restore, or the restart of a "
     "memory "
     "stream. The copy keeps those that it had."},
    {"consumer_stalled", "warning", "",
     "Start or repair the application that reads it, or delete the consumer if it is no longer "
     "needed."},
    {"consumer_lagging", "warning", "",
     "Add workers, fetch larger batches, or raise `max_ack_pending`. With `troupe.order_by`, "
     "look for a busy or stuck key first."},
    {"acks_dropped", "warning", "acks dropped",
     "Their messages may be delivered again. Check the load of the disk, or lower "
     "`max_ack_pending`."},
    {"dead_letters", "warning", "times",
     "Create a stream for the subject in `troupe.dead_letter`, or make room in it. Letters that "
     "wait are sent again by themselves."},
    {"option_removed", "warning", "times",
     "If that was not meant, set the key again together with `troupe.pinned=true`. It then "
     "outlasts the updates of applications."},
    {"option_ignored", "warning", "",
     "Correct or remove it, with `nats stream edit`, `nats consumer edit` or `nsc edit`."},
    {"rate_limited", "warning", "times",
     "Let the client publish less, and flush before it closes. Or raise `rate_limit`, or the tag "
     "in the JWT."},
    {"line_refused", "warning", "messages and subscriptions refused",
     "Correct the stream, consumer, import or client that has this subject or name."},
    {"mqtt_left_out", "warning", "times",
     "Change the subject, the header or the setting that the reason names."},
    {"mqtt_store", "warning", "times",
     "See `/mqttz` for the sessions that hold the most messages, and `nats stream info "
     "'$MQTT_store'` "
     "for its leader and limits."},
    {"descriptors_low", "warning", "",
     "Raise `LimitNOFILE` or `ulimit -n` and restart, or lower `max_connections`."},
    {"actor_restarted", "warning", "restarts",
     "Read the log around that time. Report it as a defect unless the machine ran out of a "
     "resource."},
    {"job_failed", "warning", "jobs",
     "If a job has thrown, report a defect unless the machine ran out of memory. If it was "
     "refused, lower the load or raise the limit of threads."},
    {"audit_lines_lost", "warning", "lines lost",
     "Free space on the disk of the audit file, or move the file to a faster one and reload."},
    {"log_lines_lost", "warning", "lines lost",
     "Check the log's disk or syslog server. Switch `trace` off, or narrow it with "
     "`trace_connections`."},
}};

} // namespace troupe::http
