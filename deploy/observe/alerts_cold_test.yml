rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: a short failure of the cold store raises no alert, and a long one does
    interval: 1m
    input_series:
      - {series: 'troupe_problems{kind="cold_store_failed", instance="short"}', values: 1x3 0x6}
      - {series: 'troupe_problems{kind="cold_store_failed", instance="a"}', values: 1x6 0x3}
      - {series: 'troupe_problems{kind="cold_claim", instance="a"}', values: 1x6 0x3}
      - {series: 'troupe_problems{kind="cold_upload_blocked", instance="a"}', values: 1x6 0x3}
      - {series: 'troupe_problems{kind="cold_versions", instance="a"}', values: 1x6 0x3}
      - {series: 'troupe_problems{kind="cold_object_bad", instance="a"}', values: 1x6 0x3}
    alert_rule_test:
      - {alertname: TroupeColdStoreFailed, eval_time: 3m}
      - {alertname: TroupeColdStoreFailed, eval_time: 8m}
      - alertname: TroupeColdStoreFailed
        eval_time: 5m
        exp_alerts:
          - exp_labels: {kind: cold_store_failed, instance: a, severity: warning}
            exp_annotations:
              summary: "a: The cold store fails"
              runbook_url: docs/troubleshooting.md#cold_store_failed
      - alertname: TroupeColdClaim
        eval_time: 5m
        exp_alerts:
          - exp_labels: {kind: cold_claim, instance: a, severity: warning}
            exp_annotations:
              summary: "a: The cold store lacks this cluster's claim, or has a foreign one"
              runbook_url: docs/troubleshooting.md#cold_claim
      - alertname: TroupeColdUploadBlocked
        eval_time: 5m
        exp_alerts:
          - exp_labels: {kind: cold_upload_blocked, instance: a, severity: warning}
            exp_annotations:
              summary: "a: A stream cannot upload its old messages"
              runbook_url: docs/troubleshooting.md#cold_upload_blocked
      - alertname: TroupeColdVersions
        eval_time: 0m
        exp_alerts:
          - exp_labels: {kind: cold_versions, instance: a, severity: warning}
            exp_annotations:
              summary: "a: The cold store keeps deleted objects"
              runbook_url: docs/troubleshooting.md#cold_versions
      - alertname: TroupeColdObjectBad
        eval_time: 0m
        exp_alerts:
          - exp_labels: {kind: cold_object_bad, instance: a, severity: critical}
            exp_annotations:
              summary: "a: A stream cannot read cold messages"
              runbook_url: docs/troubleshooting.md#cold_object_bad
