import { counter, gauge, THREAD } from './metric.ts';

export const THREAD_METRICS = {
  turns: counter('millrace_thread_turns_total', 'Turns that the thread has taken.', THREAD),
  busy: counter(
    'millrace_thread_busy_seconds_total',
    'Time in which the event loop did not wait for events. Its rate is the utilisation.',
    THREAD,
  ),
  lag: gauge('nodejs_eventloop_lag_seconds', 'How late the last run of a timer was that is due every second.', THREAD),
  collecting: counter(
    'millrace_thread_gc_seconds_total',
    'Time for which garbage collections have paused the thread.',
    THREAD,
  ),
  heapUsed: gauge('nodejs_heap_size_used_bytes', 'Bytes of the JavaScript heap that are in use.', THREAD),
  heapTotal: gauge('nodejs_heap_size_total_bytes', 'Size of the JavaScript heap.', THREAD),
  heapLimit: gauge('nodejs_heap_size_limit_bytes', 'Size to which the JavaScript heap may grow.', THREAD),
  external: gauge(
    'nodejs_external_memory_bytes',
    'Bytes of the buffers that the thread holds outside its heap.',
    THREAD,
  ),
  arenaUsed: gauge('millrace_shard_arena_used_bytes', 'Bytes that requests take in the arena of the shard.', THREAD),
  arenaBudget: gauge(
    'millrace_shard_arena_budget_bytes',
    'Bytes that they may take before the shard stops reading.',
    THREAD,
  ),
  connections: gauge('millrace_shard_connections', 'Connections that the shard serves.', THREAD),
  ringMessages: counter('millrace_ring_messages_total', 'Messages that the thread has taken from its rings.', THREAD),
  ringUsed: gauge('millrace_ring_used_bytes', 'Unread bytes in the fullest ring that leads to the thread.', THREAD),
  ringSize: gauge('millrace_ring_size_bytes', 'Size of each ring.'),
  networkIdle: gauge(
    'kafka_network_socketserver_networkprocessoravgidle_percent',
    'Share of the time in which the shards were idle, from 0 to 1, since a scrape that is at least half a minute old.',
  ),
  handlersIdle: gauge(
    'kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent',
    'The same share: shards do the work of both of these pools of Kafka.',
  ),
};

export const PROCESS_METRICS = {
  cpu: counter('process_cpu_seconds_total', 'Processor time of all threads, in the program and in the kernel.'),
  resident: gauge('process_resident_memory_bytes', 'Resident memory of the process.'),
  openFiles: gauge('process_open_fds', 'Open file descriptors. Linux only.'),
  filesMax: gauge('process_max_fds', 'Limit of open file descriptors. Linux only.'),
  startTime: gauge('process_start_time_seconds', 'When the process started, in seconds since 1970.'),
};
