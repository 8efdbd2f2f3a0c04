import type { ConfigEntry } from './origin.ts';
import type { Findings } from './problems.ts';
import { providerKinds, type SecretProvider } from './secrets.ts';

/**
 * Returns the secret providers that a start file can use: `env`, `file`, and those in `config.providers`, which can
 * also restrict `env` and `file`. Only keys in the start file itself count, so that no other source can give access to
 * more files. In the container image, the variables are a part of that file.
 */
export function readSecretProviders(
  entries: readonly ConfigEntry[],
  findings: Findings,
): ReadonlyMap<string, SecretProvider> {
  const providers = new Map<string, SecretProvider>([
    ['env', { kind: 'env', allowedPaths: null, allowedVariables: null }],
    ['file', { kind: 'file', allowedPaths: null, allowedVariables: null }],
  ]);
  const lastText = (name: string): ConfigEntry | undefined => entries.findLast((entry) => entry.name === name);
  const names = lastText('config.providers')?.text.split(',') ?? [];
  for (const name of names.map((text) => text.trim()).filter((text) => text !== '')) {
    const written = lastText(`config.providers.${name}.class`);
    const className = written?.text.trim() ?? '';
    const kind = providerKinds.get(className.slice(className.lastIndexOf('.') + 1));
    if (kind === undefined) {
      findings.errors.push(
        `config.providers.${name}.class = ${className} (${written?.origin.place ?? 'not set'}) must be one of ` +
          [...providerKinds.keys()].join(', '),
      );
      continue;
    }
    providers.set(name, {
      kind,
      allowedPaths: allowedPaths(lastText(`config.providers.${name}.param.allowed.paths`)),
      allowedVariables: allowedVariables(lastText(`config.providers.${name}.param.allowlist.pattern`), findings),
    });
  }
  return providers;
}

/** Returns the allowed paths, or null if all are allowed. An empty list allows nothing. */
function allowedPaths(entry: ConfigEntry | undefined): readonly string[] | null {
  if (entry === undefined) return null;
  return entry.text
    .split(',')
    .map((path) => path.trim())
    .filter((path) => path !== '');
}

function allowedVariables(entry: ConfigEntry | undefined, findings: Findings): RegExp | null {
  if (entry === undefined) return null;
  try {
    return new RegExp(`^(?:${entry.text})$`);
  } catch {
    findings.errors.push(`${entry.name} = ${entry.text} (${entry.origin.place}) must be a regular expression`);
    return /^(?!)/;
  }
}
