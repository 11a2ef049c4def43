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
