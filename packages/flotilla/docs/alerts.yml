# Prometheus alert rules for one Flotilla cluster, scraped by a job named flotilla.
groups:
  - name: flotilla
    rules:
      - alert: FlotillaNodeDown
        expr: up{job="flotilla"} == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A process does not answer. A cluster of three nodes stops if it loses another.
      - alert: FlotillaToleratesNoLoss
        expr: max(flotilla_cluster_tolerated_losses{job="flotilla"}) == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The loss of one node could stop the cluster. `flotilla status` says why, and which nodes must stay up.
      - alert: FlotillaSchedulerWithoutLeader
        expr: absent(flotilla_scheduler_leading{job="flotilla"} == 1)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: No member leads the scheduler, so transactions and collections fail. Start the nodes that are down.
      - alert: FlotillaSchedulerStorageFailed
        expr: flotilla_scheduler_healthy == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: A member of the scheduler has failed. Its log says why.
      - alert: FlotillaRegionsWithoutLeader
        expr: flotilla_store_leaderless_regions > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: Some regions have no leader that this node knows. `flotilla status` names the cause.
      - alert: FlotillaDiskFull
        expr: flotilla_store_disk_full == 1
        labels:
          severity: critical
        annotations:
          summary: A node refuses puts. Delete keys or make room on its disk.
      - alert: FlotillaDiskSick
        expr: flotilla_store_disk_sick == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: A node's disk hangs, or is far slower than the others'. `flotilla status` names the node. Check its disk.
      - alert: FlotillaDiskFlaps
        expr: increase(flotilla_store_disk_sicknesses_total[1h]) > 2
        labels:
          severity: warning
        annotations:
          summary: A node has handed over three times within an hour because its disk hung or was slow. Check its disk.
      - alert: FlotillaCpuStarved
        expr: flotilla_store_cpu_starved == 1 or increase(flotilla_store_cpu_starvations_total[1h]) > 2
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: A node gets far less CPU time than the others, or has done so three times within an hour. Raise its CPU limit, or look at its machine.
      - alert: FlotillaDamagedData
        expr: flotilla_store_damaged_ranges > 0 or flotilla_node_awaits_renewal == 1
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: A node has damaged data and has not healed. Its log says what it waits for.
      - alert: FlotillaNodeHealed
        expr: increase(flotilla_node_renewals_total[1h]) > 0 or increase(flotilla_store_replicas_rebuilt_total[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: A node has replaced damaged data from other nodes. Check its disk.
      - alert: FlotillaReplicasDiffer
        expr: increase(flotilla_store_undecided_comparisons_total[6h]) > 0
        labels:
          severity: critical
        annotations:
          summary: Replicas differ, and no majority says which is right. `flotilla region hash --all` finds the region.
      - alert: FlotillaLinkDown
        expr: flotilla_link_down{via!=""} == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A process reaches another only through a third one. Check the network between the two.
      - alert: FlotillaSlowDisk
        expr: histogram_quantile(0.99, rate(flotilla_store_log_write_seconds_bucket[5m])) > 0.25
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: One sync of the raft log in a hundred takes more than 250 ms.
      - alert: FlotillaWritesThrottled
        expr: rate(flotilla_store_paced_writes_total[5m]) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: Writes wait because compactions cannot keep up. Write less, or add nodes or faster disks.
      - alert: FlotillaOverloaded
        expr: sum(rate(flotilla_admission_refused_by_clients_total[1m])) > 0 or sum(rate(flotilla_admission_refused_requests_total{cause!="gone"}[1m])) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Calls are refused because programs ask for more than the cluster can do. Slow the programs down, or add nodes. `flotilla top` shows who causes the load.
      - alert: FlotillaLockWait
        expr: max(flotilla_transactions_longest_lock_wait_seconds) > 5
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: A transaction keeps others waiting for a lock. `flotilla transaction list` names it, and `flotilla transaction abort` ends it.
      - alert: FlotillaCertificateExpires
        expr: flotilla_certificate_days_left < 14
        labels:
          severity: warning
        annotations:
          summary: A certificate expires within two weeks. Renew it.
      - alert: FlotillaQueueBehind
        expr: max by (queue) (flotilla_queue_oldest_waiting_seconds) > 600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A job has waited for more than ten minutes. The queue's workers are down or too few. `flotilla queue list` shows the counts.
      - alert: FlotillaMetricsMissing
        expr: flotilla_collector_success == 0 and flotilla_collector_age_seconds > 300
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: A node has not gathered all figures of a collector for five minutes, so other alerts may stay silent. Run `flotilla status` and `flotilla queue list`.
      - alert: FlotillaArchiveBehind
        expr: max(flotilla_findings{kind=~"archiveBehind|archiveTaken"}) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: New writes do not reach the archive in time, and it will get a gap once their old versions are collected. `flotilla archive status` tells why.
      - alert: FlotillaArchiveFailing
        expr: max(flotilla_findings{kind=~"archive.*"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A step of the archive keeps failing, such as a full backup or the removal of old files. `flotilla archive status` tells why.
      - alert: FlotillaRestoreUnfinished
        expr: max(flotilla_findings{kind="restoreUnfinished"}) > 0
        for: 15m
        labels:
          severity: critical
        annotations:
          summary: The cluster has only a part of a backup. Unless `flotilla restore` is still running, run it again.
      - alert: FlotillaClusterTrouble
        expr: max by (kind) (flotilla_findings{severity="trouble",kind!~"archive.*|restoreUnfinished"}) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: Clients suffer, or data are in danger. The label `kind` names the finding, and `flotilla status` and the console say what to do.
      - alert: FlotillaClusterWarning
        expr: max by (kind) (flotilla_findings{severity="warning",kind!~"archive.*"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The cluster is not well. The label `kind` names the finding, and `flotilla status` and the console say what to do.
