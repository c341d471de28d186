# Prometheus recording and alerting rules. Each alert has a page in runbooks/.
# docs/reference/metrics.md describes the metrics.
groups:
  # Service level objectives (SLOs), over 30 days: 99.9% of sends succeed on the first attempt, 99% of acks
  # arrive within 0.5 s, 99% of events reach the subscriber's node within 0.5 s, and 99% of sessions
  # are accepted and are not ended by a node fault.
  #
  # slo_bad is the failures per second, and slo_allowed is the error budget per second. The budget assumes
  # at least one request per second, so that a few failures in a quiet cluster do not page anyone.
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
      # Burn rate: failures as a multiple of the error budget.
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
          summary: "The {{ $labels.slo }} SLO is burning its error budget fast"
          description: 'The 30-day error budget is being used at {{ $value | printf "%.0f" }} times the allowed rate.'
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingObjectiveLost.md
      - alert: StarlingObjectiveMissed
        expr: starling:slo_burn:3d > 1 and starling:slo_burn:6h > 1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The {{ $labels.slo }} SLO is not met"
          description: 'Failures over the last three days were {{ $value | printf "%.1f" }} times the error budget.'
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingObjectiveMissed.md

  - name: starling-mesh
    rules:
      - alert: StarlingSilent
        # The backup metric finds the clusters of the last day. Sites lack it, so a cut uplink does not page.
        expr: |
          (count by (job) (count_over_time(starling_last_backup_timestamp_seconds[1d])) unless on (job) starling_info)
          or on () absent(starling_info)
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "No metrics from any node{{ with $labels.job }} of {{ . }}{{ end }}"
          description: "Either all nodes are down, or Prometheus cannot reach them."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingSilent.md
      - alert: StarlingLeaderless
        expr: max by (job) (starling_groups) - sum by (job) (starling_replicas{state="leader"}) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Raft groups have no leader"
          description: "Rooms in {{ $value }} groups cannot accept messages."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingLeaderless.md
      - alert: StarlingLacksReplicas
        expr: sum by (job) (starling_groups_lacking) > 0
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "Raft groups are under-replicated"
          description: "{{ $value }} groups are missing replicas that the cluster could not rebuild."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingLacksReplicas.md
      - alert: StarlingReplicaNotGaining
        expr: sum by (job, peer) (starling_replicas_not_gaining) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "Node {{ $labels.peer }} does not catch up"
          description: "Its replicas of {{ $value }} groups are behind their leaders, and are not getting closer."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingReplicaNotGaining.md
      - alert: StarlingFilesLost
        expr: sum by (job) (starling_files_at_risk{state="lost"}) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "Attachments are lost"
          description: "{{ $value }} files have no intact copy."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingFilesLost.md
      - alert: StarlingFilesLackCopies
        expr: sum by (job) (starling_files_at_risk{state=~"under_replicated|unreachable"}) > 0
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "Attachments have too few copies"
          description: "{{ $value }} files have too few reachable copies, or none."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingFilesLackCopies.md
      - alert: StarlingBucketUnreachable
        expr: sum by (job) (starling_file_bucket_unreachable) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "The bucket for attachments is unreachable"
          description: "{{ $value }} nodes cannot reach the bucket."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingBucketUnreachable.md
      - alert: StarlingNodeGone
        expr: max by (job) (starling_members{state="failed"}) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Nodes are unreachable"
          description: "{{ $value }} nodes failed and have not returned."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingNodeGone.md
      - alert: StarlingSiteOffline
        expr: min by (job, site) (starling_site_offline_seconds) > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "Site {{ $labels.site }} is offline"
          description: "Its last contact was {{ $value | humanizeDuration }} ago. It may still be accepting messages."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingSiteOffline.md
      - alert: StarlingNotReady
        expr: starling_ready == 0 unless starling_draining == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is not ready"
          description: "The node is running, but rejects clients because it has not loaded the directory."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingNotReady.md
      - alert: StarlingUnlinked
        expr: |
          sum by (job, instance) (starling_members{state=~"alive|draining|leaving"}) - 1
          > sum by (job, instance) (starling_links)
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is not connected to all nodes"
          description: "The node has fewer than the expected {{ $value }} links."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingUnlinked.md
      - alert: StarlingLossy
        expr: |
          rate(starling_link_packets_lost_total[10m]) / rate(starling_link_packets_total[10m]) > 0.03
          and rate(starling_link_packets_total[10m]) > 1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The link from {{ $labels.instance }} to {{ $labels.peer }} is losing packets"
          description: "Packet loss is {{ $value | humanizePercentage }}."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingLossy.md

  - name: starling-nodes
    rules:
      - alert: StarlingDiskFull
        expr: |
          starling_disk_free_bytes / starling_disk_size_bytes < 0.1
          or starling_disk_free_bytes / starling_disk_size_bytes < 0.05 + starling_disk_reserve_bytes / starling_disk_size_bytes
          or (starling_disk_free_bytes / starling_disk_size_bytes and starling_disk_space_level > 0)
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full"
          description: "{{ $value | humanizePercentage }} of the disk is free. The node refuses files and then messages as the disk fills."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingDiskFull.md
      - alert: StarlingDiskSlow
        expr: |
          1 - rate(starling_disk_write_seconds_bucket{le="0.0625"}[10m]) / ignoring (le) rate(starling_disk_write_seconds_count[10m]) > 0.05
          or starling_replicas{state="stalled"} > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow"
          description: "More than 5% of durable writes take longer than 62 ms, or writes have stalled."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingDiskSlow.md
      - alert: StarlingMemoryShort
        expr: process_resident_memory_bytes / go_gc_gomemlimit_bytes > 0.95 and on (job, instance) starling_info
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is low on memory"
          description: "The node uses {{ $value | humanizePercentage }} of its memory limit. It rejects new clients while its live heap exceeds 60% of the limit."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingMemoryShort.md
      - alert: StarlingClockOff
        expr: abs(starling_clock_seconds - timestamp(starling_clock_seconds)) > 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The clock of {{ $labels.instance }} is out of sync"
          description: 'The clock differs from the Prometheus clock by {{ $value | printf "%.1f" }} s.'
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingClockOff.md
      - alert: StarlingCertificateEnds
        expr: starling_certificate_left_seconds < 7 * 24 * 3600 unless starling_certificate_left_seconds > starling_certificate_lifetime_seconds / 4
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires soon"
          description: "The certificate {{ $labels.setting }} expires in {{ $value | humanizeDuration }} and has not been renewed."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingCertificateEnds.md
      - alert: StarlingOneSigner
        # Fires only if another node depends on the signer. StarlingCertificateEnds covers manually issued certificates.
        expr: sum by (job, authority) (starling_signs) == 1 and count by (job, authority) (starling_signs) > 1
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "Only one node signs the certificates of {{ $labels.authority }}"
          description: "If the signer fails, nodes in this region cannot join or renew their certificates."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingOneSigner.md

  # The predictive findings of edge-node doctor.
  - name: starling-predictions
    rules:
      - alert: StarlingDiskFilling
        expr: starling_disk_full_in_seconds < 7 * 24 * 3600
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The disk of {{ $labels.instance }} is filling up"
          description: "At the present rate, the disk is full in {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingDiskFilling.md
      - alert: StarlingDiskDrifting
        # The maximum keeps nodes that are idle for a moment from lowering the median.
        expr: |
          starling_disk_sync_recent_seconds >= 0.02
          and starling_disk_sync_recent_seconds >= on (job) group_left ()
            4 * quantile by (job) (0.5, max_over_time(starling_disk_sync_recent_seconds[30m]))
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The disk of {{ $labels.instance }} is much slower than those of its peers"
          description: "A durable write takes {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingDiskDrifting.md
      - alert: StarlingLinksDrifting
        expr: |
          avg by (job, instance) (
            starling_link_rtt_recent_seconds - starling_link_rtt_usual_seconds >= bool clamp_min(starling_link_rtt_usual_seconds, 0.05)
          ) > 0.5
          and count by (job, instance) (starling_link_rtt_usual_seconds) > 1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The links of {{ $labels.instance }} have become much slower"
          description: "The round-trip time has doubled on {{ $value | humanizePercentage }} of its links."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingLinksDrifting.md
      - alert: StarlingAnomaly
        # All nodes of a region report its load, so that is one alert.
        expr: |
          starling_anomaly{scope="node"} == 1
          or max by (job, scope, series) (starling_anomaly{scope="region"}) == 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "The {{ $labels.series }} value of a {{ $labels.scope }} is unusual"
          description: "It is far outside its range of the last 14 days. Run edge-node doctor for the figures."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingAnomaly.md

  - name: starling-waiting
    rules:
      - alert: StarlingPendingOld
        expr: starling_pending_oldest_seconds > 300
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Messages are pending on {{ $labels.instance }}"
          description: "The oldest message was accepted {{ $value | humanizeDuration }} ago, and its room is unreachable."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingPendingOld.md
      - alert: StarlingHooksFail
        expr: |
          sum by (job) (rate(starling_hook_calls_total{outcome="failed"}[10m]))
          / sum by (job) (rate(starling_hook_calls_total[10m])) > 0.1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "Requests to app backends are failing"
          description: "{{ $value | humanizePercentage }} of webhook and pre-send hook requests fail."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingHooksFail.md
      - alert: StarlingKeysStale
        expr: starling_key_set_oldest_seconds > 3600
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} cannot fetch the keys of an identity provider"
          description: "The node uses keys fetched {{ $value | humanizeDuration }} ago. They expire after key_set_life."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingKeysStale.md
      - alert: StarlingBackupOld
        expr: |
          time() - starling_backup_last_success_timestamp_seconds > 2 * 24 * 3600
          or time() - (max by (job) (starling_last_backup_timestamp_seconds) != 0) > 2 * 24 * 3600
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "No recent backup"
          description: "The last successful backup was {{ $value | humanizeDuration }} ago."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingBackupOld.md
      - alert: StarlingBackupMissing
        expr: max by (job) (starling_last_backup_timestamp_seconds) == 0
        for: 26h
        labels: {severity: ticket}
        annotations:
          summary: "No backup has ever succeeded"
          description: "No node of {{ $labels.job }} knows of a complete backup."
          runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingBackupMissing.md
