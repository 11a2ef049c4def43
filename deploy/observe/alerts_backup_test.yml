rule_files: [alerts.yml]
evaluation_interval: 1h  # a day in steps of a minute takes too long
tests:
  - name: one server's backups count for its cluster alone, and age while it is down
    interval: 1h
    input_series:
      - {series: 'troupe_jetstream_backup_time_seconds{cluster_name="west", instance="saved once"}', values: 1+0x27}
      - {series: 'troupe_jetstream_backup_time_seconds{cluster_name="west", instance="saves"}', values: 1+3600x27}
      - {series: 'troupe_jetstream_backup_time_seconds{cluster_name="east", instance="down"}', values: 1 stale}
      - {series: 'troupe_jetstream_backup_time_seconds{instance="single"}', values: 1+3600x27}
      - {series: 'troupe_jetstream_backup_time_seconds{instance="failing"}', values: 0+0x27}
    alert_rule_test:
      - {alertname: TroupeBackupOld, eval_time: 26h}
      - alertname: TroupeBackupOld
        eval_time: 27h
        exp_alerts:
          - exp_labels: {cluster_name: east, severity: warning}
            exp_annotations:
              summary: "east: There is no good backup of the last 25 hours"
              runbook_url: docs/guides/backup.md#the-age-of-the-last-backup
          - exp_labels: {instance: failing, severity: warning}
            exp_annotations:
              summary: "failing: There is no good backup of the last 25 hours"
              runbook_url: docs/guides/backup.md#the-age-of-the-last-backup
  - name: a failed run raises an alert at once, and a good one ends it
    interval: 1h
    input_series:
      - {series: 'troupe_problems{kind="backup_failed", instance="a"}', values: 0 1 0}
    alert_rule_test:
      - alertname: TroupeBackupFailed
        eval_time: 1h
        exp_alerts:
          - exp_labels: {kind: backup_failed, instance: a, severity: warning}
            exp_annotations:
              summary: "a: A backup has failed"
              runbook_url: docs/troubleshooting.md#backup_failed
      - {alertname: TroupeBackupFailed, eval_time: 2h}
