import { counter, gauge } from './metric.ts';

const OPERATION = { name: 'operation', bound: 'the operations of the JSON API' };

export const HTTP_METRICS = {
  responses: counter(
    'millrace_http_responses_total',
    'Responses of the HTTP side. The code 401 is a missing or failed login, and 429 a login that was not checked.',
    { name: 'path', bound: 'the paths that are served, and other' },
    { name: 'code', bound: 'the status codes of HTTP' },
  ),
  connections: gauge('millrace_http_connections', 'Open connections of the HTTP side.'),
  drops: counter(
    'millrace_http_dropped_connections_total',
    'HTTP connections that the node has closed at a limit, or because TLS has failed.',
    {
      name: 'reason',
      bound: 'crowded, slow, pipelined, malformed, tls',
    },
  ),
  failures: counter(
    'millrace_http_collect_failures_total',
    'How often some metrics were missing from a scrape because of an error. The log has the cause.',
  ),
  diskHangs: gauge(
    'millrace_metadata_disk_hanging',
    '1 while a read of the metadata log hangs, else 0. The node then shows only this and the metrics of its health.',
  ),
  apiCalls: counter('millrace_http_api_calls_total', 'Calls of the JSON API by users who were let in.', OPERATION),
  apiTime: counter('millrace_http_api_call_seconds_total', 'Time until the responses to these calls began.', OPERATION),
  apiStreams: gauge('millrace_http_api_streams', 'Open streams of the JSON API.'),
  apiClients: gauge('millrace_http_api_clients', 'Clients of the cluster that the JSON API keeps for its users.'),
  apiSessions: gauge('millrace_http_api_sessions', 'Logins of browsers that the node remembers.'),
};
