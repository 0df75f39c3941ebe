# Each alert of alerts.yml with series that make it fire and series that do not, 15 s apart, looked at every minute.
rule_files:
  - alerts.yml
evaluation_interval: 1m
tests:
  - name: WheelMQ_Down fires
    interval: 15s
    input_series:
      - series: 'wheelmq_findings{cluster="c",node_id="b",kind="disk-full",severity="down"}'
        values: '1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_Down",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_Down does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_findings{cluster="c",node_id="b",kind="parked",severity="degraded"}'
        values: '1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_Down",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_UnreadDeleted fires
    interval: 15s
    input_series:
      - series: 'wheelmq_findings{cluster="c",node_id="b",kind="unread-deleted",severity="degraded"}'
        values: '1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_UnreadDeleted",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_UnreadDeleted does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_findings{cluster="c",node_id="b",kind="unread-at-risk",severity="warning"}'
        values: '1x40'
      - series: 'wheelmq_findings{cluster="c",node_id="b",kind="unread-deleted",severity="note"}'
        values: '1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_UnreadDeleted",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_DiskFillsUp fires
    interval: 15s
    input_series:
      - series: 'wheelmq_findings{cluster="c",node_id="b",kind="disk-filling",severity="warning"}'
        values: '1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_DiskFillsUp",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_DiskFillsUp does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_findings{cluster="c",node_id="b",kind="drain",severity="note"}'
        values: '1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_DiskFillsUp",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_NeedsAttention fires
    interval: 15s
    input_series:
      - series: 'wheelmq_findings{cluster="c",node_id="b",kind="queue-blocked",severity="warning"}'
        values: '1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_NeedsAttention",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_NeedsAttention does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_findings{cluster="c",node_id="b",kind="paused",severity="note"}'
        values: '1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_NeedsAttention",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: RocketMQ_DelayServiceDown fires
    interval: 15s
    input_series:
      - series: 'rocketmq_schedule_service_status{cluster="c",node_id="b"}'
        values: '1x3 0x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="RocketMQ_DelayServiceDown",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: RocketMQ_DelayServiceDown fires for pending timers
    interval: 1m
    input_series:
      - series: 'rocketmq_timer_service_status{cluster="c",node_id="b"}'
        values: '0x10'
      - series: 'rocketmq_timing_messages{cluster="c",node_id="b",topic="t"}'
        values: '1x10'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="RocketMQ_DelayServiceDown",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: RocketMQ_DelayServiceDown spares unused timers
    interval: 1m
    input_series:
      - series: 'rocketmq_timer_service_status{cluster="c",node_id="b"}'
        values: '0x10'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="RocketMQ_DelayServiceDown",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: RocketMQ_DelayServiceDown does not fire
    interval: 15s
    input_series:
      - series: 'rocketmq_schedule_service_status{cluster="c",node_id="b"}'
        values: '1x40'
      - series: 'rocketmq_timer_service_status{cluster="c",node_id="b"}'
        values: '1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="RocketMQ_DelayServiceDown",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: RocketMQ_DelayQueueLagHigh fires
    interval: 15s
    input_series:
      - series: 'rocketmq_delay_queue_lag{cluster="c",node_id="b",queue="2"}'
        values: '101x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="RocketMQ_DelayQueueLagHigh",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: RocketMQ_DelayQueueLagHigh does not fire
    interval: 15s
    input_series:
      - series: 'rocketmq_delay_queue_lag{cluster="c",node_id="b",queue="2"}'
        values: '100x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="RocketMQ_DelayQueueLagHigh",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_DelayedMessagesOverdue fires
    interval: 15s
    input_series:
      - series: 'rocketmq_delay_overdue{cluster="c",node_id="b",service="timers"}'
        values: '0x3 1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_DelayedMessagesOverdue",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_DelayedMessagesOverdue does not fire
    interval: 15s
    input_series:
      - series: 'rocketmq_delay_overdue{cluster="c",node_id="b",service="timers"}'
        values: '1x1 0x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_DelayedMessagesOverdue",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_DelayServiceHangs fires
    interval: 15s
    input_series:
      - series: 'rocketmq_delay_service_hangs{cluster="c",node_id="b",service="schedule"}'
        values: '1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_DelayServiceHangs",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_DelayServiceHangs does not fire
    interval: 15s
    input_series:
      - series: 'rocketmq_delay_service_hangs{cluster="c",node_id="b",service="schedule"}'
        values: '0x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_DelayServiceHangs",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_DelayDeliverySlow fires
    interval: 15s
    input_series:
      - series: 'rocketmq_delay_delivery_latency_bucket{cluster="c",node_id="b",level="1",le="1"}'
        values: '0x40'
      - series: 'rocketmq_delay_delivery_latency_bucket{cluster="c",node_id="b",level="1",le="5"}'
        values: '0+10x40'
      - series: 'rocketmq_delay_delivery_latency_bucket{cluster="c",node_id="b",level="1",le="+Inf"}'
        values: '0+10x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_DelayDeliverySlow",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_DelayDeliverySlow does not fire
    interval: 15s
    input_series:
      - series: 'rocketmq_delay_delivery_latency_bucket{cluster="c",node_id="b",level="1",le="0.01"}'
        values: '0+10x40'
      - series: 'rocketmq_delay_delivery_latency_bucket{cluster="c",node_id="b",level="1",le="+Inf"}'
        values: '0+10x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_DelayDeliverySlow",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_TimerDeliverySlow fires
    interval: 15s
    input_series:
      - series: 'wheelmq_timer_delivery_latency_bucket{cluster="c",node_id="b",le="1"}'
        values: '0x40'
      - series: 'wheelmq_timer_delivery_latency_bucket{cluster="c",node_id="b",le="5"}'
        values: '0+10x40'
      - series: 'wheelmq_timer_delivery_latency_bucket{cluster="c",node_id="b",le="+Inf"}'
        values: '0+10x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_TimerDeliverySlow",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_TimerDeliverySlow does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_timer_delivery_latency_bucket{cluster="c",node_id="b",le="0.01"}'
        values: '0+10x40'
      - series: 'wheelmq_timer_delivery_latency_bucket{cluster="c",node_id="b",le="+Inf"}'
        values: '0+10x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_TimerDeliverySlow",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_MessagesParked fires
    interval: 15s
    input_series:
      - series: 'rocketmq_parked_messages_total{cluster="c",node_id="b"}'
        values: '0x20 1x20'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_MessagesParked",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_MessagesParked does not fire
    interval: 15s
    input_series:
      - series: 'rocketmq_parked_messages_total{cluster="c",node_id="b"}'
        values: '5x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_MessagesParked",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_DelayedMessagesLost fires
    interval: 15s
    input_series:
      - series: 'wheelmq_timer_unreadable_total{cluster="c",node_id="b"}'
        values: '0x20 2x20'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_DelayedMessagesLost",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_DelayedMessagesLost does not fire
    interval: 15s
    input_series:
      - series: 'rocketmq_delay_unreadable_total{cluster="c",node_id="b"}'
        values: '0x40'
      - series: 'wheelmq_timer_unreadable_total{cluster="c",node_id="b"}'
        values: '0x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_DelayedMessagesLost",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_StoreNotWritable fires
    interval: 15s
    input_series:
      - series: 'wheelmq_store_writable{cluster="c",node_id="b"}'
        values: '0x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_StoreNotWritable",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_StoreNotWritable does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_store_writable{cluster="c",node_id="b"}'
        values: '1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_StoreNotWritable",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_StoreDamaged fires
    interval: 15s
    input_series:
      - series: 'wheelmq_store_damaged{cluster="c",node_id="b"}'
        values: '1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_StoreDamaged",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_StoreDamaged does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_store_damaged{cluster="c",node_id="b"}'
        values: '0x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_StoreDamaged",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_DiskFull fires
    interval: 15s
    input_series:
      - series: 'wheelmq_store_disk_full{cluster="c",node_id="b"}'
        values: '1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_DiskFull",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_DiskFull does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_store_disk_full{cluster="c",node_id="b"}'
        values: '0x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_DiskFull",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_LogPinned fires
    interval: 15s
    input_series:
      - series: 'wheelmq_store_pinned{cluster="c",node_id="b"}'
        values: '1x1500'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_LogPinned",alertstate="firing"})'
        eval_time: 370m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_LogPinned does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_store_pinned{cluster="c",node_id="b"}'
        values: '1x200 0x1300'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_LogPinned",alertstate="firing"})'
        eval_time: 370m
        exp_samples: []
  - name: WheelMQ_BackupBehind fires
    interval: 15s
    input_series:
      - series: 'wheelmq_backup_age_seconds{cluster="c",node_id="b"}'
        values: '1+15x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_BackupBehind",alertstate="firing"})'
        eval_time: 3m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_BackupBehind does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_backup_age_seconds{cluster="c",node_id="steady"}'
        values: '60x40'
      - series: 'wheelmq_backup_age_seconds{cluster="c",node_id="briefly"}'
        values: '1x4 16+15x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_BackupBehind",alertstate="firing"})'
        eval_time: 3m
        exp_samples: []
  - name: WheelMQ_KeptMessagesTaken fires
    interval: 15s
    input_series:
      - series: 'wheelmq_store_taken_messages_total{cluster="c",node_id="b"}'
        values: '0x20 500x20'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_KeptMessagesTaken",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_KeptMessagesTaken does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_store_taken_messages_total{cluster="c",node_id="b"}'
        values: '500x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_KeptMessagesTaken",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_FlushTimeouts fires
    interval: 15s
    input_series:
      - series: 'wheelmq_store_flush_timeouts{cluster="c",node_id="b"}'
        values: '0x20 3x20'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_FlushTimeouts",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_FlushTimeouts does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_store_flush_timeouts{cluster="c",node_id="b"}'
        values: '3x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_FlushTimeouts",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_PutsFail fires
    interval: 15s
    input_series:
      - series: 'wheelmq_puts_failed_total{cluster="c",node_id="b"}'
        values: '0+1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_PutsFail",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_PutsFail does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_puts_failed_total{cluster="c",node_id="b"}'
        values: '7x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_PutsFail",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_IndexBehind fires
    interval: 15s
    input_series:
      - series: 'wheelmq_index_behind_bytes{cluster="c",node_id="b"}'
        values: '70000000x60'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_IndexBehind",alertstate="firing"})'
        eval_time: 14m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_IndexBehind does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_index_behind_bytes{cluster="c",node_id="b"}'
        values: '1000x60'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_IndexBehind",alertstate="firing"})'
        eval_time: 14m
        exp_samples: []
  - name: WheelMQ_ClockStepped fires
    interval: 15s
    input_series:
      - series: 'wheelmq_clock_wall_offset_ms{cluster="c",node_id="b"}'
        values: '0x3 -3600000x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_ClockStepped",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_ClockStepped ends
    interval: 1m
    input_series:
      - series: 'wheelmq_clock_wall_offset_ms{cluster="c",node_id="b"}'
        values: '0 5000x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_ClockStepped",alertstate="firing"})'
        eval_time: 35m
        exp_samples: []
  - name: WheelMQ_ClockStepped does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_clock_wall_offset_ms{cluster="c",node_id="b"}'
        values: '900x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_ClockStepped",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_ServerDown fires
    interval: 15s
    input_series:
      - series: 'up{job="wheelmq",instance="b:9878"}'
        values: '1x3 0x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_ServerDown",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_ServerDown does not fire
    interval: 15s
    input_series:
      - series: 'up{job="wheelmq",instance="b:9878"}'
        values: '1x40'
      - series: 'up{job="node"}'
        values: '0x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_ServerDown",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_SendsSlow fires
    interval: 15s
    input_series:
      - series: 'rocketmq_rpc_latency_milliseconds_bucket{cluster="c",node_id="b",request_code="send_message_v2",result="success",le="100"}'
        values: '0x40'
      - series: 'rocketmq_rpc_latency_milliseconds_bucket{cluster="c",node_id="b",request_code="send_message_v2",result="success",le="1000"}'
        values: '0+9x40'
      - series: 'rocketmq_rpc_latency_milliseconds_bucket{cluster="c",node_id="b",request_code="send_message_v2",result="success",le="+Inf"}'
        values: '0+9x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_SendsSlow",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_SendsSlow does not fire
    interval: 15s
    input_series:
      - series: 'rocketmq_rpc_latency_milliseconds_bucket{cluster="c",node_id="b",request_code="pull_message",result="success",le="100"}'
        values: '0x40'
      - series: 'rocketmq_rpc_latency_milliseconds_bucket{cluster="c",node_id="b",request_code="pull_message",result="success",le="+Inf"}'
        values: '0+9x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_SendsSlow",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_RequestsFail fires
    interval: 15s
    input_series:
      - series: 'rocketmq_rpc_latency_milliseconds_count{cluster="c",node_id="b",request_code="pull_message",result="process_request_failed"}'
        values: '0+1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_RequestsFail",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_RequestsFail does not fire
    interval: 15s
    input_series:
      - series: 'rocketmq_rpc_latency_milliseconds_count{cluster="c",node_id="b",request_code="pull_message",result="success"}'
        values: '0+1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_RequestsFail",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_Busy fires
    interval: 15s
    input_series:
      - series: 'wheelmq_requests_busy_total{class="pull",server="broker"}'
        values: '0+5x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_Busy",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_Busy does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_requests_busy_total{class="pull",server="broker"}'
        values: '5x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_Busy",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_HalfMessagesPile fires
    interval: 15s
    input_series:
      - series: 'rocketmq_half_messages{cluster="c",node_id="b",topic="t"}'
        values: '1001x60'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_HalfMessagesPile",alertstate="firing"})'
        eval_time: 14m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_HalfMessagesPile does not fire
    interval: 15s
    input_series:
      - series: 'rocketmq_half_messages{cluster="c",node_id="b",topic="t"}'
        values: '1000x60'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_HalfMessagesPile",alertstate="firing"})'
        eval_time: 14m
        exp_samples: []
  - name: WheelMQ_TransactionsGivenUp fires
    interval: 15s
    input_series:
      - series: 'wheelmq_transaction_given_up_total{cluster="c",node_id="b",topic="t"}'
        values: '_x30 1x10'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_TransactionsGivenUp",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_TransactionsGivenUp does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_transaction_given_up_total{cluster="c",node_id="b",topic="t"}'
        values: '0x80'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_TransactionsGivenUp",alertstate="firing"})'
        eval_time: 18m
        exp_samples: []
  - name: WheelMQ_ConsumersBehind fires
    interval: 15s
    input_series:
      - series: 'rocketmq_consumer_lag_latency_milliseconds{cluster="c",node_id="b",topic="t",consumer_group="g"}'
        values: '700000x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_ConsumersBehind",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_ConsumersBehind does not fire
    interval: 15s
    input_series:
      - series: 'rocketmq_consumer_lag_latency_milliseconds{cluster="c",node_id="b",topic="t",consumer_group="g"}'
        values: '500000x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_ConsumersBehind",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_ConsumersStuck fires
    interval: 15s
    input_series:
      - series: 'rocketmq_consumer_lag_messages{cluster="c",node_id="b",topic="t",consumer_group="g"}'
        values: '7x100'
      - series: 'rocketmq_messages_out_total{cluster="c",node_id="b",topic="t",consumer_group="g"}'
        values: '3x100'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_ConsumersStuck",alertstate="firing"})'
        eval_time: 24m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_ConsumersStuck does not fire
    interval: 15s
    input_series:
      - series: 'rocketmq_consumer_lag_messages{cluster="c",node_id="b",topic="t",consumer_group="g"}'
        values: '7x100'
      - series: 'rocketmq_messages_out_total{cluster="c",node_id="b",topic="t",consumer_group="g"}'
        values: '3+1x100'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_ConsumersStuck",alertstate="firing"})'
        eval_time: 24m
        exp_samples: []
  - name: WheelMQ_ConsumersBehind spares a paused group
    interval: 15s
    input_series:
      - series: 'rocketmq_consumer_lag_latency_milliseconds{cluster="c",node_id="b",topic="t",consumer_group="g"}'
        values: '700000x40'
      - series: 'wheelmq_group_paused{cluster="c",node_id="b",consumer_group="g"}'
        values: '1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_ConsumersBehind",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_ConsumersStuck spares a paused group
    interval: 15s
    input_series:
      - series: 'rocketmq_consumer_lag_messages{cluster="c",node_id="b",topic="t",consumer_group="g"}'
        values: '7x100'
      - series: 'rocketmq_messages_out_total{cluster="c",node_id="b",topic="t",consumer_group="g"}'
        values: '3x100'
      - series: 'wheelmq_group_paused{cluster="c",node_id="b",consumer_group="g"}'
        values: '1x100'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_ConsumersStuck",alertstate="firing"})'
        eval_time: 24m
        exp_samples: []
  - name: WheelMQ_ConsumersBehind spares a group that is expected to be offline
    interval: 15s
    input_series:
      - series: 'rocketmq_consumer_lag_latency_milliseconds{cluster="c",node_id="b",topic="t",consumer_group="g"}'
        values: '700000x40'
      - series: 'wheelmq_group_expected_offline{cluster="c",node_id="b",consumer_group="g"}'
        values: '1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_ConsumersBehind",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_ConsumersStuck spares a group that is expected to be offline
    interval: 15s
    input_series:
      - series: 'rocketmq_consumer_lag_messages{cluster="c",node_id="b",topic="t",consumer_group="g"}'
        values: '7x100'
      - series: 'rocketmq_messages_out_total{cluster="c",node_id="b",topic="t",consumer_group="g"}'
        values: '3x100'
      - series: 'wheelmq_group_expected_offline{cluster="c",node_id="b",consumer_group="g"}'
        values: '1x100'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_ConsumersStuck",alertstate="firing"})'
        eval_time: 24m
        exp_samples: []
  - name: WheelMQ_ConsumersBehind spares a group with long jobs
    interval: 15s
    input_series:
      - series: 'rocketmq_consumer_lag_latency_milliseconds{cluster="c",node_id="b",topic="t",consumer_group="g"}'
        values: '700000x40'
      - series: 'wheelmq_group_expected_lag{cluster="c",node_id="b",consumer_group="g"}'
        values: '1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_ConsumersBehind",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_ConsumersStuck spares a group with long jobs
    interval: 15s
    input_series:
      - series: 'rocketmq_consumer_lag_messages{cluster="c",node_id="b",topic="t",consumer_group="g"}'
        values: '7x100'
      - series: 'rocketmq_messages_out_total{cluster="c",node_id="b",topic="t",consumer_group="g"}'
        values: '3x100'
      - series: 'wheelmq_group_expected_lag{cluster="c",node_id="b",consumer_group="g"}'
        values: '1x100'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_ConsumersStuck",alertstate="firing"})'
        eval_time: 24m
        exp_samples: []
  - name: WheelMQ_ConsumersPaused fires
    interval: 1m
    input_series:
      - series: 'wheelmq_group_paused{cluster="c",node_id="b",consumer_group="g"}'
        values: '1x400'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_ConsumersPaused",alertstate="firing"})'
        eval_time: 6h10m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_ConsumersPaused spares a pause with an end
    interval: 1m
    input_series:
      - series: 'wheelmq_group_paused{cluster="c",node_id="b",consumer_group="g"}'
        values: '1x400'
      - series: 'wheelmq_group_pause_timed{cluster="c",node_id="b",consumer_group="g"}'
        values: '1x400'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_ConsumersPaused",alertstate="firing"})'
        eval_time: 6h10m
        exp_samples: []
  - name: WheelMQ_ConsumersPaused does not fire
    interval: 1m
    input_series:
      - series: 'wheelmq_group_paused{cluster="c",node_id="b",consumer_group="g"}'
        values: '1x300 0x100'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_ConsumersPaused",alertstate="firing"})'
        eval_time: 6h10m
        exp_samples: []
  - name: WheelMQ_LaneWithoutMember fires
    interval: 1m
    input_series:
      - series: 'wheelmq_lane_absent_seconds{cluster="c",node_id="b",consumer_group="g_l",base="g",lane="l"}'
        values: '0+60x80'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_LaneWithoutMember",alertstate="firing"})'
        eval_time: 70m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_LaneWithoutMember does not fire
    interval: 1m
    input_series:
      - series: 'wheelmq_lane_absent_seconds{cluster="c",node_id="b",consumer_group="g_l",base="g",lane="l"}'
        values: '0+60x50 0x30'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_LaneWithoutMember",alertstate="firing"})'
        eval_time: 70m
        exp_samples: []
  - name: WheelMQ_LaneHandOverSlow fires
    interval: 1m
    input_series:
      - series: 'wheelmq_lane_closing{cluster="c",node_id="b",consumer_group="g_l",base="g",lane="l"}'
        values: '1x200'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_LaneHandOverSlow",alertstate="firing"})'
        eval_time: 190m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_LaneHandOverSlow does not fire
    interval: 1m
    input_series:
      - series: 'wheelmq_lane_closing{cluster="c",node_id="b",consumer_group="g_l",base="g",lane="l"}'
        values: '1x120 0x80'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_LaneHandOverSlow",alertstate="firing"})'
        eval_time: 190m
        exp_samples: []
  - name: WheelMQ_ConsumerFails fires
    interval: 1m
    input_series:
      - series: 'wheelmq_consumer_failing{cluster="c",node_id="b",topic="t",consumer_group="g"}'
        values: '1x20'
      - series: 'wheelmq_consumer_failure_ratio{cluster="c",node_id="b",topic="t",consumer_group="g"}'
        values: '1x20'
      - series: 'wheelmq_consumer_failures_total{cluster="c",node_id="b",topic="t",consumer_group="g"}'
        values: '0+60x20'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_ConsumerFails",alertstate="firing"})'
        eval_time: 18m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_ConsumerFails does not fire
    interval: 1m
    input_series:
      - series: 'wheelmq_consumer_failing{cluster="c",node_id="b",topic="t",consumer_group="g"}'
        values: '1x20'
      - series: 'wheelmq_consumer_failure_ratio{cluster="c",node_id="b",topic="t",consumer_group="g"}'
        values: '1x20'
      - series: 'wheelmq_consumer_failures_total{cluster="c",node_id="b",topic="t",consumer_group="g"}'
        values: '0+1x20'
      - series: 'wheelmq_consumer_failing{cluster="c",node_id="b",topic="t",consumer_group="transient"}'
        values: '0x20'
      - series: 'wheelmq_consumer_failure_ratio{cluster="c",node_id="b",topic="t",consumer_group="transient"}'
        values: '0.3x20'
      - series: 'wheelmq_consumer_failures_total{cluster="c",node_id="b",topic="t",consumer_group="transient"}'
        values: '0+60x20'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_ConsumerFails",alertstate="firing"})'
        eval_time: 18m
        exp_samples: []
  - name: WheelMQ_RetriesAccumulate fires
    interval: 1m
    input_series:
      - series: 'wheelmq_consumer_retrying_messages{cluster="c",node_id="b",topic="t",consumer_group="g"}'
        values: '1500x20'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_RetriesAccumulate",alertstate="firing"})'
        eval_time: 18m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_RetriesAccumulate does not fire
    interval: 1m
    input_series:
      - series: 'wheelmq_consumer_retrying_messages{cluster="c",node_id="b",topic="t",consumer_group="g"}'
        values: '1500x10 20x10'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_RetriesAccumulate",alertstate="firing"})'
        eval_time: 18m
        exp_samples: []
  - name: WheelMQ_DeadLetters fires
    interval: 15s
    input_series:
      - series: 'rocketmq_send_to_dlq_messages_total{cluster="c",node_id="b",topic="t",consumer_group="g"}'
        values: '_x30 1x10'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_DeadLetters",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_DeadLetters does not fire
    interval: 15s
    input_series:
      - series: 'rocketmq_send_to_dlq_messages_total{cluster="c",node_id="b",topic="t",consumer_group="g"}'
        values: '1x80'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_DeadLetters",alertstate="firing"})'
        eval_time: 18m
        exp_samples: []
  - name: WheelMQ_SubscriptionsDiffer fires
    interval: 15s
    input_series:
      - series: 'wheelmq_findings{cluster="c",node_id="b",kind="subscriptions-differ",severity="warning"}'
        values: '0x20 1x20'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_SubscriptionsDiffer",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_SubscriptionsDiffer does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_subscription_conflicts_total{cluster="c",node_id="b"}'
        values: '0x20 1x20'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_SubscriptionsDiffer",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: An alert lasts without a master, until the next master no longer has its series
    interval: 1m
    input_series:
      - series: 'rocketmq_consumer_lag_latency_milliseconds{cluster="c",node_id="b",instance="1",topic="t",consumer_group="g"}'
        values: '700000x2 stale'
      - series: 'rocketmq_topic_number{cluster="c",node_id="b",instance="1"}'
        values: '9x2 stale'
      - series: 'rocketmq_topic_number{cluster="c",node_id="b",instance="2"}'
        values: '_x15 9x5'
      - series: 'wheelmq_replica_role{cluster="c",node_id="b",instance="2"}'
        values: '1x20'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_ConsumersBehind",alertstate="firing"})'
        eval_time: 14m
        exp_samples:
          - labels: '{}'
            value: 1
      - expr: 'count(ALERTS{alertname="WheelMQ_ConsumersBehind"})'
        eval_time: 18m
        exp_samples: []
  - name: WheelMQ_NoMaster fires
    interval: 15s
    input_series:
      - series: 'wheelmq_replica_writable{cluster="c",node_id="b",instance="1"}'
        values: '0x40'
      - series: 'wheelmq_replica_writable{cluster="c",node_id="b",instance="2"}'
        values: '0x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_NoMaster",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_NoMaster does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_replica_writable{cluster="c",node_id="b",instance="1"}'
        values: '0x40'
      - series: 'wheelmq_replica_writable{cluster="c",node_id="b",instance="2"}'
        values: '1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_NoMaster",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_TwoMasters fires
    interval: 15s
    input_series:
      - series: 'wheelmq_replica_writable{cluster="c",node_id="b",instance="1"}'
        values: '1x40'
      - series: 'wheelmq_replica_writable{cluster="c",node_id="b",instance="2"}'
        values: '1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_TwoMasters",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_TwoMasters does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_replica_writable{cluster="c",node_id="b",instance="1"}'
        values: '1x40'
      - series: 'wheelmq_replica_writable{cluster="c",node_id="b",instance="2"}'
        values: '0x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_TwoMasters",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_SlaveNotInSync fires
    interval: 15s
    input_series:
      - series: 'wheelmq_replica_in_sync{cluster="c",node_id="b",slave="2"}'
        values: '0x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_SlaveNotInSync",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_SlaveNotInSync does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_replica_in_sync{cluster="c",node_id="b",slave="2"}'
        values: '1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_SlaveNotInSync",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_SlaveLost fires
    interval: 15s
    input_series:
      - series: 'wheelmq_replica_in_sync_brokers{cluster="c",node_id="b"}'
        values: '3 2x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_SlaveLost",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_SlaveLost spares a declared removal
    interval: 1m
    input_series:
      - series: 'wheelmq_replica_in_sync_brokers{cluster="c",node_id="b"}'
        values: '3 2x10'
      - series: 'wheelmq_replica_expected_brokers{cluster="c",node_id="b"}'
        values: '3 3 2x10'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_SlaveLost",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_SlaveLost does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_replica_in_sync_brokers{cluster="c",node_id="b"}'
        values: '2 3x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_SlaveLost",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_SlaveBehind fires
    interval: 15s
    input_series:
      - series: 'wheelmq_replica_lag_ms{cluster="c",node_id="b",slave="2"}'
        values: '60000x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_SlaveBehind",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_SlaveBehind does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_replica_lag_ms{cluster="c",node_id="b",slave="2"}'
        values: '20x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_SlaveBehind",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_SendsOverLimit fires
    interval: 15s
    input_series:
      - series: 'wheelmq_sends_over_limit_total{cluster="c",of="topic",name="t"}'
        values: '0+5x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_SendsOverLimit",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_SendsOverLimit does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_sends_over_limit_total{cluster="c",of="topic",name="t"}'
        values: '7x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_SendsOverLimit",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_MasterFlaps fires
    interval: 15s
    input_series:
      - series: 'wheelmq_replica_epoch{cluster="c",node_id="b"}'
        values: '1+1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_MasterFlaps",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_MasterFlaps does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_replica_epoch{cluster="c",node_id="b"}'
        values: '1 2x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_MasterFlaps",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_NoController fires
    interval: 15s
    input_series:
      - series: 'wheelmq_replica_controller_up{cluster="c",node_id="b"}'
        values: '0x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_NoController",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_NoController does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_replica_controller_up{cluster="c",node_id="b"}'
        values: '1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_NoController",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_BrokerGroupMissing fires
    interval: 15s
    input_series:
      - series: 'wheelmq_namesrv_groups_missing'
        values: '1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_BrokerGroupMissing",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_BrokerGroupMissing does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_namesrv_groups_missing'
        values: '0x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_BrokerGroupMissing",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_BrokerRejected fires
    interval: 15s
    input_series:
      - series: 'wheelmq_controller_brokers_rejected'
        values: '1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_BrokerRejected",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_BrokerRejected does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_controller_brokers_rejected'
        values: '0x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_BrokerRejected",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
  - name: WheelMQ_ControllerSilent fires
    interval: 15s
    input_series:
      - series: 'wheelmq_controller_peers_silent'
        values: '1x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_ControllerSilent",alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: WheelMQ_ControllerSilent does not fire
    interval: 15s
    input_series:
      - series: 'wheelmq_controller_peers_silent'
        values: '0x40'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="WheelMQ_ControllerSilent",alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
