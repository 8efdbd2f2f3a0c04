/** What `deploy/monitoring` holds, as data. */
import { join } from 'node:path';
import { parse } from 'yaml';
import { readText, root } from '../../project/source_files.ts';

interface Rule {
  readonly alert: string;
  readonly expr: string;
  readonly labels: { readonly severity: string };
  readonly annotations: { readonly summary: string; readonly description: string };
}

interface Dashboard {
  readonly templating: { readonly list: readonly { readonly type: string; readonly query: string }[] };
  readonly panels: readonly {
    readonly targets?: readonly { readonly expr: string; readonly legendFormat?: string }[];
  }[];
}

export const rulesFile = join(root, 'deploy/monitoring/alerts.yaml');

export const rules = (
  parse(readText('deploy/monitoring/alerts.yaml')) as { readonly groups: readonly { readonly rules: Rule[] }[] }
).groups.flatMap((group) => group.rules);

export const dashboard = JSON.parse(readText('deploy/monitoring/dashboard.json')) as Dashboard;

/** Returns the parts of a query that select series, such as `up{job="millrace"}`. */
export function selectorsOf(query: string): readonly string[] {
  return query.match(/\b(?:up\b|(?:kafka|millrace|process|nodejs)_\w+)(?:\{.*?\})?/g) ?? [];
}
