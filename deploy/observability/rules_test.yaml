# Two clusters: "well" triggers no alert, and "ill" triggers all of them.
# Run: promtool test rules rules_test.yaml
rule_files: [rules.yaml]
evaluation_interval: 1m

tests:
  - name: every alert fires for the unhealthy cluster and none for the healthy one
    interval: 1m
    input_series:
      # 2 of 100 sends per second fail, 20 times the budget. In the healthy cluster, 1 in 10,000 fails.
      - {series: 'starling_sends_ended_total{job="ill", outcome="acked"}', values: '0+5880x90'}
      - {series: 'starling_sends_ended_total{job="ill", outcome="failed"}', values: '0+120x90'}
      - {series: 'starling_sends_refused_total{job="ill", code="overloaded"}', values: '0+0x90'}
      - {series: 'starling_sends_ended_total{job="well", outcome="acked"}', values: '0+59994x90'}
      - {series: 'starling_sends_ended_total{job="well", outcome="failed"}', values: '0+6x90'}
      - {series: 'starling_sends_refused_total{job="well", code="overloaded"}', values: '0+0x90'}
      # 25% of acks and 50% of events are late. In the healthy cluster, 0.1% are.
      - {series: 'starling_ack_seconds_count{job="ill"}', values: '0+6000x90'}
      - {series: 'starling_ack_seconds_bucket{job="ill", le="0.5"}', values: '0+4500x90'}
      - {series: 'starling_ack_seconds_count{job="well"}', values: '0+6000x90'}
      - {series: 'starling_ack_seconds_bucket{job="well", le="0.5"}', values: '0+5994x90'}
      - {series: 'starling_relay_lag_seconds_count{job="ill"}', values: '0+6000x90'}
      - {series: 'starling_relay_lag_seconds_bucket{job="ill", le="0.5"}', values: '0+3000x90'}
      - {series: 'starling_relay_lag_seconds_count{job="well"}', values: '0+6000x90'}
      - {series: 'starling_relay_lag_seconds_bucket{job="well", le="0.5"}', values: '0+5994x90'}
      # Half of the clients are rejected. In the healthy cluster, one per hour is.
      - {series: 'starling_sessions_opened_total{job="ill"}', values: '0+600x90'}
      - {series: 'starling_sessions_refused_total{job="ill", code="too_many"}', values: '0+600x90'}
      - {series: 'starling_sessions_ended_total{job="ill", code="slow_reader"}', values: '0+0x90'}
      - {series: 'starling_sessions_opened_total{job="well"}', values: '0+6x90'}
      - {series: 'starling_sessions_refused_total{job="well", code="too_many"}', values: '0+0x45 1+0x44'}
      - {series: 'starling_sessions_ended_total{job="well", code="slow_reader"}', values: '0+0x90'}

      - {series: 'starling_info{job="ill", instance="a"}', values: '1x90'}
      - {series: 'starling_info{job="well", instance="a"}', values: '1x90'}
      - {series: 'starling_groups{job="ill", instance="a"}', values: '13x90'}
      - {series: 'starling_replicas{job="ill", instance="a", state="leader"}', values: '12x90'}
      - {series: 'starling_groups{job="well", instance="a"}', values: '13x90'}
      - {series: 'starling_groups{job="well", instance="b"}', values: '13x90'}
      - {series: 'starling_replicas{job="well", instance="a", state="leader"}', values: '6x90'}
      - {series: 'starling_replicas{job="well", instance="b", state="leader"}', values: '7x90'}
      - {series: 'starling_files_at_risk{job="ill", instance="a", state="lost"}', values: '1x90'}
      - {series: 'starling_files_at_risk{job="ill", instance="a", state="under_replicated"}', values: '7x90'}
      - {series: 'starling_files_at_risk{job="well", instance="a", state="lost"}', values: '0x90'}
      - {series: 'starling_files_at_risk{job="well", instance="a", state="missing"}', values: '3x90'}
      - {series: 'starling_files_at_risk{job="well", instance="a", state="under_replicated"}', values: '0x65 7x25'}
      - {series: 'starling_file_bucket_unreachable{job="ill", instance="a"}', values: '1x90'}
      - {series: 'starling_file_bucket_unreachable{job="well", instance="a"}', values: '0x75 1x15'}
      - {series: 'starling_site_offline_seconds{job="ill", instance="a", site="plant"}', values: '1+60x90'}
      - {series: 'starling_site_offline_seconds{job="well", instance="a", site="plant"}', values: '1+60x90'}
      - {series: 'starling_site_offline_seconds{job="well", instance="b", site="plant"}', values: '0x90'}
      - {series: 'starling_groups_lacking{job="ill", instance="a"}', values: '2x90'}
      - {series: 'starling_replicas_not_gaining{job="ill", instance="a", peer="b"}', values: '2x90'}
      - {series: 'starling_replicas_not_gaining{job="well", instance="a", peer="b"}', values: '0x75 1x5 0x10'}
      - {series: 'starling_groups_lacking{job="well", instance="a"}', values: '0x60 2x10 0x20'}
      - {series: 'starling_members{job="ill", instance="a", state="alive"}', values: '3x90'}
      - {series: 'starling_members{job="ill", instance="a", state="failed"}', values: '1x90'}
      - {series: 'starling_links{job="ill", instance="a", path="udp"}', values: '1x90'}
      - {series: 'starling_members{job="well", instance="a", state="alive"}', values: '3x90'}
      - {series: 'starling_members{job="well", instance="a", state="failed"}', values: '0x90'}
      - {series: 'starling_links{job="well", instance="a", path="udp"}', values: '1x90'}
      - {series: 'starling_links{job="well", instance="a", path="tcp"}', values: '1x90'}
      - {series: 'starling_link_packets_total{job="ill", instance="a", peer="b"}', values: '0+6000x90'}
      - {series: 'starling_link_packets_lost_total{job="ill", instance="a", peer="b"}', values: '0+600x90'}
      - {series: 'starling_link_packets_total{job="well", instance="a", peer="b"}', values: '0+6000x90'}
      - {series: 'starling_link_packets_lost_total{job="well", instance="a", peer="b"}', values: '0+60x90'}
      - {series: 'starling_ready{job="ill", instance="a"}', values: '0x90'}
      - {series: 'starling_draining{job="ill", instance="a"}', values: '0x90'}
      - {series: 'starling_ready{job="well", instance="a"}', values: '0x90'}
      - {series: 'starling_draining{job="well", instance="a"}', values: '1x90'}

      - {series: 'starling_disk_free_bytes{job="ill", instance="a"}', values: '5x90'}
      - {series: 'starling_disk_size_bytes{job="ill", instance="a"}', values: '100x90'}
      - {series: 'starling_disk_free_bytes{job="well", instance="a"}', values: '50x90'}
      - {series: 'starling_disk_size_bytes{job="well", instance="a"}', values: '100x90'}
      - {series: 'starling_disk_write_seconds_count{job="ill", instance="a"}', values: '0+600x90'}
      - {series: 'starling_disk_write_seconds_bucket{job="ill", instance="a", le="0.0625"}', values: '0+300x90'}
      - {series: 'starling_disk_write_seconds_count{job="well", instance="a"}', values: '0+600x90'}
      - {series: 'starling_disk_write_seconds_bucket{job="well", instance="a", le="0.0625"}', values: '0+599x90'}
      - {series: 'starling_replicas{job="ill", instance="stalled", state="stalled"}', values: '4x90'}
      - {series: 'process_resident_memory_bytes{job="ill", instance="a"}', values: '99x90'}
      - {series: 'go_gc_gomemlimit_bytes{job="ill", instance="a"}', values: '100x90'}
      - {series: 'process_resident_memory_bytes{job="well", instance="a"}', values: '99x90'}
      - {series: 'go_gc_gomemlimit_bytes{job="well", instance="a"}', values: '9.2e18x90'}
      - {series: 'process_resident_memory_bytes{job="another program", instance="a"}', values: '99x90'}
      - {series: 'go_gc_gomemlimit_bytes{job="another program", instance="a"}', values: '100x90'}
      - {series: 'starling_clock_seconds{job="ill", instance="a"}', values: '5+60x90'}
      - {series: 'starling_clock_seconds{job="well", instance="a"}', values: '0+60x90'}
      - {series: 'starling_certificate_left_seconds{job="ill", instance="a", setting="tls.cert"}', values: '500000-60x90'}
      - {series: 'starling_certificate_left_seconds{job="well", instance="a", setting="tls.cert"}', values: '900000-60x90'}
      - {series: 'starling_certificate_left_seconds{job="ill", instance="a", setting="web.cert"}', values: '100000-60x90'}
      - {series: 'starling_certificate_lifetime_seconds{job="ill", instance="a", setting="web.cert"}', values: '518400x90'}
      - {series: 'starling_certificate_left_seconds{job="well", instance="a", setting="web.cert"}', values: '200000-60x90'}
      - {series: 'starling_certificate_lifetime_seconds{job="well", instance="a", setting="web.cert"}', values: '518400x90'}
      - {series: 'starling_signs{job="ill", instance="a", authority="fra"}', values: '1x90'}
      - {series: 'starling_signs{job="ill", instance="b", authority="fra"}', values: '0x90'}
      - {series: 'starling_signs{job="well", instance="a", authority="fra"}', values: '1x90'}
      - {series: 'starling_signs{job="well", instance="b", authority="fra"}', values: '1x50 _x20 1x20'} # temporarily down
      - {series: 'starling_signs{job="well", instance="c", authority="fra"}', values: '0x90'}
      - {series: 'starling_signs{job="well", instance="a", authority="sin"}', values: '1x90'} # a region without nodes

      - {series: 'starling_pending_oldest_seconds{job="ill", instance="a"}', values: '0+60x90'}
      - {series: 'starling_pending_oldest_seconds{job="well", instance="a"}', values: '20x90'}
      - {series: 'starling_hook_calls_total{job="ill", outcome="failed"}', values: '0+30x90'}
      - {series: 'starling_hook_calls_total{job="ill", outcome="answered"}', values: '0+30x90'}
      - {series: 'starling_hook_calls_total{job="well", outcome="failed"}', values: '0+1x90'}
      - {series: 'starling_hook_calls_total{job="well", outcome="answered"}', values: '0+60x90'}
      - {series: 'starling_key_set_oldest_seconds{job="ill", instance="a"}', values: '3000+60x90'}
      - {series: 'starling_key_set_oldest_seconds{job="well", instance="a"}', values: '900x90'}
      - {series: 'starling_backup_last_success_timestamp_seconds{job="ill"}', values: '-200000x90'}
      - {series: 'starling_backup_last_success_timestamp_seconds{job="well"}', values: '-100000x90'}
    promql_expr_test:
      - expr: round(starling:slo_burn:1h{slo="sends"}, 0.01)
        eval_time: 80m
        exp_samples:
          - {labels: '{job="ill", slo="sends"}', value: 20}
          - {labels: '{job="well", slo="sends"}', value: 0.1}
      - expr: count by (alertname, job, slo, severity) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples:
          - {labels: '{alertname="StarlingDiskFull", severity="page", job="ill"}', value: 1}
          - {labels: '{alertname="StarlingLeaderless", severity="page", job="ill"}', value: 1}
          - {labels: '{alertname="StarlingBackupOld", severity="ticket", job="ill"}', value: 1}
          - {labels: '{alertname="StarlingCertificateEnds", severity="ticket", job="ill"}', value: 2}
          - {labels: '{alertname="StarlingClockOff", severity="ticket", job="ill"}', value: 1}
          - {labels: '{alertname="StarlingDiskSlow", severity="ticket", job="ill"}', value: 2} # one is slow, one stalls
          - {labels: '{alertname="StarlingFilesLost", severity="page", job="ill"}', value: 1}
          - {labels: '{alertname="StarlingFilesLackCopies", severity="ticket", job="ill"}', value: 1}
          - {labels: '{alertname="StarlingBucketUnreachable", severity="ticket", job="ill"}', value: 1}
          - {labels: '{alertname="StarlingHooksFail", severity="ticket", job="ill"}', value: 1}
          - {labels: '{alertname="StarlingKeysStale", severity="ticket", job="ill"}', value: 1}
          - {labels: '{alertname="StarlingLacksReplicas", severity="ticket", job="ill"}', value: 1}
          - {labels: '{alertname="StarlingReplicaNotGaining", severity="ticket", job="ill"}', value: 1}
          - {labels: '{alertname="StarlingLossy", severity="ticket", job="ill"}', value: 1}
          - {labels: '{alertname="StarlingMemoryShort", severity="ticket", job="ill"}', value: 1}
          - {labels: '{alertname="StarlingNodeGone", severity="ticket", job="ill"}', value: 1}
          - {labels: '{alertname="StarlingNotReady", severity="ticket", job="ill"}', value: 1}
          - {labels: '{alertname="StarlingOneSigner", severity="ticket", job="ill"}', value: 1}
          - {labels: '{alertname="StarlingPendingOld", severity="ticket", job="ill"}', value: 1}
          - {labels: '{alertname="StarlingSiteOffline", severity="ticket", job="ill"}', value: 1}
          - {labels: '{alertname="StarlingUnlinked", severity="ticket", job="ill"}', value: 1}
          - {labels: '{alertname="StarlingObjectiveLost", severity="page", job="ill", slo="sends"}', value: 1}
          - {labels: '{alertname="StarlingObjectiveLost", severity="page", job="ill", slo="acks"}', value: 1}
          - {labels: '{alertname="StarlingObjectiveLost", severity="page", job="ill", slo="deliveries"}', value: 1}
          - {labels: '{alertname="StarlingObjectiveLost", severity="page", job="ill", slo="sessions"}', value: 1}
          - {labels: '{alertname="StarlingObjectiveMissed", severity="ticket", job="ill", slo="sends"}', value: 1}
          - {labels: '{alertname="StarlingObjectiveMissed", severity="ticket", job="ill", slo="acks"}', value: 1}
          - {labels: '{alertname="StarlingObjectiveMissed", severity="ticket", job="ill", slo="deliveries"}', value: 1}
          - {labels: '{alertname="StarlingObjectiveMissed", severity="ticket", job="ill", slo="sessions"}', value: 1}
    alert_rule_test:
      - alertname: StarlingDiskFull
        eval_time: 80m
        exp_alerts:
          - exp_labels: {job: ill, instance: a, severity: page}
            exp_annotations:
              summary: The disk of a is nearly full
              description: 5% of the disk is free. The node refuses files and then messages as the disk fills.
              runbook_url: https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/StarlingDiskFull.md

  - name: a small disk pages at its first watermark
    interval: 1m
    input_series:
      - {series: 'starling_disk_free_bytes{job="ill", instance="a"}', values: '22x10'}
      - {series: 'starling_disk_size_bytes{job="ill", instance="a"}', values: '100x10'}
      - {series: 'starling_disk_space_level{job="ill", instance="a"}', values: '1x10'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="StarlingDiskFull", alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{}', value: 1}

  - name: a disk pages before it reaches its reserve
    interval: 1m
    input_series:
      - {series: 'starling_disk_free_bytes{job="ill", instance="a"}', values: '21x10 19x10'}
      - {series: 'starling_disk_size_bytes{job="ill", instance="a"}', values: '100x21'}
      - {series: 'starling_disk_reserve_bytes{job="ill", instance="a"}', values: '15x21'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="StarlingDiskFull"}', eval_time: 10m, exp_samples: []}
      - expr: count(ALERTS{alertname="StarlingDiskFull", alertstate="firing"})
        eval_time: 19m
        exp_samples:
          - {labels: '{}', value: 1}

  - name: the page resolves after the fault ends
    interval: 1m
    input_series: # half of all sends fail for ten minutes
      - {series: 'starling_info{job="mesh"}', values: '1x180'}
      - {series: 'starling_sends_ended_total{job="mesh", outcome="acked"}', values: '0+6000x60 363000+3000x9 396000+6000x110'}
      - {series: 'starling_sends_ended_total{job="mesh", outcome="failed"}', values: '0x60 3000+3000x9 30000x110'}
      - {series: 'starling_sends_refused_total{job="mesh", code="overloaded"}', values: '0x180'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing", severity="page"}', eval_time: 60m, exp_samples: []}
      - expr: ALERTS{alertstate="firing", severity="page"}
        eval_time: 70m
        exp_samples: [{labels: 'ALERTS{alertname="StarlingObjectiveLost", alertstate="firing", severity="page", job="mesh", slo="sends"}', value: 1}]
      - {expr: 'ALERTS{alertstate="firing", severity="page"}', eval_time: 120m, exp_samples: []}

  - name: a cluster that exports no metrics
    interval: 1m
    input_series:
      - {series: 'starling_info{job="mesh"}', values: '1x10 _x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 25m
        exp_samples: [{labels: 'ALERTS{alertname="StarlingSilent", alertstate="firing", severity="page"}', value: 1}]

  - name: one silent cluster of several pages, but a silent site or node does not
    interval: 1m
    input_series:
      - {series: 'starling_info{job="ill"}', values: '1x10 _x20 1x10'}
      - {series: 'starling_last_backup_timestamp_seconds{job="ill"}', values: '0x10 _x20 0x10'}
      - {series: 'starling_info{job="well", instance="a"}', values: '1x40'}
      - {series: 'starling_info{job="well", instance="b"}', values: '1x10'}
      - {series: 'starling_last_backup_timestamp_seconds{job="well", instance="b"}', values: '0x10'}
      - {series: 'starling_info{job="site"}', values: '1x10'}
    promql_expr_test:
      - expr: ALERTS{alertname="StarlingSilent"}
        eval_time: 25m
        exp_samples: [{labels: 'ALERTS{alertname="StarlingSilent", alertstate="firing", severity="page", job="ill"}', value: 1}]
      - {expr: 'ALERTS{alertname="StarlingSilent"}', eval_time: 35m, exp_samples: []}

  - name: predictions name the one node that stands out
    interval: 1m
    input_series:
      - {series: 'starling_info{job="ill"}', values: '1x60'}
      - {series: 'starling_disk_full_in_seconds{job="ill", instance="a"}', values: '259200x60'}
      - {series: 'starling_disk_full_in_seconds{job="ill", instance="b"}', values: 'Inf+0x60'}
      - {series: 'starling_disk_full_in_seconds{job="well", instance="a"}', values: '900000x20 3000x5 900000x30'}
      - {series: 'starling_disk_sync_recent_seconds{job="ill", instance="a"}', values: '0.002+0.002x60'}
      - {series: 'starling_disk_sync_recent_seconds{job="ill", instance="b"}', values: '0.002x60'}
      - {series: 'starling_disk_sync_recent_seconds{job="ill", instance="c"}', values: '0.003x60'}
      - {series: 'starling_disk_sync_recent_seconds{job="well", instance="a"}', values: '0.04x60'}
      - {series: 'starling_disk_sync_recent_seconds{job="well", instance="b"}', values: '0.03x20 0x10 0.03x30'}
      - {series: 'starling_disk_sync_recent_seconds{job="well", instance="c"}', values: '0.03x20 0x10 0.03x30'}
      - {series: 'starling_link_rtt_recent_seconds{job="ill", instance="a", peer="b"}', values: '0.2x60'}
      - {series: 'starling_link_rtt_usual_seconds{job="ill", instance="a", peer="b"}', values: '0.08x60'}
      - {series: 'starling_link_rtt_recent_seconds{job="ill", instance="a", peer="c"}', values: '0.2x60'}
      - {series: 'starling_link_rtt_usual_seconds{job="ill", instance="a", peer="c"}', values: '0.08x60'}
      - {series: 'starling_link_rtt_recent_seconds{job="ill", instance="b", peer="a"}', values: '0.2x60'}
      - {series: 'starling_link_rtt_usual_seconds{job="ill", instance="b", peer="a"}', values: '0.08x60'}
      - {series: 'starling_link_rtt_recent_seconds{job="ill", instance="b", peer="c"}', values: '0.09x60'}
      - {series: 'starling_link_rtt_usual_seconds{job="ill", instance="b", peer="c"}', values: '0.08x60'}
      - {series: 'starling_link_rtt_recent_seconds{job="well", instance="a", peer="b"}', values: '0.01x60'}
      - {series: 'starling_link_rtt_usual_seconds{job="well", instance="a", peer="b"}', values: '0.001x60'}
      - {series: 'starling_link_rtt_recent_seconds{job="well", instance="a", peer="c"}', values: '0.01x60'}
      - {series: 'starling_link_rtt_usual_seconds{job="well", instance="a", peer="c"}', values: '0.001x60'}
      - {series: 'starling_anomaly{job="ill", instance="a", scope="node", series="cpu"}', values: '1x60'}
      - {series: 'starling_anomaly{job="ill", instance="b", scope="node", series="cpu"}', values: '0x60'}
      - {series: 'starling_anomaly{job="ill", instance="a", scope="region", series="sessions"}', values: '1x60'}
      - {series: 'starling_anomaly{job="ill", instance="b", scope="region", series="sessions"}', values: '1x60'}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="StarlingDiskFilling", job="ill", instance="a"}', value: 1}
          - {labels: '{alertname="StarlingDiskDrifting", job="ill", instance="a"}', value: 1}
          - {labels: '{alertname="StarlingLinksDrifting", job="ill", instance="a"}', value: 1}
          - {labels: '{alertname="StarlingAnomaly", job="ill", instance="a"}', value: 1}
          - {labels: '{alertname="StarlingAnomaly", job="ill"}', value: 1}

  - name: backups are missing or old, unless any node knows of a recent one
    interval: 4m
    input_series:
      - {series: 'starling_last_backup_timestamp_seconds{job="never", instance="a"}', values: '0x400'}
      - {series: 'starling_last_backup_timestamp_seconds{job="stopped", instance="a"}', values: '-100000x400'}
      - {series: 'starling_last_backup_timestamp_seconds{job="well", instance="new"}', values: '0x400'}
      - {series: 'starling_last_backup_timestamp_seconds{job="well", instance="a"}', values: '1+240x400'}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing", alertname=~"StarlingBackup.*"})
        eval_time: 20h
        exp_samples: []
      - expr: count by (alertname, job) (ALERTS{alertstate="firing", alertname=~"StarlingBackup.*"})
        eval_time: 26h30m
        exp_samples:
          - {labels: '{alertname="StarlingBackupMissing", job="never"}', value: 1}
          - {labels: '{alertname="StarlingBackupOld", job="stopped"}', value: 1}
