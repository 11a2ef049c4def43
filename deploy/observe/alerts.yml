# The server decides what is a problem, so these alerts agree with its dashboard. An event is a problem for 5 minutes:
# with `for: 6m` only events that repeat raise an alert.
groups:
  - name: troupe
    rules:
      - alert: TroupeDown
        expr: up{job="troupe"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: The server does not answer"
          runbook_url: docs/troubleshooting.md#down
      - alert: TroupeUnresponsive
        expr: troupe_problems{kind="unresponsive"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A part of the server does not answer"
          runbook_url: docs/troubleshooting.md#unresponsive
      - alert: TroupeStuckJob
        expr: troupe_problems{kind="stuck_job"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A job waits for a disk or service that does not answer"
          runbook_url: docs/troubleshooting.md#stuck_job
      - alert: TroupeCertificateExpired
        expr: troupe_problems{kind="certificate_expired"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A certificate has expired"
          runbook_url: docs/troubleshooting.md#certificate_expired
      - alert: TroupeOperatorExpired
        expr: troupe_problems{kind="operator_expired"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: An operator JWT has expired"
          runbook_url: docs/troubleshooting.md#operator_expired
      - alert: TroupeStorageFull
        expr: troupe_problems{kind="storage_full"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: JetStream has reached a storage limit"
          runbook_url: docs/troubleshooting.md#storage_full
      - alert: TroupeStreamFailed
        expr: troupe_problems{kind="stream_failed"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A stream is offline or cannot write"
          runbook_url: docs/troubleshooting.md#stream_failed
      - alert: TroupeMessagesLost
        expr: troupe_problems{kind="messages_lost"} > 0
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A stream has lost messages to damage on the disk"
          runbook_url: docs/troubleshooting.md#messages_lost
      - alert: TroupeConsumersDamaged
        expr: troupe_problems{kind="consumers_damaged"} > 0
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A stream has lost state of its consumers to damage on the disk"
          runbook_url: docs/troubleshooting.md#consumers_damaged
      - alert: TroupeColdObjectBad
        expr: troupe_problems{kind="cold_object_bad"} > 0
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A stream cannot read cold messages"
          runbook_url: docs/troubleshooting.md#cold_object_bad
      - alert: TroupeStreamQuarantined
        expr: troupe_problems{kind="stream_quarantined"} > 0
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A stream is in the quarantine and is not served"
          runbook_url: docs/troubleshooting.md#stream_quarantined
      - alert: TroupeStreamStoredTwice
        expr: troupe_problems{kind="stream_stored_twice"} > 0
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A stream is stored twice, and the older one is not served"
          runbook_url: docs/troubleshooting.md#stream_stored_twice
      - alert: TroupeStreamsNotImported
        expr: troupe_problems{kind="streams_not_imported"} > 0
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: Streams of nats-server are not served"
          runbook_url: docs/troubleshooting.md#streams_not_imported
      - alert: TroupeStreamStartedEmpty
        expr: troupe_problems{kind="stream_started_empty"} > 0
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A stream has lost its only replica and has started empty"
          runbook_url: docs/troubleshooting.md#stream_started_empty
      - alert: TroupeSecondJetStream
        expr: troupe_problems{kind="second_jetstream"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: Another server has JetStream and does not replicate with this one"
          runbook_url: docs/troubleshooting.md#second_jetstream
      - alert: TroupeClusterConflict
        expr: troupe_problems{kind="cluster_conflict"} > 0
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: Two JetStream clusters with streams have met"
          runbook_url: docs/troubleshooting.md#cluster_conflict
      - alert: TroupeOldStore
        expr: troupe_problems{kind="old_store"} > 0
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A server has run on an old copy of its store"
          runbook_url: docs/troubleshooting.md#old_store
      - alert: TroupeDuplicateServer
        expr: troupe_problems{kind="duplicate_server"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: Two running JetStream servers have one identity"
          runbook_url: docs/troubleshooting.md#duplicate_server
      - alert: TroupeLevelTooLow
        expr: troupe_problems{kind="level_too_low"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: The JetStream cluster's protocol level is too low for this release"
          runbook_url: docs/troubleshooting.md#level_too_low
      - alert: TroupeMetaFailed
        expr: troupe_problems{kind="meta_failed"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: The server's member of the meta group has failed"
          runbook_url: docs/troubleshooting.md#meta_failed
      - alert: TroupeLinkDown
        expr: troupe_problems{kind="link_down"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A route, leaf node or gateway is down"
          runbook_url: docs/troubleshooting.md#link_down
      - alert: TroupeClusterWaiting
        expr: troupe_problems{kind="cluster_waiting"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: JetStream waits for other servers to form its cluster"
          runbook_url: docs/troubleshooting.md#cluster_waiting
      - alert: TroupeNoMetaLeader
        expr: troupe_problems{kind="no_meta_leader"} > 0
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: The JetStream cluster has no meta leader"
          runbook_url: docs/troubleshooting.md#no_meta_leader
      - alert: TroupeNoStreamLeader
        expr: troupe_problems{kind="no_stream_leader"} > 0
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A stream has no leader"
          runbook_url: docs/troubleshooting.md#no_stream_leader
      - alert: TroupeConnectionLimit
        expr: troupe_problems{kind="connection_limit"} > 0
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: A connection limit refuses clients"
          runbook_url: docs/troubleshooting.md#connection_limit
      - alert: TroupeReloadFailed
        expr: troupe_problems{kind="reload_failed"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The last reload was refused"
          runbook_url: docs/troubleshooting.md#reload_failed
      - alert: TroupeForeignJetStream
        expr: troupe_problems{kind="foreign_jetstream"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A connected nats-server has a JetStream of its own"
          runbook_url: docs/troubleshooting.md#foreign_jetstream
      - alert: TroupeHubNotExtended
        expr: troupe_problems{kind="hub_not_extended"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A leaf node has its hub's JetStream domain and does not extend the hub"
          runbook_url: docs/troubleshooting.md#hub_not_extended
      - alert: TroupeClockSkew
        expr: troupe_problems{kind="clock_skew"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: No majority of the JetStream cluster shares this server's time"
          runbook_url: docs/troubleshooting.md#clock_skew
      - alert: TroupeJetStreamPeerDown
        expr: troupe_problems{kind="jetstream_peer_down"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Another server of the JetStream cluster is out of reach"
          runbook_url: docs/troubleshooting.md#jetstream_peer_down
      - alert: TroupeReadFailed
        expr: troupe_problems{kind="read_failed"} > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A stream cannot read messages from the disk"
          runbook_url: docs/troubleshooting.md#read_failed
      - alert: TroupeIdsLost
        expr: troupe_problems{kind="ids_lost"} > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A stream may lack message ids"
          runbook_url: docs/troubleshooting.md#ids_lost
      - alert: TroupePossibleLoss
        expr: troupe_problems{kind="possible_loss"} > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A stream may have lost confirmed messages"
          runbook_url: docs/troubleshooting.md#possible_loss
      - alert: TroupeReplicaDamaged
        expr: troupe_problems{kind="replica_damaged"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A replica is damaged and not repaired yet"
          runbook_url: docs/troubleshooting.md#replica_damaged
      - alert: TroupeReplicaRepaired
        expr: troupe_problems{kind="replica_repaired"} > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A replica was damaged on the disk and is repaired"
          runbook_url: docs/troubleshooting.md#replica_repaired
      - alert: TroupeReplicaBehind
        expr: troupe_problems{kind="replica_behind"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A replica is not current"
          runbook_url: docs/troubleshooting.md#replica_behind
      - alert: TroupeTooFewReplicas
        expr: troupe_problems{kind="too_few_replicas"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A stream has fewer replicas than it asks for"
          runbook_url: docs/troubleshooting.md#too_few_replicas
      - alert: TroupeStreamsClosed
        expr: troupe_problems{kind="streams_closed"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Stored streams stay closed, since their account has no JetStream"
          runbook_url: docs/troubleshooting.md#streams_closed
      - alert: TroupeSubjectsOverlap
        expr: troupe_problems{kind="subjects_overlap"} > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Two streams store and confirm the same messages"
          runbook_url: docs/troubleshooting.md#subjects_overlap
      - alert: TroupeHandoverFailed
        expr: troupe_problems{kind="handover_failed"} > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A stream has dropped unconfirmed messages while its leader changed"
          runbook_url: docs/troubleshooting.md#handover_failed
      - alert: TroupeServerRemoved
        expr: troupe_problems{kind="server_removed"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The server was removed from its JetStream cluster"
          runbook_url: docs/troubleshooting.md#server_removed
      - alert: TroupeLogDamaged
        expr: troupe_problems{kind="log_damaged"} > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The log of the server's replicas was damaged on the disk"
          runbook_url: docs/troubleshooting.md#log_damaged
      - alert: TroupeReplicationRefused
        expr: troupe_problems{kind="replication_refused"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Replication refuses messages of another server"
          runbook_url: docs/troubleshooting.md#replication_refused
      - alert: TroupeLinkLost
        expr: troupe_problems{kind="link_lost"} > 0
        for: 6m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A link was interrupted or flaps"
          runbook_url: docs/troubleshooting.md#link_lost
      - alert: TroupeLinkClosed
        expr: troupe_problems{kind="link_closed"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Another server has left"
          runbook_url: docs/troubleshooting.md#link_closed
      - alert: TroupeClientLagging
        expr: troupe_problems{kind="client_lagging"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A client does not keep up with its messages"
          runbook_url: docs/troubleshooting.md#client_lagging
      - alert: TroupeSlowConsumer
        expr: troupe_problems{kind="slow_consumer"} > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A client was closed for not reading"
          runbook_url: docs/troubleshooting.md#slow_consumer
      - alert: TroupeIssuerFailed
        expr: troupe_problems{kind="issuer_failed"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The keys of an issuer cannot be fetched"
          runbook_url: docs/troubleshooting.md#issuer_failed
      - alert: TroupeLoginFailed
        expr: troupe_problems{kind="login_failed"} > 0
        for: 6m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Logins fail"
          runbook_url: docs/troubleshooting.md#login_failed
      - alert: TroupeTlsFailed
        expr: troupe_problems{kind="tls_failed"} > 0
        for: 6m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: TLS handshakes fail"
          runbook_url: docs/troubleshooting.md#tls_failed
      - alert: TroupeCertificateExpiring
        expr: troupe_problems{kind="certificate_expiring"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A certificate expires within 14 days"
          runbook_url: docs/troubleshooting.md#certificate_expiring
      - alert: TroupeOperatorExpiring
        expr: troupe_problems{kind="operator_expiring"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: An operator JWT expires within 14 days"
          runbook_url: docs/troubleshooting.md#operator_expiring
      - alert: TroupeBackupFailed
        expr: troupe_problems{kind="backup_failed"} > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A backup has failed"
          runbook_url: docs/troubleshooting.md#backup_failed
      - alert: TroupeTemporaryStore
        expr: troupe_problems{kind="temporary_store"} > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Streams are stored in a temporary folder"
          runbook_url: docs/troubleshooting.md#temporary_store
      - alert: TroupeColdStoreFailed
        expr: troupe_problems{kind="cold_store_failed"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The cold store fails"
          runbook_url: docs/troubleshooting.md#cold_store_failed
      - alert: TroupeColdClaim
        expr: troupe_problems{kind="cold_claim"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The cold store lacks this cluster's claim, or has a foreign one"
          runbook_url: docs/troubleshooting.md#cold_claim
      - alert: TroupeColdUploadBlocked
        expr: troupe_problems{kind="cold_upload_blocked"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A stream cannot upload its old messages"
          runbook_url: docs/troubleshooting.md#cold_upload_blocked
      - alert: TroupeColdVersions
        expr: troupe_problems{kind="cold_versions"} > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The cold store keeps deleted objects"
          runbook_url: docs/troubleshooting.md#cold_versions
      - alert: TroupeStorageLow
        expr: troupe_problems{kind="storage_low"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: JetStream is running out of space"
          runbook_url: docs/troubleshooting.md#storage_low
      - alert: TroupeDiskSlow
        expr: troupe_problems{kind="disk_slow"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Publishers mostly wait for the disk"
          runbook_url: docs/troubleshooting.md#disk_slow
      - alert: TroupeStreamFull
        expr: troupe_problems{kind="stream_full"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A stream is full and refuses messages"
          runbook_url: docs/troubleshooting.md#stream_full
      - alert: TroupeSourceFailed
        expr: troupe_problems{kind="source_failed"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A mirror or source cannot read its origin"
          runbook_url: docs/troubleshooting.md#source_failed
      - alert: TroupeSourceBlocked
        expr: troupe_problems{kind="source_blocked"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A mirror or source cannot store its origin's messages"
          runbook_url: docs/troubleshooting.md#source_blocked
      - alert: TroupeOriginRewound
        expr: troupe_problems{kind="origin_rewound"} > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The origin of a mirror or source has lost messages"
          runbook_url: docs/troubleshooting.md#origin_rewound
      - alert: TroupeConsumerStalled
        expr: troupe_problems{kind="consumer_stalled"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A JetStream consumer makes no progress"
          runbook_url: docs/troubleshooting.md#consumer_stalled
      - alert: TroupeConsumerLagging
        expr: troupe_problems{kind="consumer_lagging"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A JetStream consumer lags"
          runbook_url: docs/troubleshooting.md#consumer_lagging
      - alert: TroupeAcksDropped
        expr: troupe_problems{kind="acks_dropped"} > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A JetStream consumer drops acks"
          runbook_url: docs/troubleshooting.md#acks_dropped
      - alert: TroupeDeadLetters
        expr: troupe_problems{kind="dead_letters"} > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Dead letters wait or are lost"
          runbook_url: docs/troubleshooting.md#dead_letters
      - alert: TroupeOptionRemoved
        expr: troupe_problems{kind="option_removed"} > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: An update has removed an option of a stream or consumer"
          runbook_url: docs/troubleshooting.md#option_removed
      - alert: TroupeOptionIgnored
        expr: troupe_problems{kind="option_ignored"} > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: An option of a stream, consumer or JWT has no effect"
          runbook_url: docs/troubleshooting.md#option_ignored
      - alert: TroupeRateLimited
        expr: troupe_problems{kind="rate_limited"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A rate limit paces a publisher"
          runbook_url: docs/troubleshooting.md#rate_limited
      - alert: TroupeLineRefused
        expr: troupe_problems{kind="line_refused"} > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Messages or subscriptions do not fit a protocol line"
          runbook_url: docs/troubleshooting.md#line_refused
      - alert: TroupeMqttLeftOut
        expr: troupe_problems{kind="mqtt_left_out"} > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: MQTT clients miss messages or parts of them"
          runbook_url: docs/troubleshooting.md#mqtt_left_out
      - alert: TroupeMqttStore
        expr: troupe_problems{kind="mqtt_store"} > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: MQTT sessions or retained messages are not stored or served"
          runbook_url: docs/troubleshooting.md#mqtt_store
      - alert: TroupeDescriptorsLow
        expr: troupe_problems{kind="descriptors_low"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: File descriptors are running out"
          runbook_url: docs/troubleshooting.md#descriptors_low
      - alert: TroupeActorRestarted
        expr: troupe_problems{kind="actor_restarted"} > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: An actor failed and was restarted"
          runbook_url: docs/troubleshooting.md#actor_restarted
      - alert: TroupeJobFailed
        expr: troupe_problems{kind="job_failed"} > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: A job has thrown or was refused"
          runbook_url: docs/troubleshooting.md#job_failed
      - alert: TroupeAuditLinesLost
        expr: troupe_problems{kind="audit_lines_lost"} > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The audit log loses lines"
          runbook_url: docs/troubleshooting.md#audit_lines_lost
      - alert: TroupeLogLinesLost
        expr: troupe_problems{kind="log_lines_lost"} > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: The log loses lines"
          runbook_url: docs/troubleshooting.md#log_lines_lost
  # Trends, which no single survey of a server shows.
  - name: troupe-replication
    rules:
      - alert: TroupeFollowerLags
        expr: troupe_raft_peer_groups_behind > 0 and troupe_raft_peer_up == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Replicas on {{ $labels.peer }} do not keep up"
          runbook_url: docs/guides/replicas.md#watching-it
      # More than three for each group: creating a stream or a rolling restart takes fewer. Short-lived streams count too.
      - alert: TroupeLeadersFlap
        expr: increase(troupe_raft_elections_won_total[15m]) > 3 * sum without (role) (troupe_raft_groups)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: Leaders keep changing"
          runbook_url: docs/guides/replicas.md#watching-it
  - name: troupe-backup
    rules:
      # One server saves its whole cluster, so the newest time counts, also that of a server which is down.
      # The 25 hours suit a daily backup.
      - alert: TroupeBackupOld
        expr: >
          time() - (
            max without (instance, pod) (last_over_time(troupe_jetstream_backup_time_seconds{cluster_name!=""}[7d]))
            or troupe_jetstream_backup_time_seconds{cluster_name=""}
          ) > 25 * 3600
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ or $labels.cluster_name $labels.instance }}: There is no good backup of the last 25 hours"
          runbook_url: docs/guides/backup.md#the-age-of-the-last-backup
