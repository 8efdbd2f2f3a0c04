import { counter, gauge, type Label, THREAD } from './metric.ts';

const label = (name: string, bound: string): Label => ({ name, bound });

export const HEALTH_METRICS = {
  ready: gauge('millrace_node_ready', '1 while `/readyz` says yes, else 0.'),
  phase: gauge(
    'millrace_node_phase',
    '1 for the phase that the node is in, and 0 for the others.',
    label('phase', 'joining, starting, recovering, registering, running, stopping'),
  ),
  joinState: gauge(
    'millrace_join_state',
    '1 for how far the node has joined its cluster, and 0 for the other states.',
    label('state', 'seeking, unregistered, fenced, member, leaving'),
  ),
  brokerState: gauge(
    'kafka_server_kafkaserver_brokerstate',
    "Kafka's state of the broker: 1 starting, 2 recovery, 3 running, 6 handing over its partitions, 7 shutting down.",
  ),
  remainingLogs: gauge('millrace_recovery_remaining_logs', 'Logs that the start has yet to open or recover.'),
  startSeconds: gauge('millrace_node_start_seconds', 'How long the start took, or has taken so far.'),
  stalls: gauge(
    'millrace_stalls',
    'Things on this node that wait for longer than they should. `millrace cluster status` names them.',
  ),
  stuckSeconds: gauge(
    'millrace_watchdog_stuck_seconds',
    'For how long the thread has taken no turn although it has work. It is 0 below one second.',
    THREAD,
  ),
  stuck: counter(
    'millrace_watchdog_stuck_threads_total',
    'Times that the thread took no turn for a second although it had work.',
    THREAD,
  ),
  pausedSeconds: counter(
    'millrace_process_paused_seconds_total',
    'About the time for which the whole process stood still, as by SIGSTOP or a suspended machine. Pauses of up to a second do not count.',
  ),
  events: counter(
    'millrace_events_total',
    'Events that this node has seen since its start. `/events` shows the newest.',
    label('kind', 'leader, isr, epoch, member, directory'),
  ),
};
