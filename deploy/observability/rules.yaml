# What Prometheus is to work out of the figures of a mesh, and to tell its operators. Each alert has a
# page in runbooks; what a figure is says docs/reference/metrics.md.
groups:
  # Objectives are kept over 30 days: 99.9 % of sends get through at the first try, 99 % of acks come within
  # half a second, 99 % of events are where they are followed within half a second, and 99 % of sessions
  # are let in, and do not end by a fault of their node.
  #
  # slo_bad is what goes wrong in a second, slo_allowed what may. A quiet mesh counts as one with one a
  # second, so that nobody is woken for a handful.
  - name: starling-objectives
    interval: 30s
    rules:
      - record: starling:slo_bad:rate5m
        labels: {slo: sends}
        expr: |
          sum by (job) (rate(starling_sends_ended_total{outcome="failed"}[5m]))
          + sum by (job) (rate(starling_sends_refused_total{code=~"overloaded|internal"}[5m]))
      - record: starling:slo_allowed:rate5m
        labels: {slo: sends}
        expr: |
          0.001 * clamp_min(
            sum by (job) (rate(starling_sends_ended_total[5m]))
            + sum by (job) (rate(starling_sends_refused_total{code=~"overloaded|internal"}[5m])), 1)
      - record: starling:slo_bad:rate5m
        labels: {slo: acks}
        expr: |
          sum by (job) (rate(starling_ack_seconds_count[5m]))
          - sum by (job) (rate(starling_ack_seconds_bucket{le="0.5"}[5m]))
      - record: starling:slo_allowed:rate5m
        labels: {slo: acks}
        expr: |
          0.01 * clamp_min(
            sum by (job) (rate(starling_ack_seconds_count[5m])), 1)
      - record: starling:slo_bad:rate5m
        labels: {slo: deliveries}
        expr: |
          sum by (job) (rate(starling_relay_lag_seconds_count[5m]))
          - sum by (job) (rate(starling_relay_lag_seconds_bucket{le="0.5"}[5m]))
      - record: starling:slo_allowed:rate5m
        labels: {slo: deliveries}
        expr: |
          0.01 * clamp_min(
            sum by (job) (rate(starling_relay_lag_seconds_count[5m])), 1)
      - record: starling:slo_bad:rate5m
        labels: {slo: sessions}
        expr: |
          sum by (job) (rate(starling_sessions_refused_total{code=~"overloaded|too_many|issuer_away|internal"}[5m]))
          + sum by (job) (rate(starling_sessions_ended_total{code=~"slow_reader|internal"}[5m]))
      - record: starling:slo_allowed:rate5m
        labels: {slo: sessions}
        expr: |
          0.01 * clamp_min(
            sum by (job) (rate(starling_sessions_refused_total{code=~"overloaded|too_many|issuer_away|internal"}[5m]))
            + sum by (job) (rate(starling_sessions_opened_total[5m])), 1)
      # How many times as fast as they may do objectives lose what they have to lose.
      - record: starling:slo_burn:5m
        expr: avg_over_time(starling:slo_bad:rate5m[5m]) / avg_over_time(starling:slo_allowed:rate5m[5m])
      - record: starling:slo_burn:30m
        expr: avg_over_time(starling:slo_bad:rate5m[30m]) / avg_over_time(starling:slo_allowed:rate5m[30m])
      - record: starling:slo_burn:1h
        expr: avg_over_time(starling:slo_bad:rate5m[1h]) / avg_over_time(starling:slo_allowed:rate5m[1h])
      - record: starling:slo_burn:6h
        expr: avg_over_time(starling:slo_bad:rate5m[6h]) / avg_over_time(starling:slo_allowed:rate5m[6h])
      - record: starling:slo_burn:3d
        expr: avg_over_time(starling:slo_bad:rate5m[3d]) / avg_over_time(starling:slo_allowed:rate5m[3d])

  - name: starling-objectives-lost
    rules:
      - alert: StarlingObjectiveLost
        expr: |
          (starling:slo_burn:1h > 14.4 and starling:slo_burn:5m > 14.4)
          or (starling:slo_burn:6h > 6 and starling:slo_burn:30m > 6)
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "The objective of {{ $labels.slo }} is being lost"
          description: 'It loses what is for 30 days {{ $value | printf "%.0f" }} times too fast.'
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingObjectiveLost.md
      - alert: StarlingObjectiveMissed
        expr: starling:slo_burn:3d > 1 and starling:slo_burn:6h > 1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The objective of {{ $labels.slo }} is not met"
          description: 'Over three days {{ $value | printf "%.1f" }} times as much went wrong as may.'
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingObjectiveMissed.md

  - name: starling-mesh
    rules:
      - alert: StarlingSilent
        expr: absent(starling_info)
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "No node of the mesh gives metrics"
          description: "Either all nodes are away, or Prometheus cannot reach them."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingSilent.md
      - alert: StarlingLeaderless
        expr: max by (job) (starling_groups) - sum by (job) (starling_replicas{state="leader"}) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Groups have no leader"
          description: "The rooms of {{ $value }} groups take no messages."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingLeaderless.md
      - alert: StarlingLacksReplicas
        expr: sum by (job) (starling_groups_lacking) > 0
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "Groups lack replicas"
          description: "{{ $value }} groups have lost some of what they are to outlive, and the mesh could not make it anew."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingLacksReplicas.md
      - alert: StarlingNodeGone
        expr: max by (job) (starling_members{state="failed"}) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Nodes do not answer"
          description: "{{ $value }} nodes went without a goodbye, and are not back."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingNodeGone.md
      - alert: StarlingNotReady
        expr: starling_ready == 0 unless starling_draining == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} takes no clients"
          description: "It runs, but does not know the directory of the mesh."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingNotReady.md
      - alert: StarlingUnlinked
        expr: |
          sum by (job, instance) (starling_members{state=~"alive|draining|leaving"}) - 1
          > sum by (job, instance) (starling_links)
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} lacks links"
          description: "It should have {{ $value }}, one to each other node, and has fewer."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingUnlinked.md
      - alert: StarlingLossy
        expr: |
          rate(starling_link_packets_lost_total[10m]) / rate(starling_link_packets_total[10m]) > 0.03
          and rate(starling_link_packets_total[10m]) > 1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The link from {{ $labels.instance }} to {{ $labels.peer }} loses packets"
          description: "{{ $value | humanizePercentage }} of them are lost."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingLossy.md

  - name: starling-nodes
    rules:
      - alert: StarlingDiskFull
        expr: starling_disk_free_bytes / starling_disk_size_bytes < 0.1
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full"
          description: "{{ $value | humanizePercentage }} are free. A node whose disk is full ends."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingDiskFull.md
      - alert: StarlingDiskSlow
        expr: |
          1 - rate(starling_disk_write_seconds_bucket{le="0.0625"}[10m]) / ignoring (le) rate(starling_disk_write_seconds_count[10m]) > 0.05
          or starling_replicas{state="stalled"} > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow"
          description: "More than one in twenty durable writes takes longer than 62 ms, or they take no end."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingDiskSlow.md
      - alert: StarlingMemoryShort
        expr: process_resident_memory_bytes / go_gc_gomemlimit_bytes > 0.95 and on (job, instance) starling_info
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is short of memory"
          description: "It uses {{ $value | humanizePercentage }} of what it may, and lets nobody in when there is no more."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingMemoryShort.md
      - alert: StarlingClockOff
        expr: abs(starling_clock_seconds - timestamp(starling_clock_seconds)) > 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The clock of {{ $labels.instance }} is off"
          description: 'It is {{ $value | printf "%.1f" }} s from that of Prometheus.'
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingClockOff.md
      - alert: StarlingCertificateEnds
        expr: starling_certificate_left_seconds < 7 * 24 * 3600
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "A certificate of {{ $labels.instance }} runs out"
          description: "That of {{ $labels.setting }} is good for {{ $value | humanizeDuration }}, and was not renewed."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingCertificateEnds.md
      - alert: StarlingOneSigner
        # Only where some node depends on another one. Who signs by hand has no signer at all, and hears of CertificateEnds.
        expr: sum by (job, authority) (starling_signs) == 1 and count by (job, authority) (starling_signs) > 1
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "Only one node signs the certificates of {{ $labels.authority }}"
          description: "If it is lost no node joins there, and none renews its certificate."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingOneSigner.md

  - name: starling-waiting
    rules:
      - alert: StarlingPendingOld
        expr: starling_pending_oldest_seconds > 300
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Messages wait on {{ $labels.instance }}"
          description: "The oldest was accepted {{ $value | humanizeDuration }} ago, and its room cannot be reached."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingPendingOld.md
      - alert: StarlingHooksFail
        expr: |
          sum by (job) (rate(starling_hook_calls_total{outcome="failed"}[10m]))
          / sum by (job) (rate(starling_hook_calls_total[10m])) > 0.1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "Backends of apps do not take what they are told"
          description: "{{ $value | humanizePercentage }} of the requests to hooks fail."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingHooksFail.md
      - alert: StarlingKeysStale
        expr: starling_key_set_oldest_seconds > 3600
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} cannot fetch the keys of an identity provider"
          description: "It goes on with those of {{ $value | humanizeDuration }} ago, until they are too old."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingKeysStale.md
      - alert: StarlingBackupOld
        expr: time() - starling_backup_last_success_timestamp_seconds > 2 * 24 * 3600
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The last backup is old"
          description: "The newest that is whole began {{ $value | humanizeDuration }} ago."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingBackupOld.md
