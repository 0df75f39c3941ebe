# Alerts for WheelMQ. deploy/prometheus/alerts_test.yml tests each rule (promtool test rules).
groups:
  # Only a master exports rocketmq_topic_number and most of these figures. The rules give each broker group one series, which keeps
  # its last value while only slaves answer. So an alert neither ends without a master nor begins anew after a failover.
  - name: wheelmq-broker-groups
    rules:
      - record: node_id:rocketmq_consumer_lag_messages:last
        expr: 'max by (cluster, node_id, topic, consumer_group) (rocketmq_consumer_lag_messages) or (node_id:rocketmq_consumer_lag_messages:last and on (cluster, node_id) wheelmq_replica_role unless on (cluster, node_id) rocketmq_topic_number)'
      - record: node_id:rocketmq_consumer_lag_latency_milliseconds:last
        expr: 'max by (cluster, node_id, topic, consumer_group) (rocketmq_consumer_lag_latency_milliseconds) or (node_id:rocketmq_consumer_lag_latency_milliseconds:last and on (cluster, node_id) wheelmq_replica_role unless on (cluster, node_id) rocketmq_topic_number)'
      - record: node_id:rocketmq_delay_queue_lag:last
        expr: 'max by (cluster, node_id, queue) (rocketmq_delay_queue_lag) or (node_id:rocketmq_delay_queue_lag:last and on (cluster, node_id) wheelmq_replica_role unless on (cluster, node_id) rocketmq_topic_number)'
      - record: node_id:rocketmq_half_messages:last
        expr: 'max by (cluster, node_id, topic) (rocketmq_half_messages) or (node_id:rocketmq_half_messages:last and on (cluster, node_id) wheelmq_replica_role unless on (cluster, node_id) rocketmq_topic_number)'
      - record: node_id:wheelmq_group_paused:last
        expr: 'max by (cluster, node_id, consumer_group) (wheelmq_group_paused) or (node_id:wheelmq_group_paused:last and on (cluster, node_id) wheelmq_replica_role unless on (cluster, node_id) rocketmq_topic_number)'
      - record: node_id:wheelmq_group_expected_offline:last
        expr: 'max by (cluster, node_id, consumer_group) (wheelmq_group_expected_offline) or (node_id:wheelmq_group_expected_offline:last and on (cluster, node_id) wheelmq_replica_role unless on (cluster, node_id) rocketmq_topic_number)'
      - record: node_id:wheelmq_group_expected_lag:last
        expr: 'max by (cluster, node_id, consumer_group) (wheelmq_group_expected_lag) or (node_id:wheelmq_group_expected_lag:last and on (cluster, node_id) wheelmq_replica_role unless on (cluster, node_id) rocketmq_topic_number)'
      - record: node_id:wheelmq_lane_absent_seconds:last
        expr: 'max by (cluster, node_id, base, lane, consumer_group) (wheelmq_lane_absent_seconds) or (node_id:wheelmq_lane_absent_seconds:last and on (cluster, node_id) wheelmq_replica_role unless on (cluster, node_id) rocketmq_topic_number)'
      - record: node_id:wheelmq_lane_closing:last
        expr: 'max by (cluster, node_id, base, lane, consumer_group) (wheelmq_lane_closing) or (node_id:wheelmq_lane_closing:last and on (cluster, node_id) wheelmq_replica_role unless on (cluster, node_id) rocketmq_topic_number)'
  # These rules fire for the findings that wheelmq doctor lists. The other groups watch single figures and their trends.
  - name: wheelmq-findings
    rules:
      - alert: WheelMQ_Down
        expr: 'wheelmq_findings{severity="down"} > 0'
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Clients are rejected or due messages are not delivered on {{ or $labels.node_id $labels.instance }} ({{ $labels.kind }})'
          description: 'Run wheelmq doctor or check GET /health for details and the recommended fix.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/{{ $labels.runbook }}
      - alert: WheelMQ_UnreadDeleted
        expr: 'wheelmq_findings{kind="unread-deleted",severity="degraded"} > 0'
        labels:
          severity: critical
        annotations:
          summary: 'Retention has deleted messages of {{ $labels.topic }} that {{ $labels.consumer_group }} had not read'
          description: 'Run wheelmq doctor or check GET /health for details and the recommended fix.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/{{ $labels.runbook }}
      - alert: WheelMQ_DiskFillsUp
        expr: 'wheelmq_findings{kind="disk-filling"} > 0'
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'The disk of {{ $labels.node_id }} is approaching the usage at which messages are deleted early'
          description: 'Run wheelmq doctor or check GET /health for details and the recommended fix.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/{{ $labels.runbook }}
      - alert: WheelMQ_NeedsAttention
        expr: 'sum without (severity) (wheelmq_findings{severity=~"degraded|warning",kind!~"unread-deleted|disk-filling"}) > 0'
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.kind }} on {{ or $labels.node_id $labels.instance }} {{ $labels.consumer_group }} {{ $labels.topic }}'
          description: 'Run wheelmq doctor or check GET /health for details and the recommended fix.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/{{ $labels.runbook }}
  - name: wheelmq-delays
    rules:
      - alert: RocketMQ_DelayServiceDown
        expr: 'rocketmq_schedule_service_status == 0 or (rocketmq_timer_service_status == 0 and on (cluster, node_id) rocketmq_timing_messages > 0)'
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Delayed messages are not delivered by {{ $labels.node_id }}'
          description: 'Pending messages wait until the service resumes. GET /health shows the cause.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/message-missing.md
      - alert: RocketMQ_DelayQueueLagHigh
        expr: 'node_id:rocketmq_delay_queue_lag:last > 100'
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $value }} messages of delay queue {{ $labels.queue }} are past due on {{ $labels.node_id }}'
          description: 'Queue n has delay level n+1. mqadmin topicStatus -t SCHEDULE_TOPIC_XXXX shows the backlog, and GET /health shows the cause.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/message-missing.md
      - alert: WheelMQ_DelayedMessagesOverdue
        expr: 'rocketmq_delay_overdue == 1'
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'Delayed messages ({{ $labels.service }}) are late on {{ $labels.node_id }}'
          description: 'The oldest overdue message exceeds delayOverdueThreshold. GET /health shows the lateness and the cause.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/message-missing.md
      - alert: WheelMQ_DelayServiceHangs
        expr: 'rocketmq_delay_service_hangs == 1'
        labels:
          severity: critical
        annotations:
          summary: 'Delivery of overdue messages is stalled ({{ $labels.service }}) on {{ $labels.node_id }}'
          description: 'The service is making no progress. See the log and GET /health; a restart delivers all overdue messages.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/message-missing.md
      - alert: WheelMQ_DelayDeliverySlow
        expr: 'histogram_quantile(0.99, sum by (cluster, node_id, le) (rate(rocketmq_delay_delivery_latency_bucket[5m]))) > 1'
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '1% of delayed messages are more than a second late on {{ $labels.node_id }}'
          description: 'The disk or the CPUs cannot keep up with due messages.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/message-missing.md
      - alert: WheelMQ_TimerDeliverySlow
        expr: 'histogram_quantile(0.99, sum by (cluster, node_id, le) (rate(wheelmq_timer_delivery_latency_bucket[5m]))) > 1'
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '1% of timer messages are more than a second late on {{ $labels.node_id }}'
          description: 'The disk or the CPUs cannot keep up with due messages.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/message-missing.md
      - alert: WheelMQ_MessagesParked
        expr: 'increase(rocketmq_parked_messages_total[10m]) > 0'
        labels:
          severity: warning
        annotations:
          summary: 'Due messages were parked on {{ $labels.node_id }}'
          description: 'Their topics rejected them permanently. Use wheelmq parked to list, redrive or drop them.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/message-missing.md
      - alert: WheelMQ_DelayedMessagesLost
        expr: 'increase(rocketmq_delay_unreadable_total[10m]) > 0 or increase(wheelmq_timer_unreadable_total[10m]) > 0'
        labels:
          severity: critical
        annotations:
          summary: 'Pending messages could not be read on {{ $labels.node_id }}'
          description: 'The store is corrupt. The server log lists the affected offsets.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/damage.md
  - name: wheelmq-store
    rules:
      - alert: WheelMQ_StoreNotWritable
        expr: 'wheelmq_store_writable == 0'
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.node_id }} is rejecting all writes'
          description: 'An fsync failed and unsynced messages may be lost. Repair the disk and restart the server.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/damage.md
      - alert: WheelMQ_StoreDamaged
        expr: 'wheelmq_store_damaged > 0'
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.node_id }} has corrupt messages that cannot be delivered'
          description: 'No replica has repaired them. Run wheelmq scrub to list them, and check the disk.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/damage.md
      - alert: WheelMQ_DiskFull
        expr: 'wheelmq_store_disk_full == 1'
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.node_id }} is rejecting sends because the disk is full'
          description: 'Reads and due deliveries continue. Free space or shorten fileReservedTime.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/disk-full.md
      - alert: WheelMQ_LogPinned
        expr: 'wheelmq_store_pinned == 1'
        for: 6h
        labels:
          severity: warning
        annotations:
          summary: 'A pending or parked message prevents the deletion of expired commit log files on {{ $labels.node_id }}'
          description: 'GET /health identifies the message. Disk usage grows until it is delivered or removed.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/disk-full.md
      - alert: WheelMQ_BackupBehind
        expr: 'max by (cluster, node_id) (wheelmq_backup_age_seconds) > 60'
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'The backup of {{ $labels.node_id }} is behind by {{ $value | humanizeDuration }}'
          description: 'Sends and timers are not affected. wheelmq doctor and GET /health show the cause.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/backup-behind.md
      - alert: WheelMQ_KeptMessagesTaken
        expr: 'increase(wheelmq_store_taken_messages_total[1h]) > 0'
        labels:
          severity: critical
        annotations:
          summary: 'Messages were deleted before their reserve.time because the disk of {{ $labels.node_id }} is full'
          description: 'GET /health lists the topics. Add disk space, or shorten fileReservedTime or a reserve.time.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/disk-full.md
      - alert: WheelMQ_FlushTimeouts
        expr: 'delta(wheelmq_store_flush_timeouts[5m]) > 0'
        labels:
          severity: warning
        annotations:
          summary: 'Sends are returning FLUSH_DISK_TIMEOUT on {{ $labels.node_id }}'
          description: 'Flushing to disk takes longer than syncFlushTimeout. Check the disk, or raise that setting.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/sends-fail.md
      - alert: WheelMQ_PutsFail
        expr: 'rate(wheelmq_puts_failed_total[5m]) > 0'
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Sends are being rejected on {{ $labels.node_id }}'
          description: 'The error returned to producers has the reason. rocketmq_rpc_latency_milliseconds counts rejections by response_code.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/sends-fail.md
      - alert: WheelMQ_IndexBehind
        expr: 'wheelmq_index_behind_bytes > 67108864'
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The message key index is lagging on {{ $labels.node_id }}'
          description: 'The index is {{ $value | humanize1024 }}B behind the commit log, so queries by key miss recent messages. GET /health shows the cause.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/message-missing.md
      - alert: WheelMQ_ClockStepped
        expr: 'abs(delta(wheelmq_clock_wall_offset_ms[30m])) > 1000'
        for: 5m
        labels:
          severity: info
        annotations:
          summary: 'The wall clock of {{ $labels.node_id }} was stepped'
          description: 'Relative delays are not affected. Absolute times follow the clock. Check the time synchronization. This alert ends half an hour after the step.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/message-missing.md
  - name: wheelmq-broker
    rules:
      - alert: WheelMQ_ServerDown
        expr: 'up{job=~".*(wheelmq|rocketmq).*"} == 0'
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} is not responding'
          description: 'The scrape of /metrics fails. Clients are probably affected too.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/server-down.md
      - alert: WheelMQ_SendsSlow
        expr: 'histogram_quantile(0.99, sum by (cluster, node_id, le) (rate(rocketmq_rpc_latency_milliseconds_bucket{request_code=~"send_.*",result="success"}[5m]))) > 100'
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '1% of sends take more than 100 ms on {{ $labels.node_id }}'
          description: 'With SYNC_FLUSH, check disk latency. With synchronous replication, check the slaves. Otherwise, check CPU usage.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/sends-fail.md
      - alert: WheelMQ_RequestsFail
        expr: 'sum by (cluster, node_id, request_code) (rate(rocketmq_rpc_latency_milliseconds_count{result="process_request_failed"}[5m])) > 0'
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Requests with code {{ $labels.request_code }} fail with internal errors on {{ $labels.node_id }}'
          description: 'See the server log for the error.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/sends-fail.md
      - alert: WheelMQ_Busy
        expr: 'increase(wheelmq_requests_busy_total[5m]) > 0'
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Requests are being rejected with SYSTEM_BUSY ({{ $labels.class }})'
          description: 'The worker queue for this request class is full. Look for a tool that floods the broker, and check the disk and the CPUs.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/sends-fail.md
      - alert: WheelMQ_HalfMessagesPile
        expr: 'node_id:rocketmq_half_messages:last > 1000'
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $value }} transactions on {{ $labels.topic }} are neither committed nor rolled back'
          description: 'Verify that the producers respond to transaction checks.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/discarded-transactions.md
      - alert: WheelMQ_TransactionsGivenUp
        expr: 'increase(wheelmq_transaction_given_up_total[10m]) > 0 or (wheelmq_transaction_given_up_total > 0 unless wheelmq_transaction_given_up_total offset 10m)'
        labels:
          severity: warning
        annotations:
          summary: 'Transactions on {{ $labels.topic }} were discarded without a commit or rollback'
          description: 'Their half messages are in TRANS_CHECK_MAX_TIME_TOPIC. Run wheelmq doctor to see how to recheck or dismiss them.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/discarded-transactions.md
  - name: wheelmq-consumers
    rules:
      - alert: WheelMQ_ConsumersBehind
        expr: 'node_id:rocketmq_consumer_lag_latency_milliseconds:last > 600000 unless on (cluster, node_id, consumer_group) node_id:wheelmq_group_paused:last == 1 unless on (cluster, node_id, consumer_group) node_id:wheelmq_group_expected_offline:last == 1 unless on (cluster, node_id, consumer_group) node_id:wheelmq_group_expected_lag:last == 1'
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.consumer_group }} is {{ $value | humanize }} ms behind on {{ $labels.topic }}'
          description: 'mqadmin consumerProgress -g {{ $labels.consumer_group }} shows the lag of each queue, and wheelmq lag shows whether max.receive.tps is throttling the group.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/consumers-behind.md
      - alert: WheelMQ_ConsumersStuck
        expr: 'node_id:rocketmq_consumer_lag_messages:last > 0 and on (cluster, node_id, topic, consumer_group) (sum by (cluster, node_id, topic, consumer_group) (increase(rocketmq_messages_out_total[10m])) == 0) unless on (cluster, node_id, consumer_group) node_id:wheelmq_group_paused:last == 1 unless on (cluster, node_id, consumer_group) node_id:wheelmq_group_expected_offline:last == 1 unless on (cluster, node_id, consumer_group) node_id:wheelmq_group_expected_lag:last == 1'
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.consumer_group }} has a backlog on {{ $labels.topic }} but is not consuming'
          description: 'Check that its consumers are online (mqadmin consumerConnection) and that their listeners are not blocked.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/consumers-behind.md
      - alert: WheelMQ_ConsumersPaused
        expr: 'node_id:wheelmq_group_paused:last == 1 unless on (cluster, node_id, consumer_group) wheelmq_group_pause_timed == 1'
        for: 6h
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.consumer_group }} has been paused for six hours'
          description: 'Retention also deletes unconsumed messages. If the pause is intended, give it an end, as in wheelmq groups pause {{ $labels.consumer_group }} --until +24h. Otherwise, run wheelmq groups resume {{ $labels.consumer_group }}.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/consumers-behind.md
      - alert: WheelMQ_LaneWithoutMember
        expr: 'node_id:wheelmq_lane_absent_seconds:last > 3600'
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The open lane {{ $labels.lane }} of {{ $labels.base }} has had no member for an hour'
          description: 'Its messages are accumulating. Start a consumer of {{ $labels.consumer_group }}, or run wheelmq lanes close {{ $labels.base }} {{ $labels.lane }}.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/consumers-behind.md
      - alert: WheelMQ_LaneHandOverSlow
        expr: 'node_id:wheelmq_lane_closing:last == 1'
        for: 3h
        labels:
          severity: warning
        annotations:
          summary: 'The closed lane {{ $labels.lane }} has been handing over to {{ $labels.base }} for three hours'
          description: 'wheelmq lanes shows the remaining in-flight messages and retries. GET /health reports any failure.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/consumers-behind.md
      - alert: WheelMQ_ConsumerFails
        expr: 'wheelmq_consumer_failure_ratio and wheelmq_consumer_failing == 1 and increase(wheelmq_consumer_failures_total[5m]) >= 20'
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.consumer_group }} fails {{ $value | humanizePercentage }} of its deliveries from {{ $labels.topic }}'
          description: 'Failed messages do not count as lag. Fix the consumer, then run wheelmq groups retry {{ $labels.consumer_group }}.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/retry-storm.md
      - alert: WheelMQ_RetriesAccumulate
        expr: 'wheelmq_consumer_retrying_messages > 1000'
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $value }} messages of {{ $labels.topic }} wait for a retry by {{ $labels.consumer_group }}'
          description: 'Once the cause is fixed, wheelmq groups retry {{ $labels.consumer_group }} skips the backoff.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/retry-storm.md
      - alert: WheelMQ_DeadLetters
        expr: 'increase(rocketmq_send_to_dlq_messages_total[10m]) > 0 or (rocketmq_send_to_dlq_messages_total > 0 unless rocketmq_send_to_dlq_messages_total offset 10m)'
        labels:
          severity: warning
        annotations:
          summary: 'Messages of {{ $labels.topic }} were moved to the dead-letter queue of {{ $labels.consumer_group }}'
          description: 'They exhausted their retries and are in %DLQ%{{ $labels.consumer_group }}. Run wheelmq doctor to see how to resend them.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/consumers-behind.md
      - alert: WheelMQ_SubscriptionsDiffer
        expr: 'sum without (severity) (wheelmq_findings{kind="subscriptions-differ"}) > 0'
        labels:
          severity: warning
        annotations:
          summary: 'Members of a consumer group have inconsistent subscriptions on {{ $labels.node_id }}'
          description: 'The server log lists the group, topic and clients. Members miss messages until their subscriptions match.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/client-configuration.md
  - name: wheelmq-replication
    rules:
      - alert: WheelMQ_NoMaster
        expr: 'max by (cluster, node_id) (wheelmq_replica_writable) == 0'
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: 'No broker of {{ $labels.node_id }} accepts sends'
          description: 'wheelmq cluster shows which broker to start or promote. Silence this while the master is a RocketMQ broker.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/no-master.md
      - alert: WheelMQ_BrokerGroupMissing
        expr: 'wheelmq_namesrv_groups_missing > 0'
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'A broker group has no broker that is registered with {{ $labels.instance }}'
          description: 'Its messages are unavailable. wheelmq cluster shows which group to start or forget.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/no-master.md
      - alert: WheelMQ_BrokerRejected
        expr: 'wheelmq_controller_brokers_rejected > 0'
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'The controller {{ $labels.instance }} rejects a broker that has messages'
          description: 'That broker may have messages that its group lacks, so keep its store. wheelmq cluster shows its address.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/no-master.md
      - alert: WheelMQ_TwoMasters
        expr: 'sum by (cluster, node_id) (wheelmq_replica_writable) > 1'
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Several brokers of {{ $labels.node_id }} accept sends'
          description: 'Split brain: their logs are diverging. Run wheelmq cluster and stop the broker with the lower epoch.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/no-master.md
      - alert: WheelMQ_SlaveNotInSync
        expr: 'min by (cluster, node_id, slave) (wheelmq_replica_in_sync) == 0'
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Slave {{ $labels.slave }} of {{ $labels.node_id }} is not in sync'
          description: 'It is not eligible for failover. wheelmq cluster shows why.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/no-master.md
      - alert: WheelMQ_SlaveLost
        expr: 'wheelmq_replica_in_sync_brokers < on (cluster, node_id) group_left max by (cluster, node_id) (max_over_time(wheelmq_replica_in_sync_brokers[1d])) unless wheelmq_replica_in_sync_brokers >= wheelmq_replica_expected_brokers'
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.node_id }} has only {{ $value }} brokers in sync'
          description: 'More brokers were in sync within the last day. Start the missing broker. If it was removed on purpose, run wheelmq config set totalReplicas={{ $value }} --broker {{ $labels.node_id }} or, with controllers, the command that wheelmq cluster shows.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/no-master.md
      - alert: WheelMQ_SlaveBehind
        expr: 'max by (cluster, node_id, slave) (wheelmq_replica_lag_ms) > 10000'
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Slave {{ $labels.slave }} of {{ $labels.node_id }} is {{ $value | humanize }} ms behind'
          description: 'Check its disk and its network.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/no-master.md
      - alert: WheelMQ_SendsOverLimit
        expr: 'sum by (cluster, of, name) (rate(wheelmq_sends_over_limit_total[5m])) > 0'
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The rate limit of the {{ $labels.of }} {{ $labels.name }} is rejecting sends'
          description: 'The server log identifies the producer. Slow it down, or raise max.send.tps or userMaxSendTps.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/sends-fail.md
      - alert: WheelMQ_MasterFlaps
        expr: 'max by (cluster, node_id) (changes(wheelmq_replica_epoch[15m])) > 3'
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'The master of {{ $labels.node_id }} keeps changing'
          description: 'The log of the controller leader lists the elections. On slow machines, raise controllerHeartBeatTimeoutMills.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/no-master.md
      - alert: WheelMQ_NoController
        expr: 'wheelmq_replica_controller_up == 0 or wheelmq_controller_has_leader == 0'
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} cannot reach the controller leader'
          description: 'Failover is unavailable. A majority of the controllers must be running and able to reach each other.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/no-master.md
      - alert: WheelMQ_ControllerSilent
        expr: 'wheelmq_controller_peers_silent > 0'
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'A controller is not responding to the leader {{ $labels.instance }}'
          description: 'Start it. If it is permanently gone, wheelmq cluster shows how to remove it.'
          runbook_url: https://github.com/wheelmq/wheelmq/blob/main/docs/runbooks/no-master.md
