# Each case is healthy for 20 minutes, and then has the fault. Its alert must fire on time, and not a minute sooner.
rule_files: [../../../../deploy/helm/raftboard/files/alerts.yaml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="raftboard",instance="n1"}', values: 1x19 0x60}
      - {series: 'raftboard_raft_is_leader{job="raftboard",instance="n1"}', values: 1x19 stale}
      - {series: 'up{job="raftboard",instance="n2"}', values: 1x80}
      - {series: 'raftboard_raft_is_leader{job="raftboard",instance="n2"}', values: 0x80}
    alert_rule_test:
      - {alertname: RaftboardNoLeader, eval_time: 20m}
      - alertname: RaftboardNoLeader
        eval_time: 21m
        exp_alerts:
          - exp_labels: {severity: critical, job: raftboard}
            exp_annotations:
              summary: No node reports that it leads. Without a leader the cluster accepts no writes.
              runbook_url: docs/lost-majority.md

  - interval: 1m
    input_series:
      - {series: 'up{job="raftboard",instance="n1"}', values: 1x19 stale}
    alert_rule_test:
      - {alertname: RaftboardNotScraped, eval_time: 24m}
      - alertname: RaftboardNotScraped
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: critical, job: raftboard}
            exp_annotations:
              summary: Prometheus finds no node to scrape.
              runbook_url: docs/monitoring.md#no-metrics

  - interval: 1m
    input_series:
      - {series: 'up{job="raftboard",instance="n1"}', values: 1x19 0x60}
    alert_rule_test:
      - {alertname: RaftboardNodeDown, eval_time: 24m}
      - alertname: RaftboardNodeDown
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, job: raftboard, instance: n1}
            exp_annotations:
              summary: Node n1 does not answer.
              runbook_url: docs/replace-node.md

  - interval: 1m
    input_series:
      - {series: 'raftboard_ready{job="raftboard",instance="n1"}', values: 1x19 0x60}
    alert_rule_test:
      - {alertname: RaftboardNodeNotReady, eval_time: 24m}
      - alertname: RaftboardNodeNotReady
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, job: raftboard, instance: n1}
            exp_annotations:
              summary: Node n1 runs but is not ready.
              runbook_url: docs/monitoring.md#a-node-is-not-ready

  - interval: 1m
    input_series:
      - {series: 'raftboard_raft_voters{job="raftboard",instance="n1"}', values: 1x11 5x68}
      - {series: 'raftboard_raft_voters_reachable{job="raftboard",instance="n1"}', values: 1x11 4x7 3x60}
    alert_rule_test:
      - {alertname: RaftboardQuorumAtRisk, eval_time: 11m} # a cluster of one is a choice
      - {alertname: RaftboardQuorumAtRisk, eval_time: 29m}
      - alertname: RaftboardQuorumAtRisk
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical, job: raftboard}
            exp_annotations:
              summary: The cluster stops if one more voter fails.
              runbook_url: docs/replace-node.md

  - interval: 1m
    input_series:
      - {series: 'raftboard_raft_peer_lag_entries{job="raftboard",instance="n1",peer="n2"}', values: 2048x19 2049x60}
    alert_rule_test:
      - {alertname: RaftboardFollowerLagging, eval_time: 29m}
      - alertname: RaftboardFollowerLagging
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: raftboard, peer: n2}
            exp_annotations:
              summary: Node n2 is far behind the leader.
              runbook_url: docs/monitoring.md#a-slow-or-unstable-cluster

  - interval: 1m
    input_series:
      - {series: 'raftboard_raft_term{job="raftboard",instance="n1"}', values: 1x19 2+1x60}
    alert_rule_test:
      - {alertname: RaftboardFrequentElections, eval_time: 27m}
      - alertname: RaftboardFrequentElections
        eval_time: 28m
        exp_alerts:
          - exp_labels: {severity: warning, job: raftboard}
            exp_annotations:
              summary: The cluster held more than seven elections in 15 minutes.
              runbook_url: docs/monitoring.md#a-slow-or-unstable-cluster

  - interval: 1m
    input_series:
      - {series: 'raftboard_disk_sync_duration_seconds_sum{job="raftboard",instance="n1"}', values: 0+9x19 221+50x60}
      - {series: 'raftboard_disk_sync_duration_seconds_count{job="raftboard",instance="n1"}', values: 0+100x80}
    alert_rule_test:
      - {alertname: RaftboardSlowDisk, eval_time: 29m}
      - alertname: RaftboardSlowDisk
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: raftboard, instance: n1}
            exp_annotations:
              summary: Node n1 takes over 100 ms on average to sync its log.
              runbook_url: docs/monitoring.md#a-slow-or-unstable-cluster

  - interval: 1m
    input_series:
      - {series: 'raftboard_disk_free_bytes{job="raftboard",instance="n1"}', values: 1200000000x19 1100000000x60}
      - {series: 'raftboard_disk_required_bytes{job="raftboard",instance="n1"}', values: 100000000x80}
    alert_rule_test:
      - {alertname: RaftboardDiskLow, eval_time: 24m}
      - alertname: RaftboardDiskLow
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, job: raftboard, instance: n1}
            exp_annotations:
              summary: Node n1 has less than 1 GiB left before it refuses writes.
              runbook_url: docs/full-disk.md

  - interval: 1m
    input_series:
      - {series: 'raftboard_disk_free_bytes{job="raftboard",instance="n1"}', values: 100x19 99x60}
      - {series: 'raftboard_disk_required_bytes{job="raftboard",instance="n1"}', values: 100x80}
    alert_rule_test:
      - {alertname: RaftboardDiskFull, eval_time: 20m}
      - alertname: RaftboardDiskFull
        eval_time: 21m
        exp_alerts:
          - exp_labels: {severity: critical, job: raftboard, instance: n1}
            exp_annotations:
              summary: Node n1 refuses writes for lack of disk space.
              runbook_url: docs/full-disk.md

  - interval: 1m
    input_series:
      - {series: 'raftboard_tls_cert_expiry_timestamp_seconds{job="raftboard",instance="n1"}', values: 1210740x80}
    alert_rule_test:
      - {alertname: RaftboardCertificateExpiring, eval_time: 24m}
      - alertname: RaftboardCertificateExpiring
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, job: raftboard, instance: n1}
            exp_annotations:
              summary: The certificate of node n1 has less than 14 days left.
              runbook_url: docs/rotate-certificates.md

  - interval: 1m
    input_series:
      - {series: 'raftboard_tls_ca_expiry_timestamp_seconds{job="raftboard",instance="n1"}', values: 2593140x80}
    alert_rule_test:
      - {alertname: RaftboardAuthorityExpiring, eval_time: 24m}
      - alertname: RaftboardAuthorityExpiring
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, job: raftboard, instance: n1}
            exp_annotations:
              summary: The certificate authority of node n1 has less than 30 days left.
              runbook_url: docs/rotate-certificates.md

  - interval: 1m
    input_series:
      - {series: 'raftboard_build_info{job="raftboard",instance="n1",version="1"}', values: 1x80}
      - {series: 'raftboard_build_info{job="raftboard",instance="n2",version="1"}', values: 1x19 stale}
      - {series: 'raftboard_build_info{job="raftboard",instance="n2",version="2"}', values: _x20 1x60}
    alert_rule_test:
      - {alertname: RaftboardMixedVersions, eval_time: 79m}
      - alertname: RaftboardMixedVersions
        eval_time: 80m
        exp_alerts:
          - exp_labels: {severity: warning, job: raftboard}
            exp_annotations:
              summary: The nodes have run different versions for an hour.
              runbook_url: docs/upgrade.md

  - interval: 1m
    input_series:
      - {series: 'raftboard_fullest_board_ratio{job="raftboard",instance="n1"}', values: 0.79x19 0.8x60}
    alert_rule_test:
      - {alertname: RaftboardBoardNearlyFull, eval_time: 24m}
      - alertname: RaftboardBoardNearlyFull
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, job: raftboard}
            exp_annotations:
              summary: A board has reached 80 % of its size limit. `raftboard status` names it.
              runbook_url: docs/queue.md#keeping-the-board-from-filling-up

  - interval: 1m
    input_series:
      - {series: 'raftboard_memory_used_bytes{job="raftboard",instance="n1"}', values: 79x19 80x60}
      - {series: 'raftboard_memory_budget_bytes{job="raftboard",instance="n1"}', values: 100x80}
    alert_rule_test:
      - {alertname: RaftboardMemoryBudgetNearlyUsed, eval_time: 24m}
      - alertname: RaftboardMemoryBudgetNearlyUsed
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, job: raftboard}
            exp_annotations:
              summary: The boards use 80 % of the memory budget. `raftboard status` names the largest.
              runbook_url: docs/memory.md#making-room

  - interval: 1m
    input_series:
      - {series: 'raftboard_memory_used_bytes{job="raftboard",instance="n1"}', values: 97x19 98x60}
      - {series: 'raftboard_memory_budget_bytes{job="raftboard",instance="n1"}', values: 100x80}
    alert_rule_test:
      - {alertname: RaftboardMemoryBudgetUsedUp, eval_time: 20m}
      - alertname: RaftboardMemoryBudgetUsedUp
        eval_time: 21m
        exp_alerts:
          - exp_labels: {severity: critical, job: raftboard}
            exp_annotations:
              summary: The memory budget is used up, so new work is refused. `raftboard status` names the largest board.
              runbook_url: docs/memory.md#making-room

  - interval: 1m
    input_series:
      - {series: 'raftboard_disk_used_bytes{job="raftboard",instance="n1"}', values: 79x19 80x60}
      - {series: 'raftboard_disk_budget_bytes{job="raftboard",instance="n1"}', values: 100x80}
    alert_rule_test:
      - {alertname: RaftboardDiskBudgetNearlyUsed, eval_time: 24m}
      - alertname: RaftboardDiskBudgetNearlyUsed
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, job: raftboard}
            exp_annotations:
              summary: The boards use 80 % of the disk budget. `raftboard status` names the largest.
              runbook_url: docs/full-disk.md#the-disk-budget

  - interval: 1m
    input_series:
      - {series: 'raftboard_disk_used_bytes{job="raftboard",instance="n1"}', values: 97x19 98x60}
      - {series: 'raftboard_disk_budget_bytes{job="raftboard",instance="n1"}', values: 100x80}
    alert_rule_test:
      - {alertname: RaftboardDiskBudgetUsedUp, eval_time: 20m}
      - alertname: RaftboardDiskBudgetUsedUp
        eval_time: 21m
        exp_alerts:
          - exp_labels: {severity: critical, job: raftboard}
            exp_annotations:
              summary: The disk budget is used up, so new work is refused. `raftboard status` names the largest board.
              runbook_url: docs/full-disk.md#the-disk-budget

  # A cluster without a disk budget reports 0.
  - interval: 1m
    input_series:
      - {series: 'raftboard_disk_used_bytes{job="raftboard",instance="n1"}', values: 100x80}
      - {series: 'raftboard_disk_budget_bytes{job="raftboard",instance="n1"}', values: 0x80}
    alert_rule_test:
      - {alertname: RaftboardDiskBudgetNearlyUsed, eval_time: 25m}
      - {alertname: RaftboardDiskBudgetUsedUp, eval_time: 25m}

  - interval: 1m
    input_series:
      - {series: 'raftboard_claims{job="raftboard",instance="n1",board="b",state="parked"}', values: 0x19 1x60}
      - {series: 'raftboard_claims{job="raftboard",instance="n1",board="b",state="free"}', values: 9x80}
    alert_rule_test:
      - {alertname: RaftboardItemsParked, eval_time: 34m}
      - alertname: RaftboardItemsParked
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: info, job: raftboard, board: b}
            exp_annotations:
              summary: Board b has parked items that need a person.
              runbook_url: docs/monitoring.md#work-is-stuck

  - interval: 1m
    input_series:
      - {series: 'raftboard_queue_stalled{job="raftboard",instance="n1"}', values: 0x60}
      - {series: 'raftboard_queue_stalled{job="raftboard",instance="n1",board="b",trigger="night",cause="budget"}', values: _x20 1x9 stale}
      - {series: 'raftboard_queue_stalled{job="raftboard",instance="n2",board="b",trigger="night",cause="budget"}', values: _x20 1x9 stale}
    alert_rule_test:
      - {alertname: RaftboardQueueStalled, eval_time: 19m}
      - alertname: RaftboardQueueStalled
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: raftboard, board: b, trigger: night, cause: budget}
            exp_annotations:
              summary: The queue of the trigger night is stalled (budget). `raftboard trigger list -b b` says what to do.
              runbook_url: docs/triggers.md#when-a-queue-stalls
      - {alertname: RaftboardQueueStalled, eval_time: 30m}

  - interval: 1m
    input_series:
      - {series: 'raftboard_claims_expired_total{job="raftboard",instance="n1",board="b"}', values: 0+1x19 39+20x60}
    alert_rule_test:
      - {alertname: RaftboardLeasesExpiring, eval_time: 29m}
      - alertname: RaftboardLeasesExpiring
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: raftboard, board: b}
            exp_annotations:
              summary: Workers on board b keep losing their leases.
              runbook_url: docs/monitoring.md#work-is-stuck

  - interval: 1m
    input_series:
      - {series: 'raftboard_clock_seconds{job="raftboard",instance="n1"}', values: 100+60x80}
      - {series: 'raftboard_clock_seconds{job="raftboard",instance="n2"}', values: 101+60x19 1303+60x60}
    alert_rule_test:
      - {alertname: RaftboardClockSkew, eval_time: 24m}
      - alertname: RaftboardClockSkew
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, job: raftboard}
            exp_annotations:
              summary: The clocks of two nodes differ by more than 2 s. `raftboard status` names them.
              runbook_url: docs/operate.md#clocks

  # First one link to n3 breaks, and then n3 stops, which other alerts report.
  - interval: 1m
    input_series:
      - {series: 'raftboard_raft_peer_reachable{job="raftboard",instance="n1",peer="n3"}', values: 1x29 0x30}
      - {series: 'raftboard_raft_peer_reachable{job="raftboard",instance="n2",peer="n3"}', values: 1x9 0x50}
    alert_rule_test:
      - {alertname: RaftboardLinkDown, eval_time: 14m}
      - {alertname: RaftboardLinkDown, eval_time: 40m}
      - alertname: RaftboardLinkDown
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: raftboard, instance: n2, peer: n3}
            exp_annotations:
              summary: Node n2 does not reach the Raft port of n3, although another node does.
              runbook_url: docs/monitoring.md#how-many-nodes-the-cluster-can-lose

  # The fifth pod becomes Pending, so its series end and no scrape fails.
  - interval: 1m
    input_series:
      - {series: 'raftboard_raft_voters{job="raftboard",instance="n1"}', values: 5x80}
      - {series: 'raftboard_raft_voters_reachable{job="raftboard",instance="n1"}', values: 5x19 4x2 stale}
      - {series: 'raftboard_raft_voters{job="raftboard",instance="n2"}', values: 5x80}
      - {series: 'raftboard_raft_voters_reachable{job="raftboard",instance="n2"}', values: _x23 4x57} # it takes the leadership over
      - {series: 'up{job="raftboard",instance="n1"}', values: 1x80}
      - {series: 'up{job="raftboard",instance="n2"}', values: 1x80}
      - {series: 'up{job="raftboard",instance="n3"}', values: 1x80}
      - {series: 'up{job="raftboard",instance="n4"}', values: 1x80}
      - {series: 'up{job="raftboard",instance="n5"}', values: 1x19 stale}
    alert_rule_test:
      - {alertname: RaftboardNodeDown, eval_time: 60m}
      - {alertname: RaftboardQuorumAtRisk, eval_time: 60m}
      - {alertname: RaftboardVoterNotScraped, eval_time: 60m}
      - {alertname: RaftboardVoterUnreachable, eval_time: 24m}
      - alertname: RaftboardVoterUnreachable
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, job: raftboard}
            exp_annotations:
              summary: The leader does not reach 1 of the voters. `raftboard status` names them.
              runbook_url: docs/monitoring.md#a-voter-is-unreachable

  - interval: 1m
    input_series:
      - {series: 'raftboard_raft_voters_reachable{job="raftboard",instance="n1"}', values: 3x80}
      - {series: 'up{job="raftboard",instance="n1"}', values: 1x80}
      - {series: 'up{job="raftboard",instance="n2"}', values: 1x80}
      - {series: 'up{job="raftboard",instance="n3"}', values: 1x19 stale}
    alert_rule_test:
      - {alertname: RaftboardVoterNotScraped, eval_time: 29m}
      - alertname: RaftboardVoterNotScraped
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: raftboard}
            exp_annotations:
              summary: Prometheus has no target for a voter that runs, so no alert covers its disk, certificate or backups.
              runbook_url: docs/monitoring.md#no-metrics

  # The clock of these cases starts at 0, so a time far below 0 stands for "no backup yet".
  - interval: 1m
    input_series:
      - {series: 'raftboard_backup_newest_timestamp_seconds{job="raftboard",namespace="stale",instance="n1"}', values: -42030x80}
      - {series: 'raftboard_backup_interval_seconds{job="raftboard",namespace="stale",instance="n1"}', values: 21600x80}
      - {series: 'raftboard_backup_newest_timestamp_seconds{job="raftboard",namespace="one-fresh",instance="n1"}', values: -1e9x80}
      - {series: 'raftboard_backup_interval_seconds{job="raftboard",namespace="one-fresh",instance="n1"}', values: 21600x80}
      - {series: 'raftboard_backup_newest_timestamp_seconds{job="raftboard",namespace="one-fresh",instance="n2"}', values: 1x80}
      - {series: 'raftboard_backup_interval_seconds{job="raftboard",namespace="one-fresh",instance="n2"}', values: 21600x80}
      - {series: 'raftboard_backup_newest_timestamp_seconds{job="raftboard",namespace="new",instance="n1"}', values: _x35 -1e9x15 3000x30}
      - {series: 'raftboard_backup_interval_seconds{job="raftboard",namespace="new",instance="n1"}', values: _x35 21600x45}
      - {series: 'up{job="raftboard",namespace="off",instance="n1"}', values: 1x80}
    alert_rule_test:
      - {alertname: RaftboardNoFreshBackup, eval_time: 49m}
      - alertname: RaftboardNoFreshBackup
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: critical, job: raftboard, namespace: stale}
            exp_annotations:
              summary: No node has taken a backup for two intervals. `raftboard status` gives the reason.
              runbook_url: docs/backup.md#when-a-backup-fails

  # n1 fails every 5 minutes, n2 hangs, n3 fails once, and n4 is new.
  - interval: 1m
    input_series:
      - {series: 'raftboard_backup_failures_total{job="raftboard",instance="n1"}', values: 0x19 1x4 2x4 3x4 4x4 5x4 6x4 7x4}
      - {series: 'raftboard_backup_newest_timestamp_seconds{job="raftboard",instance="n2"}', values: -42030x80}
      - {series: 'raftboard_backup_interval_seconds{job="raftboard",instance="n2"}', values: 21600x80}
      - {series: 'raftboard_backup_failures_total{job="raftboard",instance="n3"}', values: 0x19 1x60}
      - {series: 'raftboard_backup_newest_timestamp_seconds{job="raftboard",instance="n4"}', values: _x35 -1e9x15 3000x30}
      - {series: 'raftboard_backup_interval_seconds{job="raftboard",instance="n4"}', values: _x35 21600x45}
    alert_rule_test:
      - {alertname: RaftboardBackupsFailing, eval_time: 49m}
      - alertname: RaftboardBackupsFailing
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning, job: raftboard, instance: n1}
            exp_annotations:
              summary: The backups of node n1 keep failing. `raftboard status` gives the reason.
              runbook_url: docs/backup.md#when-a-backup-fails
          - exp_labels: {severity: warning, job: raftboard, instance: n2}
            exp_annotations:
              summary: The backups of node n2 keep failing. `raftboard status` gives the reason.
              runbook_url: docs/backup.md#when-a-backup-fails

  # n1 misses the renewal of its 90 days. n2 renews its 20 minutes on time.
  - interval: 1m
    input_series:
      - {series: 'raftboard_tls_cert_expiry_timestamp_seconds{job="raftboard",instance="n1"}', values: 3111570x80}
      - {series: 'raftboard_tls_cert_ttl_seconds{job="raftboard",instance="n1"}', values: 7776000x80}
      - {series: 'raftboard_tls_cert_expiry_timestamp_seconds{job="raftboard",instance="n2"}', values: 1200x9 1800x9 2400x9}
      - {series: 'raftboard_tls_cert_ttl_seconds{job="raftboard",instance="n2"}', values: 1200x29}
    alert_rule_test:
      - {alertname: RaftboardCertificateNotRenewed, eval_time: 24m}
      - {alertname: RaftboardCertificateExpiring, eval_time: 25m}
      - alertname: RaftboardCertificateNotRenewed
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, job: raftboard, instance: n1}
            exp_annotations:
              summary: Node n1 has not renewed its certificate. `raftboard status` gives the reason.
              runbook_url: docs/rotate-certificates.md

  # n1 loses the store for good, and n2 for three minutes. n2 also finds one damaged file.
  - interval: 1m
    input_series:
      - {series: 'raftboard_attachment_store_up{job="raftboard",instance="n1"}', values: 1x19 0x60}
      - {series: 'raftboard_attachment_store_up{job="raftboard",instance="n2"}', values: 1x19 0x2 1x57}
      - {series: 'raftboard_attachments_lost_total{job="raftboard",instance="n2"}', values: 0x19 1x70}
    alert_rule_test:
      - {alertname: RaftboardAttachmentStoreDown, eval_time: 24m}
      - alertname: RaftboardAttachmentStoreDown
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, job: raftboard, instance: n1}
            exp_annotations:
              summary: Node n1 cannot use the store of attachments. `raftboard status` gives the reason.
              runbook_url: docs/attachments.md#when-the-store-fails
      - {alertname: RaftboardAttachmentLost, eval_time: 20m}
      - alertname: RaftboardAttachmentLost
        eval_time: 21m
        exp_alerts:
          - exp_labels: {severity: critical, job: raftboard}
            exp_annotations:
              summary: An attached file is missing or damaged. `raftboard attachments check --verify` names it.
              runbook_url: docs/attachments.md#when-the-store-fails
      - {alertname: RaftboardAttachmentLost, eval_time: 81m}
