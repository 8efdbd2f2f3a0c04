// Strimzi's handler reads its checks from the login module, the environment or Java's properties. They stay there when an
// operator removes that handler.
import { javaPropertyNames, type Variables } from '../base/java_options.ts';
import type { NodeConfig } from './node_config.ts';
import type { ConfigFindings } from './problems.ts';
import type { MechanismConfig } from './sasl_config.ts';

export function checkStrimziOptions({ options }: MechanismConfig): ConfigFindings {
  return findingsOf(
    'JAAS option',
    [...options.keys()].filter((name) => name.startsWith('oauth.')),
  );
}

/** Other programs use the prefix `OAUTH_` too, so this looks only at the variables that check tokens or name their users. */
export function checkStrimziVariables(
  environment: Variables,
  { listeners }: NodeConfig,
  findings: ConfigFindings,
): void {
  if (!listeners.some(({ sasl }) => sasl?.mechanisms.some(({ name }) => name === 'OAUTHBEARER'))) return;
  const variables = Object.keys(environment).filter((name) => TOKEN_VARIABLES.test(name) && environment[name]);
  const options = javaPropertyNames(environment).filter((name) => TOKEN_VARIABLES.test(name));
  for (const found of [findingsOf('environment variable', variables), findingsOf('Java option', options)]) {
    findings.errors.push(...found.errors);
    findings.warnings.push(...found.warnings);
  }
}

function findingsOf(kind: string, names: readonly string[]): ConfigFindings {
  const errorOf = (name: string): string =>
    `the ${kind} ${name} would decide who gets in, but Millrace cannot apply it; restrict clients by the audience or by ACLs, and then remove it`;
  const others = names.filter((name) => !CLAIM_CHECK.test(name));
  const warning = `these ${kind}s of Strimzi have no effect: ${others.join(', ')}; only the sasl.oauthbearer.* configs decide who gets in, and as which user`;
  return {
    errors: names.filter((name) => CLAIM_CHECK.test(name)).map(errorOf),
    warnings: others.length > 0 ? [warning] : [],
  };
}

const CLAIM_CHECK = /^oauth[._]custom[._]claim[._]check$/i;
const TOKEN_VARIABLES = /^oauth[._](?:custom|check|valid|username|fallback|introspection)[._]/i;
