# Alert rules for Prometheus. docs/operations.md says more about each.
# Every selector names the job, so that the rules leave clusters of Apache Kafka alone. The Helm chart puts its own there.
groups:
  - name: millrace-nodes
    rules:
      - alert: MillraceNotScraped
        expr: absent(up{job="millrace"})
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: Prometheus knows no node of {{ $labels.job }}, so no other alert can fire.
          description: Check that the nodes exist, and that the scrape configuration gives them this job.

      # The alerts of controllers and partitions need a node that reports them. `up` gives this sum a value without any.
      - alert: MillraceClusterDown
        expr: sum by (namespace, job) (millrace_node_phase{job="millrace", phase="running"} or 0 * up{job="millrace"}) == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: Prometheus sees no running node of {{ $labels.job }}.
          description: >-
            Start the nodes side by side. /startupz says what a start waits for. If they serve clients, read the error on the
            page of targets in Prometheus.

      - alert: MillraceNodeDown
        expr: up{job="millrace"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Prometheus cannot scrape {{ $labels.instance }}.
          description: >-
            Start the node. If it runs, read the error on the page of targets in Prometheus, and check
            millrace.http.listener. Restart no other node meanwhile.

      - alert: MillraceNodeNotReady
        expr: millrace_node_ready{job="millrace"} == 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} runs, but is not ready.'
          description: Its /readyz gives the reason, and /startupz the progress. Let a recovery finish.

      - alert: MillraceNodeRestarting
        expr: changes(process_start_time_seconds{job="millrace"}[30m]) >= 3
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has started {{ $value }} times in half an hour.'
          description: Read the last lines of its log before each start. If they name no cause, check its memory limit.

      - alert: MillraceBrokerFenced
        expr: kafka_controller_kafkacontroller_fencedbrokercount{job="millrace"} > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Registered brokers that do not take part: {{ $value }}.'
          description: '`millrace cluster status` names them. Start them, or remove those that are gone for good.'

      - alert: MillraceNoController
        expr: sum by (namespace, job) (kafka_controller_kafkacontroller_activecontrollercount{job="millrace"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No controller is active, so the partitions of a failed node get no new leader.
          description: >-
            Ask a controller with `millrace quorum status`, and start the missing ones until more than half run.
            Do not format them again.

      - alert: MillraceVoterMissing
        expr: >-
          count by (namespace, job) (kafka_server_raftmetrics_current_state{job="millrace", current_state=~"leader|follower"})
          < max by (namespace, job) (kafka_server_raftmetrics_number_of_voters{job="millrace"})
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Not all voters take part in the metadata quorum, only {{ $value }}.'
          description: >-
            `millrace quorum status` names the others. Start them before you stop another controller. If all follow,
            add the missing ones to the targets of Prometheus.

      - alert: MillraceThreadStuck
        expr: millrace_watchdog_stuck_seconds{job="millrace"} > 30
        labels: { severity: critical }
        annotations:
          summary: The thread {{ $labels.thread }} of {{ $labels.instance }} has work and does not move.
          description: The log names its stage and its request. Check the disks of the node, and then restart it.

      - alert: MillraceStalled
        expr: millrace_stalls{job="millrace"} > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Something on {{ $labels.instance }} makes no progress.
          description: '`millrace cluster status` gives the cause and the remedy.'

  - name: millrace-partitions
    rules:
      - alert: MillracePartitionsOffline
        expr: sum by (namespace, job) (kafka_controller_kafkacontroller_offlinepartitionscount{job="millrace"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Partitions without a leader: {{ $value }}.'
          description: >-
            Start the brokers that `millrace cluster status` names. An unclean election is the last resort, because it
            can lose records.

      - alert: MillraceUnderMinIsr
        expr: sum by (namespace, job) (kafka_server_replicamanager_underminisrpartitioncount{job="millrace"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Partitions that reject writes with acks=all: {{ $value }}.'
          description: >-
            Bring back the brokers that `millrace broker list` shows as down or out of sync.
            Stop no other node.

      - alert: MillraceUnderReplicated
        expr: sum by (namespace, job) (kafka_server_replicamanager_underreplicatedpartitions{job="millrace"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Partitions with a replica that is not in sync: {{ $value }}.'
          description: >-
            Find the broker that `millrace broker list` shows as out of sync. Start it,
            or check its disk and its network.

      - alert: MillraceIsrFlapping
        expr: rate(kafka_server_replicamanager_isrshrinks_total{job="millrace"}[5m]) > 0
        for: 20m
        labels: { severity: warning }
        annotations:
          summary: Followers of {{ $labels.instance }} keep falling out of sync.
          description: Its /events names them and the cause. Check their disks, their network and their processors.

      - alert: MillraceUncleanElection
        expr: >-
          sum by (namespace, job) (increase(kafka_controller_controllerstats_uncleanleaderelections_total{job="millrace"}[15m]))
          > 0
        labels: { severity: critical }
        annotations:
          summary: A replica that may lack committed records has become a leader.
          description: >-
            The log of the active controller names the partition. Tell the owners of the topic, and keep the records
            that returning replicas set aside. Groups of the topic can skip new records, and transactions can hang: see
            "After a loss of records" in docs/lag.md and docs/transactions.md.

  - name: millrace-disks
    rules:
      - alert: MillraceDiskFilling
        # Nearly full, or so fast that it will be full in four hours.
        expr: >-
          millrace_log_directory_free_bytes{job="millrace"} / millrace_log_directory_size_bytes{job="millrace"} < 0.15
          or (
          millrace_log_directory_free_bytes{job="millrace"} / millrace_log_directory_size_bytes{job="millrace"} < 0.4
          and predict_linear(millrace_log_directory_free_bytes{job="millrace"}[1h], 4 * 3600) < 0
          )
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.directory }} on {{ $labels.instance }} has {{ $value | humanizePercentage }} left.'
          description: Enlarge the volume, lower the retention of the largest topics, or move partitions away.

      - alert: MillraceDiskFull
        expr: millrace_log_directory_full{job="millrace"} == 1
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.directory }} on {{ $labels.instance }} is full, and rejects records.'
          description: >-
            Enlarge the volume, lower the retention of the largest topics, or use `millrace topic records-delete`.
            Do not delete files, and do not restart the node.

      - alert: MillraceDiskHanging
        expr: millrace_metadata_disk_hanging{job="millrace"} > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Reading the metadata log of {{ $labels.instance }} hangs, so most of its metrics are missing.
          description: Check that disk. The node goes on when it responds. Restart no other node meanwhile.

      - alert: MillraceDiskFailed
        expr: millrace_log_directory_failed{job="millrace"} == 1
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.directory }} on {{ $labels.instance }} has failed.'
          description: The log has the error. Repair or replace the disk, and restart the node.

      - alert: MillraceReplicasOffline
        expr: kafka_server_replicamanager_offlinereplicacount{job="millrace"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Replicas that {{ $labels.instance }} cannot use: {{ $value }}.'
          description: Its log names each with the cause and the remedy. Delete no files while they may be the last copy.

  - name: millrace-clients
    rules:
      - alert: MillraceProduceFailing
        expr: >-
          sum by (namespace, job, topic) (rate(kafka_server_brokertopicmetrics_failedproducerequests_total{job="millrace"}[5m]))
          / sum by (namespace, job, topic) (rate(kafka_server_brokertopicmetrics_totalproducerequests_total{job="millrace"}[5m]))
          > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value | humanizePercentage }} of the writes to {{ $labels.topic }} fail.'
          description: >-
            The producers log the error. Unless an alert of partitions or disks explains it, check max.message.bytes
            of the topic and what the producers send.

      - alert: MillraceProduceSlow
        expr: >-
          histogram_quantile(0.99, rate(millrace_request_duration_seconds_bucket{job="millrace", request="Produce"}[5m]))
          > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: One in a hundred writes to {{ $labels.instance }} takes {{ $value | humanizeDuration }} or more.
          description: Check its shards and its disk. With acks=all, check its followers too, because the slowest decides.

      - alert: MillraceConsumerBehind
        expr: max by (namespace, job, consumergroup, topic) (millrace_consumergroup_lag_seconds{job="millrace"}) > 600
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The group {{ $labels.consumergroup }} is {{ $value | humanizeDuration }} behind in {{ $labels.topic }}.
          description: >-
            Look at it with `millrace group describe`. Start its consumers, or add some. Delete the group if
            nobody needs it.

      - alert: MillraceConsumerMissedRecords
        expr: sum by (namespace, job, consumergroup, topic) (millrace_consumergroup_removed_offsets{job="millrace"}) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Records of {{ $labels.topic }} were removed before the group {{ $labels.consumergroup }} had read them.
          description: Tell the owners of the group. Raise the retention of the topic, or make the consumers faster.

      - alert: MillraceTransactionOpen
        # By default, a transaction is aborted after 15 minutes at the latest.
        expr: millrace_transaction_oldest_open_seconds{job="millrace"} > 1200
        labels: { severity: warning }
        annotations:
          summary: A transaction on {{ $labels.instance }} has held up consumers for {{ $value | humanizeDuration }}.
          description: Run `millrace cluster status`, and find the transaction with `millrace transaction list`.

      - alert: MillraceCoordinatorUnavailable
        expr: sum without (state) (millrace_coordinator_partitions{job="millrace", state!="serving"}) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} does not serve some of its {{ $labels.kind }}.'
          description: '`millrace cluster status` says why their log is not loaded, and what to do.'

      - alert: MillraceLoginsFailing
        expr: rate(kafka_server_socket_server_metrics_failed_authentication_total{job="millrace"}[5m]) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Logins keep failing at the listener {{ $labels.listener }} of {{ $labels.instance }}.
          description: The lines with audit=login-failed in its log name the user, the address and the reason.

  - name: millrace-limits
    rules:
      - alert: MillraceThreadBusy
        expr: rate(millrace_thread_busy_seconds_total{job="millrace"}[5m]) > 0.9
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The thread {{ $labels.thread }} of {{ $labels.instance }} is hardly ever idle.
          description: >-
            Let producers send larger batches. If cores are free, raise millrace.shards. Otherwise add a node and move
            partitions to it.

      - alert: MillraceCoordinatorMemory
        expr: millrace_coordinator_memory_ratio{job="millrace"} > 0.85
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} will soon refuse new {{ $labels.kind }}.'
          description: >-
            Look for a client that makes up a new id at each start. Otherwise raise millrace.groups.bytes.max,
            millrace.transactions.bytes.max or millrace.shares.bytes.max.

      - alert: MillraceOpenFiles
        expr: process_open_fds{job="millrace"} / process_max_fds{job="millrace"} > 0.85
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors.'
          description: Look for a client that leaks connections. Otherwise raise the limit, and restart the node.

      - alert: MillraceCertificateExpiring
        expr: millrace_certificate_expiry_timestamp_seconds{job="millrace"} - time() < 14 * 86400
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The certificate of {{ $labels.listener }} on {{ $labels.instance }} has less than 14 days left.
          description: >-
            Replace the files of the key store. That needs no restart. A node with --secure renews its own, and logs
            why it cannot.

      - alert: MillraceNamesHidden
        expr: >-
          kafka_server_replicamanager_leadercount{job="millrace"} > 0
          unless on (namespace, job, instance) kafka_log_log_size{job="millrace"}
        for: 15m
        labels: { severity: info }
        annotations:
          summary: '{{ $labels.instance }} hides topics and groups from Prometheus, so their alerts cannot fire.'
          description: Give Prometheus a login, or set millrace.http.public.names.enable=true.
