import { counter, gauge } from './metric.ts';

export const HTTP_METRICS = {
  responses: counter(
    'millrace_http_responses_total',
    'Responses of the HTTP side. The code 401 is a missing or failed login, and 429 a login that was not checked.',
    { name: 'path', bound: 'the paths that are served, and other' },
    { name: 'code', bound: 'the status codes of HTTP' },
  ),
  connections: gauge('millrace_http_connections', 'Open connections of the HTTP side.'),
  drops: counter('millrace_http_dropped_connections_total', 'HTTP connections that the node has closed at a limit.', {
    name: 'reason',
    bound: 'crowded, slow, pipelined, malformed, tls',
  }),
  failures: counter(
    'millrace_http_collect_failures_total',
    'How often some metrics were missing from a scrape because of an error. The log has the cause.',
  ),
};
