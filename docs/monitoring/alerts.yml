# Alerts for raft-kv; docs/troubleshooting.md says what to do about each.
# The name of the scrape job must contain raft-kv.
# Every alert keeps the label namespace, by which the Prometheus Operator routes it.
groups:
  - name: raft-kv
    rules:
      - alert: RaftKvNoLeader
        expr: sum by (namespace, job) (raft_kv_role{role="leader"}) == 0
        for: 15s
        labels: { severity: critical }
        annotations:
          summary: "No node leads: writes wait."
          runbook: docs/troubleshooting.md#raftkvnoleader
      - alert: RaftKvNoWrites
        # Both parts need a leader; RaftKvNoLeader covers the rest. The second part is for older
        # nodes, whose verdict misses hanging disks: a leader that cannot commit is not ready.
        expr: >-
          max by (namespace, job) (raft_kv_cluster_writable) == 0
          or max by (namespace, job)
          (raft_kv_ready and on (namespace, job, instance) raft_kv_role{role="leader"} == 1) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Writes fail: the leader cannot commit, or too many voters lack room or their data."
          runbook: docs/troubleshooting.md#raftkvnowrites
      - alert: RaftKvAllDown
        # The last hour counts, because service discovery drops the targets that are gone.
        expr: >-
          count by (namespace, job) (last_over_time(up{job=~".*raft-kv.*"}[1h]))
          unless count by (namespace, job) (up == 1)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No node answers: nobody can read or write."
          runbook: docs/troubleshooting.md#raftkvalldown
      - alert: RaftKvNodeDown
        expr: up{job=~".*raft-kv.*"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer."
          runbook: docs/troubleshooting.md#raftkvnodedown
      - alert: RaftKvMemberMissing
        # A pod that is pending has no address, so Prometheus has no target that could be down.
        expr: max by (namespace, job, peer) (raft_kv_peer_heard) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The leader does not hear from node {{ $labels.peer }}."
          runbook: docs/troubleshooting.md#raftkvmembermissing
      - alert: RaftKvNotReady
        expr: raft_kv_ready == 0 unless raft_kv_lagging == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} takes no writes."
          runbook: docs/troubleshooting.md#raftkvnotready
      - alert: RaftKvNodeLags
        expr: raft_kv_lagging == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} lags behind the others: its reads fail."
          runbook: docs/troubleshooting.md#raftkvnodelags
      - alert: RaftKvNeedsAttention
        expr: raft_kv_state{state!="running"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is {{ $labels.state }}."
          runbook: docs/troubleshooting.md#raftkvneedsattention
      - alert: RaftKvManyElections
        expr: max by (namespace, job) (delta(raft_kv_term[10m])) > 3
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} elections in ten minutes."
          runbook: docs/troubleshooting.md#raftkvmanyelections
      - alert: RaftKvSlowDisk
        expr: |
          histogram_quantile(0.99, sum by (namespace, job, instance, le)
            (rate(raft_kv_flush_duration_seconds_bucket[5m])))
          > on (namespace, job, instance) raft_kv_election_timeout_seconds / 2
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow: {{ $value }} s for a flush."
          runbook: docs/troubleshooting.md#raftkvslowdisk
      - alert: RaftKvSaturated
        expr: rate(raft_kv_saturated_seconds_total[5m]) > 0.5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The cluster is saturated: the writes at {{ $labels.instance }} wait."
          runbook: docs/troubleshooting.md#raftkvsaturated
      - alert: RaftKvStalls
        expr: increase(raft_kv_stalls_total[10m]) > 10
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} stands still again and again."
          runbook: docs/troubleshooting.md#raftkvstalls
      - alert: RaftKvFollowerBehind
        expr: raft_kv_peer_lag_entries > 10000
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.peer }} is {{ $value }} entries behind."
          runbook: docs/troubleshooting.md#raftkvfollowerbehind
      - alert: RaftKvClock
        # If all peers differ, the leader's clock is the wrong one.
        expr: max by (namespace, job, peer) (abs(raft_kv_peer_clock_ahead_seconds)) > 0.5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The clocks of node {{ $labels.peer }} and the leader differ by {{ $value }} s."
          runbook: docs/troubleshooting.md#raftkvclock
      - alert: RaftKvDiskFull
        expr: raft_kv_disk_free_bytes / raft_kv_disk_bytes < 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full."
          runbook: docs/troubleshooting.md#raftkvdiskfull
      - alert: RaftKvStateFull
        expr: raft_kv_state_bytes / raft_kv_state_limit_bytes > 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The state of {{ $labels.instance }} is near its limit."
          runbook: docs/troubleshooting.md#raftkvstatefull
      - alert: RaftKvLimitReached
        # Leases and locks end all the time, so a limit that refuses is often just below 1.
        expr: max by (namespace, job, limit) (raft_kv_limit_fullness) >= 0.99
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The limit on {{ $labels.limit }} is reached, or less than 1 % is left."
          runbook: docs/troubleshooting.md#raftkvlimitreached
      - alert: RaftKvHistory
        expr: max by (namespace, job) (raft_kv_history_fullness) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The oldest history will soon be removed: no client compacts it."
          runbook: docs/troubleshooting.md#raftkvhistory
      - alert: RaftKvQuota
        expr: raft_kv_quotas_warned > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The keys of {{ $value }} quotas take more than they should."
          runbook: docs/troubleshooting.md#raftkvquota
      - alert: RaftKvQueueStuck
        # A node that lags reports too long a wait. Workers that reduce a backlog are no problem.
        # The sum of the unnamed queues moves with any busy one, so only the slowest one counts.
        # During a pause the wait is 0, and afterwards the workers get ten minutes, too.
        expr: >-
          min by (namespace, job, db, queue) (raft_kv_queue_longest_wait_seconds) > 600
          unless on (namespace, job, db, queue)
          raft_kv_queue_jobs{state="waiting",queue!=""} < raft_kv_queue_jobs offset 10m
          unless on (namespace, job, db, queue)
          raft_kv_queue_longest_wait_jobs < raft_kv_queue_longest_wait_jobs offset 10m
          unless on (namespace, job, db, queue)
          min_over_time(raft_kv_queue_longest_wait_seconds[10m]) == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'Nobody works off {{ or $labels.queue "a queue" }}; see raft-kv queue.'
          runbook: docs/troubleshooting.md#raftkvqueuestuck
      - alert: RaftKvDeadLetters
        expr: >-
          time() - max by (namespace, job, db, queue)
          (raft_kv_queue_last_dead_letter_timestamp_seconds > 0) < 900
        labels: { severity: warning }
        annotations:
          summary: 'Jobs of {{ or $labels.queue "a queue" }} have failed for good; see raft-kv queue.'
          runbook: docs/troubleshooting.md#raftkvdeadletters
      - alert: RaftKvBackup
        expr: max by (namespace, job) (raft_kv_backups_missed) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The last backup or its journal failed, or none has come for twice the time."
          runbook: docs/troubleshooting.md#raftkvbackup
      - alert: RaftKvOpenFiles
        expr: process_open_fds{job=~".*raft-kv.*"} / process_max_fds > 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has nearly no open files left."
          runbook: docs/troubleshooting.md#raftkvopenfiles
      - alert: RaftKvClientsRefused
        expr: increase(raft_kv_clients_refused_total[5m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} turns clients away at its {{ $labels.protocol }} port."
          runbook: docs/troubleshooting.md#raftkvclientsrefused
      - alert: RaftKvRequestsFail
        expr: >-
          sum by (namespace, job, protocol, error)
          (rate(raft_kv_command_errors_total{error!="invalid"}[5m]))
          > on (namespace, job, protocol) group_left
          0.05 * sum by (namespace, job, protocol) (rate(raft_kv_commands_total[5m]))
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "More than 5 % of the {{ $labels.protocol }} requests fail: {{ $labels.error }}."
          runbook: docs/troubleshooting.md#raftkvrequestsfail
      - alert: RaftKvSlowRequests
        expr: >-
          histogram_quantile(0.99, sum by (namespace, job, protocol, le)
          (rate(raft_kv_command_duration_seconds_bucket[5m]))) > 0.1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "One {{ $labels.protocol }} request in a hundred takes more than 100 ms."
          runbook: docs/troubleshooting.md#raftkvslowrequests
      - alert: RaftKvAuditLog
        expr: increase(raft_kv_audit_lines_dropped_total[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} loses lines of its audit log."
          runbook: docs/troubleshooting.md#raftkvauditlog
      - alert: RaftKvCertificate
        expr: raft_kv_certificate_left_seconds < 21 * 86400
        labels: { severity: warning }
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires within three weeks."
          runbook: docs/troubleshooting.md#raftkvcertificate
      - alert: RaftKvCertificateExpires
        expr: raft_kv_certificate_left_seconds < 3 * 86400
        labels: { severity: critical }
        annotations:
          summary: "The certificate of {{ $labels.instance }} has less than three days left."
          runbook: docs/troubleshooting.md#raftkvcertificateexpires
      - alert: RaftKvAuthority
        expr: raft_kv_authority_left_seconds < 21 * 86400
        labels: { severity: warning }
        annotations:
          summary: "A CA in --{{ $labels.option }} of {{ $labels.instance }} expires within three weeks."
          runbook: docs/troubleshooting.md#raftkvauthority
