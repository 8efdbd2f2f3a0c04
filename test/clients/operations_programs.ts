/** Finds the programs with which operators watch and deploy a broker. `prepare.sh` installs them. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { clientsDirectory } from '../processes/kafka_release.ts';

type Name = 'prometheus' | 'promtool' | 'helm' | 'etcd' | 'kube-apiserver' | 'kube-controller-manager';

/** Returns the path of a program, and the value for `{ skip }`: the reason to skip, or false. */
export function operationsProgram(name: Name): { readonly path: string; readonly skip: string | false } {
  const path = join(clientsDirectory, 'operations/bin', name);
  return { path, skip: existsSync(path) ? false : `${name} is not installed: run test/clients/prepare.sh` };
}
