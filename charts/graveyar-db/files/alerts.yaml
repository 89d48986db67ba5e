# Prometheus alert rules for one graveyar_db store, whose members the job "graveyar" scrapes.
# The chart replaces the job's selector and the beginning of the links.
groups:
  - name: graveyar-db
    rules:
      - alert: GraveyarNoLeader
        expr: absent(graveyar_store_raft_leading{job="graveyar"} == 1 or graveyar_store_cql_leading{job="graveyar"} == 1 or graveyar_restore_advancing{job="graveyar"} == 1)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'No member leads, so the store accepts no appends.'
          runbook_url: docs/operating/monitoring.md#graveyarnoleader
      - alert: GraveyarMemberDown
        expr: min by (member) (graveyar_member_active{job="graveyar"}) == 0 or up{job="graveyar"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ or $labels.member $labels.instance }} does not answer.'
          runbook_url: docs/operating/monitoring.md#graveyarmemberdown
      - alert: GraveyarMemberQuarantined
        expr: graveyar_quarantined{job="graveyar"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} is quarantined ({{ $labels.kind }}).'
          runbook_url: docs/operating/monitoring.md#graveyarmemberquarantined
      - alert: GraveyarMemberStuck
        # A change of the cause must not restart the wait.
        expr: max without (cause) (graveyar_stuck{job="graveyar"}) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is stuck, and answers only local reads.'
          runbook_url: docs/operating/monitoring.md#graveyarmemberstuck
      - alert: GraveyarMemberBehind
        expr: graveyar_store_replication_lag_entries{job="graveyar"} > 1000
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'A member is {{ $value }} entries behind the leader.'
          runbook_url: docs/operating/monitoring.md#graveyarmemberbehind
      - alert: GraveyarDiskSlow
        expr: graveyar_disk_slow_sync_seconds{job="graveyar"} > 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: 'The disk of {{ $labels.instance }} is slow: a sync takes {{ $value }} s.'
          runbook_url: docs/operating/monitoring.md#graveyardiskslow
      - alert: GraveyarDiskFull
        expr: graveyar_disk_full{job="graveyar"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The disk of {{ $labels.instance }} is below its reserve.'
          runbook_url: docs/operating/monitoring.md#graveyardiskfull
      - alert: GraveyarDiskFillingUp
        # The growth during a snapshot does not go on, so after one only the last half hour counts.
        # A function of a range also has a value for a pod that is gone, which the plain series has not.
        # The space of bundles counts as free, because they give way.
        expr: >-
          predict_linear(graveyar_disk_free_bytes{job="graveyar"}[6h], 24 * 3600) < 0
          and graveyar_disk_free_bytes{job="graveyar"}
          unless graveyar_snapshot_advancing{job="graveyar"} == 1
          unless (max_over_time(graveyar_snapshot_advancing{job="graveyar"}[6h]) == 1
          and predict_linear(graveyar_disk_free_bytes{job="graveyar"}[30m], 24 * 3600) >= 0)
          unless predict_linear(graveyar_disk_free_bytes{job="graveyar"}[6h], 24 * 3600)
          + predict_linear(graveyar_store_bundle_bytes{job="graveyar"}[6h], 24 * 3600) >= 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'The disk of {{ $labels.instance }} will be full within a day.'
          runbook_url: docs/operating/monitoring.md#graveyardiskfillingup
      - alert: GraveyarReclaimingBehind
        expr: >-
          graveyar_store_reclaim_lag_seconds{job="graveyar"} > 12 * 3600
          unless increase(graveyar_store_reclaim_worked_bytes_total{job="graveyar"}[30m]) > 0
          unless graveyar_snapshot_advancing{job="graveyar"} == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is {{ $value | humanizeDuration }} behind in freeing disk space.'
          runbook_url: docs/operating/monitoring.md#graveyarreclaimingbehind
      - alert: GraveyarCertificateExpiring
        expr: >-
          graveyar_tls_certificate_expiry_timestamp_seconds{job="graveyar"} - time() < 14 * 24 * 3600
          or graveyar_peer_tls_certificate_expiry_timestamp_seconds{job="graveyar"} - time() < 14 * 24 * 3600
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'A certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.'
          runbook_url: docs/operating/monitoring.md#graveyarcertificateexpiring
      - alert: GraveyarArchiveBehind
        # A member that receives a snapshot sees the archive as it was long ago.
        expr: >-
          (max(graveyar_archive_oldest_unarchived_seconds{job="graveyar"} unless graveyar_snapshot_advancing{job="graveyar"} == 1) > 60
          unless max(graveyar_archive_catch_up_seconds{job="graveyar"} unless graveyar_snapshot_advancing{job="graveyar"} == 1) > 0)
          or max(graveyar_archive_failing{job="graveyar"} unless graveyar_snapshot_advancing{job="graveyar"} == 1) == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'Events do not reach the archive.'
          runbook_url: docs/operating/monitoring.md#graveyararchivebehind
      - alert: GraveyarConsumerLag
        expr: max by (group) (graveyar_consumer_group_lag_seconds{job="graveyar"}) > 300
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The consumer group {{ $labels.group }} is {{ $value | humanizeDuration }} behind.'
          runbook_url: docs/operating/monitoring.md#graveyarconsumerlag
      - alert: GraveyarParkedEvents
        expr: max by (group) (graveyar_consumer_group_parked{job="graveyar"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The consumer group {{ $labels.group }} has parked events: {{ $value }}.'
          runbook_url: docs/operating/monitoring.md#graveyarparkedevents
      - alert: GraveyarProjectionLag
        expr: >-
          max by (projection) (graveyar_projection_lag_seconds{job="graveyar"}) > 300
          unless max by (projection) (graveyar_projection_stopped{job="graveyar"}) == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The server projection {{ $labels.projection }} is {{ $value | humanizeDuration }} behind.'
          runbook_url: docs/operating/monitoring.md#graveyarprojectionlag
      - alert: GraveyarProjectionFailing
        expr: max by (projection) (graveyar_projection_failing{job="graveyar"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The server projection {{ $labels.projection }} is faulted or blocked.'
          runbook_url: docs/operating/monitoring.md#graveyarprojectionfailing
      - alert: GraveyarErrors
        expr: >-
          sum(rate(graveyar_calls_total{job="graveyar",code=~"INTERNAL|UNKNOWN|DATA_LOSS|UNAVAILABLE|DEADLINE_EXCEEDED|RESOURCE_EXHAUSTED"}[5m])
          and graveyar_calls_total{job="graveyar"})
          / sum(rate(graveyar_calls_total{job="graveyar"}[5m])) > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value | humanizePercentage }} of the calls fail.'
          runbook_url: docs/operating/monitoring.md#graveyarerrors
      - alert: GraveyarDamagedData
        expr: increase(graveyar_damaged_reads_total{job="graveyar"}[15m]) > 0
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} has found damaged data on its disk.'
          runbook_url: docs/operating/monitoring.md#graveyardamageddata
      - alert: GraveyarClockWrong
        # Only an append updates the first gauge, so it is stale on a former leader and in an idle store.
        expr: >-
          (graveyar_clock_ahead_seconds{job="graveyar"} > 0 and increase(graveyar_append_events_total{job="graveyar"}[15m]) > 0)
          or graveyar_store_event_time_ahead_seconds{job="graveyar"} > 60
          or graveyar_store_clock_doubt_seconds{job="graveyar"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The clock of {{ $labels.instance }} differs from other clocks or the times of events by {{ $value | humanizeDuration }}.'
          runbook_url: docs/operating/monitoring.md#graveyarclockwrong
