rule_files: [alerts.yml]
tests:
  - name: a restart raises no alert, an outage does
    interval: 1m
    input_series:
      - {series: 'up{job="troupe", instance="a"}', values: 1 0 1 0 0}
      - {series: 'up{job="other", instance="b"}', values: 0 0 0 0 0}
    alert_rule_test:
      - {alertname: TroupeDown, eval_time: 1m}
      - alertname: TroupeDown
        eval_time: 4m
        exp_alerts:
          - exp_labels: {job: troupe, instance: a, severity: critical}
            exp_annotations:
              summary: "a: The server does not answer"
              runbook_url: docs/troubleshooting.md#down
  - name: one mistyped password raises no alert, a loop does
    interval: 1m
    input_series:
      - {series: 'troupe_problems{kind="login_failed", instance="once"}', values: 1 1 1 1 1 1 0}
      - {series: 'troupe_problems{kind="login_failed", instance="loop"}', values: 1 1 1 1 1 1 1}
    alert_rule_test:
      - {alertname: TroupeLoginFailed, eval_time: 5m}
      - alertname: TroupeLoginFailed
        eval_time: 6m
        exp_alerts:
          - exp_labels: {kind: login_failed, instance: loop, severity: warning}
            exp_annotations:
              summary: "loop: Logins fail"
              runbook_url: docs/troubleshooting.md#login_failed
  - name: a client that lost messages raises an alert at once
    interval: 1m
    input_series:
      - {series: 'troupe_problems{kind="slow_consumer", instance="a"}', values: 0 1 0}
    alert_rule_test:
      - alertname: TroupeSlowConsumer
        eval_time: 1m
        exp_alerts:
          - exp_labels: {kind: slow_consumer, instance: a, severity: warning}
            exp_annotations:
              summary: "a: A client was closed for not reading"
              runbook_url: docs/troubleshooting.md#slow_consumer
      - {alertname: TroupeSlowConsumer, eval_time: 2m}
  - name: a follower raises an alert if it is up and stays behind
    interval: 1m
    input_series:
      - {series: 'troupe_raft_peer_groups_behind{instance="a", peer="slow"}', values: 2+0x12}
      - {series: 'troupe_raft_peer_up{instance="a", peer="slow"}', values: 1+0x12}
      - {series: 'troupe_raft_peer_groups_behind{instance="a", peer="down"}', values: 2+0x12}
      - {series: 'troupe_raft_peer_up{instance="a", peer="down"}', values: 0+0x12}
      - {series: 'troupe_raft_peer_groups_behind{instance="a", peer="restarted"}', values: 2+0x5 0+0x6}
      - {series: 'troupe_raft_peer_up{instance="a", peer="restarted"}', values: 1+0x12}
    alert_rule_test:
      - {alertname: TroupeFollowerLags, eval_time: 5m}
      - alertname: TroupeFollowerLags
        eval_time: 11m
        exp_alerts:
          - exp_labels: {instance: a, peer: slow, severity: warning}
            exp_annotations:
              summary: "a: Replicas on slow do not keep up"
              runbook_url: docs/guides/replicas.md#watching-it
  - name: a rolling restart raises no alert, elections without end do
    interval: 1m
    input_series:
      - {series: 'troupe_raft_elections_won_total{instance="rolling"}', values: 0+0x10 100 200+0x30}
      - {series: 'troupe_raft_groups{instance="rolling", role="leader"}', values: 100+0x40}
      - {series: 'troupe_raft_elections_won_total{instance="flapping"}', values: 0+50x40}
      - {series: 'troupe_raft_groups{instance="flapping", role="leader"}', values: 30+0x40}
      - {series: 'troupe_raft_groups{instance="flapping", role="follower"}', values: 70+0x40}
    alert_rule_test:
      - alertname: TroupeLeadersFlap
        eval_time: 26m
        exp_alerts:
          - exp_labels: {instance: flapping, severity: warning}
            exp_annotations:
              summary: "flapping: Leaders keep changing"
              runbook_url: docs/guides/replicas.md#watching-it
  - name: a quick repair raises one alert, for the disk
    interval: 1m
    input_series:
      - {series: 'troupe_problems{kind="replica_damaged", instance="a"}', values: 0 1 0}
      - {series: 'troupe_problems{kind="replica_repaired", instance="a"}', values: 0 0 1}
    alert_rule_test:
      - {alertname: TroupeReplicaDamaged, eval_time: 1m}
      - alertname: TroupeReplicaRepaired
        eval_time: 2m
        exp_alerts:
          - exp_labels: {kind: replica_repaired, instance: a, severity: warning}
            exp_annotations:
              summary: "a: A replica was damaged on the disk and is repaired"
              runbook_url: docs/troubleshooting.md#replica_repaired
