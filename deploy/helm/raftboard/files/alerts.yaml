# Alert rules for Prometheus. See docs/monitoring.md.
# Every selector names the job, and the chart replaces that with the job and namespace of its release.
groups:
  - name: raftboard
    rules:
      - alert: RaftboardNoLeader
        expr: max by (namespace, job) (raftboard_raft_is_leader{job="raftboard"} or 0 * up{job="raftboard"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No node reports that it leads. Without a leader the cluster accepts no writes.
          runbook_url: docs/lost-majority.md

      - alert: RaftboardNotScraped
        expr: absent(up{job="raftboard"})
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Prometheus finds no node to scrape.
          runbook_url: docs/monitoring.md#no-metrics

      - alert: RaftboardNodeDown
        expr: up{job="raftboard"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.instance }} does not answer.
          runbook_url: docs/replace-node.md

      # A Pending pod has no series at all, so the next two rules ask the leader.
      - alert: RaftboardVoterUnreachable
        expr: max by (namespace, job) (raftboard_raft_voters{job="raftboard"} - raftboard_raft_voters_reachable{job="raftboard"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The leader does not reach {{ $value }} of the voters. `raftboard status` names them.
          runbook_url: docs/monitoring.md#a-voter-is-unreachable

      - alert: RaftboardVoterNotScraped
        expr: max by (namespace, job) (raftboard_raft_voters_reachable{job="raftboard"}) > count by (namespace, job) (up{job="raftboard"})
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Prometheus has no target for a voter that runs, so no alert covers its disk, certificate or backups.
          runbook_url: docs/monitoring.md#no-metrics

      # The leader does not notice a broken link between two followers, which they need once it fails.
      - alert: RaftboardLinkDown
        expr: raftboard_raft_peer_reachable{job="raftboard"} == 0 and on (namespace, job, peer) raftboard_raft_peer_reachable{job="raftboard"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.instance }} does not reach the Raft port of {{ $labels.peer }}, although another node does.
          runbook_url: docs/monitoring.md#how-many-nodes-the-cluster-can-lose

      - alert: RaftboardNodeNotReady
        expr: raftboard_ready{job="raftboard"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.instance }} runs but is not ready.
          runbook_url: docs/monitoring.md#a-node-is-not-ready

      - alert: RaftboardQuorumAtRisk
        expr: min by (namespace, job) (raftboard_raft_voters_reachable{job="raftboard"} - floor((raftboard_raft_voters{job="raftboard"} > 1) / 2)) <= 1
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: The cluster stops if one more voter fails.
          runbook_url: docs/replace-node.md

      - alert: RaftboardFollowerLagging
        expr: max by (namespace, job, peer) (raftboard_raft_peer_lag_entries{job="raftboard"}) > 2048
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.peer }} is far behind the leader.
          runbook_url: docs/monitoring.md#a-slow-or-unstable-cluster

      - alert: RaftboardFrequentElections
        expr: max by (namespace, job) (changes(raftboard_raft_term{job="raftboard"}[15m])) > 7
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The cluster held more than seven elections in 15 minutes.
          runbook_url: docs/monitoring.md#a-slow-or-unstable-cluster

      - alert: RaftboardSlowDisk
        expr: rate(raftboard_disk_sync_duration_seconds_sum{job="raftboard"}[5m]) / rate(raftboard_disk_sync_duration_seconds_count{job="raftboard"}[5m]) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.instance }} takes over 100 ms on average to sync its log.
          runbook_url: docs/monitoring.md#a-slow-or-unstable-cluster

      - alert: RaftboardDiskLow
        expr: raftboard_disk_free_bytes{job="raftboard"} - raftboard_disk_required_bytes{job="raftboard"} < 2^30
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.instance }} has less than 1 GiB left before it refuses writes.
          runbook_url: docs/full-disk.md

      - alert: RaftboardDiskFull
        expr: raftboard_disk_free_bytes{job="raftboard"} < raftboard_disk_required_bytes{job="raftboard"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Node {{ $labels.instance }} refuses writes for lack of disk space.
          runbook_url: docs/full-disk.md

      - alert: RaftboardCertificateExpiring
        expr: raftboard_tls_cert_expiry_timestamp_seconds{job="raftboard"} - time() < 14 * 86400 unless raftboard_tls_cert_ttl_seconds{job="raftboard"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The certificate of node {{ $labels.instance }} has less than 14 days left.
          runbook_url: docs/rotate-certificates.md

      # A node that manages its own certificate renews it when half of its life is left, however short that life is.
      - alert: RaftboardCertificateNotRenewed
        expr: >-
          raftboard_tls_cert_expiry_timestamp_seconds{job="raftboard"} - timestamp(raftboard_tls_cert_expiry_timestamp_seconds{job="raftboard"})
          < 0.4 * raftboard_tls_cert_ttl_seconds{job="raftboard"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.instance }} has not renewed its certificate. `raftboard status` gives the reason.
          runbook_url: docs/rotate-certificates.md

      - alert: RaftboardAuthorityExpiring
        expr: raftboard_tls_ca_expiry_timestamp_seconds{job="raftboard"} - time() < 30 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The certificate authority of node {{ $labels.instance }} has less than 30 days left.
          runbook_url: docs/rotate-certificates.md

      # Only nodes with a schedule have these series. A new node reports 0 until its first backup, which it takes at once.
      - alert: RaftboardNoFreshBackup
        expr: >-
          time() - max by (namespace, job) (raftboard_backup_newest_timestamp_seconds{job="raftboard"})
          > 2 * min by (namespace, job) (raftboard_backup_interval_seconds{job="raftboard"})
        for: 30m
        labels: {severity: critical}
        annotations:
          summary: No node has taken a backup for two intervals. `raftboard status` gives the reason.
          runbook_url: docs/backup.md#when-a-backup-fails

      # A node tries again at least every 5 minutes. One whose volume hangs counts no failures, so its age counts too.
      - alert: RaftboardBackupsFailing
        expr: >-
          increase(raftboard_backup_failures_total{job="raftboard"}[15m]) > 0
          or time() - raftboard_backup_newest_timestamp_seconds{job="raftboard"} > 2 * raftboard_backup_interval_seconds{job="raftboard"}
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The backups of node {{ $labels.instance }} keep failing. `raftboard status` gives the reason.
          runbook_url: docs/backup.md#when-a-backup-fails

      - alert: RaftboardAttachmentStoreDown
        expr: raftboard_attachment_store_up{job="raftboard"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.instance }} cannot use the store of attachments. `raftboard status` gives the reason.
          runbook_url: docs/attachments.md#when-the-store-fails

      - alert: RaftboardAttachmentLost
        expr: sum by (namespace, job) (increase(raftboard_attachments_lost_total{job="raftboard"}[1h])) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: An attached file is missing or damaged. `raftboard attachments check --verify` names it.
          runbook_url: docs/attachments.md#when-the-store-fails

      - alert: RaftboardMixedVersions
        expr: count by (namespace, job) (count by (namespace, job, version) (raftboard_build_info{job="raftboard"})) > 1
        for: 60m
        labels: {severity: warning}
        annotations:
          summary: The nodes have run different versions for an hour.
          runbook_url: docs/upgrade.md

      - alert: RaftboardClockSkew
        expr: >-
          max by (namespace, job) (raftboard_clock_seconds{job="raftboard"} - timestamp(raftboard_clock_seconds{job="raftboard"}))
          - min by (namespace, job) (raftboard_clock_seconds{job="raftboard"} - timestamp(raftboard_clock_seconds{job="raftboard"})) > 2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The clocks of two nodes differ by more than 2 s. `raftboard status` names them.
          runbook_url: docs/operate.md#clocks

      - alert: RaftboardBoardNearlyFull
        expr: max by (namespace, job) (raftboard_fullest_board_ratio{job="raftboard"}) >= 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A board has reached 80 % of its size limit. `raftboard status` names it.
          runbook_url: docs/queue.md#keeping-the-board-from-filling-up

      - alert: RaftboardMemoryBudgetNearlyUsed
        expr: max by (namespace, job) (raftboard_memory_used_bytes{job="raftboard"} / raftboard_memory_budget_bytes{job="raftboard"}) >= 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The boards use 80 % of the memory budget. `raftboard status` names the largest.
          runbook_url: docs/memory.md#making-room

      - alert: RaftboardMemoryBudgetUsedUp
        expr: max by (namespace, job) (raftboard_memory_used_bytes{job="raftboard"} / raftboard_memory_budget_bytes{job="raftboard"}) >= 0.98
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The memory budget is used up, so new work is refused. `raftboard status` names the largest board.
          runbook_url: docs/memory.md#making-room

      - alert: RaftboardDiskBudgetNearlyUsed
        expr: max by (namespace, job) (raftboard_disk_used_bytes{job="raftboard"} / (raftboard_disk_budget_bytes{job="raftboard"} > 0)) >= 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The boards use 80 % of the disk budget. `raftboard status` names the largest.
          runbook_url: docs/full-disk.md#the-disk-budget

      - alert: RaftboardDiskBudgetUsedUp
        expr: max by (namespace, job) (raftboard_disk_used_bytes{job="raftboard"} / (raftboard_disk_budget_bytes{job="raftboard"} > 0)) >= 0.98
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The disk budget is used up, so new work is refused. `raftboard status` names the largest board.
          runbook_url: docs/full-disk.md#the-disk-budget

      - alert: RaftboardItemsParked
        expr: max by (namespace, job, board) (raftboard_claims{job="raftboard",state="parked"}) > 0
        for: 15m
        labels: {severity: info}
        annotations:
          summary: Board {{ $labels.board }} has parked items that need a person.
          runbook_url: docs/monitoring.md#work-is-stuck

      - alert: RaftboardQueueStalled
        expr: max by (namespace, job, board, trigger, cause) (raftboard_queue_stalled{job="raftboard"}) > 0
        labels: {severity: warning}
        annotations:
          summary: The queue of the trigger {{ $labels.trigger }} is stalled ({{ $labels.cause }}). `raftboard trigger list -b {{ $labels.board }}` says what to do.
          runbook_url: docs/triggers.md#when-a-queue-stalls

      - alert: RaftboardLeasesExpiring
        expr: max by (namespace, job, board) (increase(raftboard_claims_expired_total{job="raftboard"}[5m])) > 10
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Workers on board {{ $labels.board }} keep losing their leases.
          runbook_url: docs/monitoring.md#work-is-stuck
