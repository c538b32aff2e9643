# promtool test rules alerts-test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 1m

tests:
  - name: nothing is wrong
    interval: 1m
    input_series:
      - { series: 'up{job="hyperverge", instance="a"}', values: "1x60" }
      - { series: 'hyperverge_ingest_rows_total{outcome="stored"}', values: "0+600x60" }
      - { series: 'hyperverge_agents{state="lost"}', values: "0x60" }
      - { series: 'hyperverge_start_timestamp_seconds', values: "0x60" }
      - { series: 'hyperverge_task_last_success_timestamp_seconds{task="correlator"}', values: "0+60x60" }
      - { series: 'hyperverge_task_last_success_timestamp_seconds{task="delivery"}', values: "0+60x60" }
      - { series: 'hyperverge_task_last_success_timestamp_seconds{task="liveness"}', values: "0+60x60" }
      - { series: 'hyperverge_task_last_success_timestamp_seconds{task="planner"}', values: "0+60x60" }
      - { series: 'hyperverge_ingest_queue_batches', values: "0 30 0 2x57" }
      - { series: 'notifier_notifications_sent_total{kind="email", result="accepted"}', values: "0+10x60" }
      - { series: 'notifier_notifications_sent_total{kind="email", result="failed"}', values: "0+1x60" }
      - { series: 'hyperverge_deliveries_dead', values: "0x60" }
      - { series: 'http_requests_total{job="hyperverge", status="200"}', values: "0+600x60" }
      - { series: 'http_requests_total{job="hyperverge", status="503"}', values: "0+1x60" }
      - { series: 'agent_link_up{instance="b"}', values: "1x20 0x5 1x35" }
      - { series: 'agent_missed_slots_total{instance="b", reason="overload"}', values: "0x60" }
      - { series: 'agent_missed_slots_total{instance="b", reason="stopped"}', values: "0+1x60" }
      - { series: 'agent_results_folded_total{instance="b", kind="ok"}', values: "0x60" }
      - { series: 'agent_assignment_sets_refused_total{instance="b"}', values: "0x60" }
    promql_expr_test:
      - { expr: 'count(ALERTS{alertstate="firing"})', eval_time: 55m, exp_samples: [] }

  - name: everything is wrong
    interval: 1m
    input_series:
      - { series: 'up{job="hyperverge", instance="a"}', values: "0x60" }
      - { series: 'hyperverge_ingest_rows_total{outcome="stored"}', values: "0+600x40 24000x20" }
      - { series: 'hyperverge_agents{state="lost"}', values: "2x60" }
      - { series: 'hyperverge_start_timestamp_seconds', values: "0x60" }
      - { series: 'hyperverge_task_last_success_timestamp_seconds{task="planner"}', values: "0+60x30 1800x30" }
      - { series: 'hyperverge_task_last_success_timestamp_seconds{task="correlator"}', values: "0+60x60" }
      - { series: 'hyperverge_task_last_success_timestamp_seconds{task="liveness"}', values: "0+60x60" }
      - { series: 'hyperverge_ingest_queue_batches', values: "30x60" }
      - { series: 'notifier_notifications_sent_total{kind="email", result="accepted"}', values: "0+10x60" }
      - { series: 'notifier_notifications_sent_total{kind="slack", result="rejected"}', values: "0+1x60" }
      - { series: 'hyperverge_notifier_page_delay_seconds_bucket{le="60"}', values: "0x60" }
      - { series: 'hyperverge_notifier_page_delay_seconds_bucket{le="300"}', values: "0+1x60" }
      - { series: 'hyperverge_notifier_page_delay_seconds_bucket{le="+Inf"}', values: "0+1x60" }
      - { series: 'hyperverge_deliveries_dead', values: "3x60" }
      - { series: 'http_requests_total{job="hyperverge", status="200"}', values: "0+10x60" }
      - { series: 'http_requests_total{job="hyperverge", status="503"}', values: "0+10x60" }
      - { series: 'agent_link_up{instance="b"}', values: "0x60" }
      - { series: 'agent_missed_slots_total{instance="b", reason="overload"}', values: "0+5x60" }
      - { series: 'agent_results_folded_total{instance="b", kind="ok"}', values: "0+5x60" }
      - { series: 'agent_assignment_sets_refused_total{instance="b"}', values: "0+1x60" }
    alert_rule_test:
      - alertname: HyperVergeTaskStuck
        eval_time: 55m
        exp_alerts:
          - exp_labels: { severity: critical, task: planner }
            exp_annotations:
              summary: The background task planner has not succeeded for 25m 0s
              runbook: docs/alerts.md#hypervergetaskstuck
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: Only 3 of 4 background tasks have succeeded since startup
              runbook: docs/alerts.md#hypervergetaskstuck
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 55m
        exp_samples:
          - { labels: '{alertname="HyperVergeDown"}', value: 1 }
          - { labels: '{alertname="HyperVergeResultsStopped"}', value: 1 }
          - { labels: '{alertname="HyperVergeAgentsOffline"}', value: 1 }
          - { labels: '{alertname="HyperVergeTaskStuck"}', value: 2 }
          - { labels: '{alertname="HyperVergeIngestBehind"}', value: 1 }
          - { labels: '{alertname="HyperVergeNotificationsFail"}', value: 1 }
          - { labels: '{alertname="HyperVergeNotificationsLate"}', value: 1 }
          - { labels: '{alertname="HyperVergeDeadLetters"}', value: 1 }
          - { labels: '{alertname="HyperVergeApiErrors"}', value: 1 }
          - { labels: '{alertname="HyperVergeAgentCutOff"}', value: 1 }
          - { labels: '{alertname="HyperVergeAgentOverloaded"}', value: 1 }
          - { labels: '{alertname="HyperVergeAgentSpoolFull"}', value: 1 }
          - { labels: '{alertname="HyperVergeAssignmentsRefused"}', value: 1 }

  - name: backups stop, and are later turned off
    interval: 1m
    input_series:
      - { series: hyperverge_backup_last_success_timestamp_seconds, values: "0+60x30 1800x90" }
      - { series: hyperverge_backup_max_age_seconds, values: "600x70 0x50" }
    promql_expr_test:
      - { expr: 'count(ALERTS{alertstate="firing", alertname="HyperVergeBackupOverdue"})', eval_time: 30m, exp_samples: [] }
      - { expr: 'count(ALERTS{alertstate="firing", alertname="HyperVergeBackupOverdue"})', eval_time: 65m, exp_samples: [{ value: 1 }] }
      - { expr: 'count(ALERTS{alertstate="firing", alertname="HyperVergeBackupOverdue"})', eval_time: 110m, exp_samples: [] }

  - name: certificate orders keep failing
    interval: 1m
    input_series:
      - { series: hyperverge_acme_domains_failing, values: "1x70" }
    promql_expr_test:
      - { expr: 'count(ALERTS{alertstate="firing", alertname="HyperVergeCertificateOrderFails"})', eval_time: 30m, exp_samples: [] }
      - { expr: 'count(ALERTS{alertstate="firing", alertname="HyperVergeCertificateOrderFails"})', eval_time: 65m, exp_samples: [{ value: 1 }] }
