# Prometheus alerting rules for HyperVerge itself. See docs/alerts.md for runbooks.
#
# The rules use the scrape jobs in docs/operations/monitoring.md. Alerts for your own monitors do not depend on them.
groups:
  - name: hyperverge
    rules:
      - alert: HyperVergeDown
        expr: up{job="hyperverge"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is down or unreachable"
          runbook: docs/alerts.md#hypervergedown

      - alert: HyperVergeResultsStopped
        expr: >-
          sum(increase(hyperverge_ingest_rows_total{outcome="stored"}[10m])) == 0
          and sum(increase(hyperverge_ingest_rows_total{outcome="stored"}[1d])) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: No check results are being received
          runbook: docs/alerts.md#hypervergeresultsstopped

      - alert: HyperVergeAgentsOffline
        expr: max(hyperverge_agents{state="lost"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} agents are offline"
          runbook: docs/alerts.md#hypervergeagentsoffline

      # A task has no series before it succeeds for the first time, so the second condition counts the tasks.
      - alert: HyperVergeTaskStuck
        expr: >-
          (time() - max by (task) (hyperverge_task_last_success_timestamp_seconds{task=~"correlator|delivery|liveness|planner"}) > 120
          or (count(count by (task) (hyperverge_task_last_success_timestamp_seconds{task=~"correlator|delivery|liveness|planner"})) or vector(0)) < 4)
          and on () time() - min(hyperverge_start_timestamp_seconds) > 300
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ if $labels.task }}The background task {{ $labels.task }} has not succeeded for {{ $value | humanizeDuration }}
            {{- else }}Only {{ $value }} of 4 background tasks have succeeded since startup{{ end }}
          runbook: docs/alerts.md#hypervergetaskstuck

      - alert: HyperVergeIngestBehind
        expr: min_over_time(hyperverge_ingest_queue_batches[5m]) > 10
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} result batches are waiting to be written to the database"
          runbook: docs/alerts.md#hypervergeingestbehind

      - alert: HyperVergeNotificationsFail
        expr: >-
          sum by (kind) (rate(notifier_notifications_sent_total{result!="accepted"}[15m]))
          / sum by (kind) (rate(notifier_notifications_sent_total[15m])) > 0.5
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value | humanizePercentage }} of {{ $labels.kind }} notification attempts are failing"
          runbook: docs/alerts.md#hypervergenotificationsfail

      - alert: HyperVergeNotificationsLate
        expr: histogram_quantile(0.9, sum by (le) (rate(hyperverge_notifier_page_delay_seconds_bucket[15m]))) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Notification delivery is taking {{ $value | humanizeDuration }}"
          runbook: docs/alerts.md#hypervergenotificationslate

      - alert: HyperVergeDeadLetters
        expr: max(hyperverge_deliveries_dead) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} notifications could not be delivered"
          runbook: docs/alerts.md#hypervergedeadletters

      - alert: HyperVergeApiErrors
        expr: sum(rate(http_requests_total{job="hyperverge", status=~"5.."}[5m])) / sum(rate(http_requests_total{job="hyperverge"}[5m])) > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of API requests are failing"
          runbook: docs/alerts.md#hypervergeapierrors

      - alert: HyperVergeBackupOverdue
        expr: time() - max(hyperverge_backup_last_success_timestamp_seconds) > (max(hyperverge_backup_max_age_seconds) > 0)
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The scheduled backup is overdue
          runbook: docs/alerts.md#hypervergebackupoverdue

      - alert: HyperVergeCertificateOrderFails
        expr: hyperverge_acme_domains_failing > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot obtain or renew an HTTPS certificate"
          runbook: docs/alerts.md#hypervergecertificateorderfails

      - alert: HyperVergeAgentCutOff
        expr: agent_link_up == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Agent {{ $labels.instance }} cannot reach the control plane"
          runbook: docs/alerts.md#hypervergeagentcutoff

      - alert: HyperVergeAgentOverloaded
        expr: sum by (instance) (rate(agent_missed_slots_total{reason="overload"}[15m])) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Agent {{ $labels.instance }} is overloaded and is missing checks"
          runbook: docs/alerts.md#hypervergeagentoverloaded

      - alert: HyperVergeAgentSpoolFull
        expr: sum by (instance) (increase(agent_results_folded_total[1h])) > 0
        labels: { severity: warning }
        annotations:
          summary: "Agent {{ $labels.instance }} dropped check result details because its disk buffer is full"
          runbook: docs/alerts.md#hypervergeagentspoolfull

      - alert: HyperVergeAssignmentsRefused
        expr: sum by (instance) (increase(agent_assignment_sets_refused_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "Agent {{ $labels.instance }} is rejecting its monitor assignments"
          runbook: docs/alerts.md#hypervergeassignmentsrefused
