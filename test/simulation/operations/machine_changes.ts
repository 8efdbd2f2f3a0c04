import type { NodeRole } from '../../../src/config/node_config.ts';
import { logDirs } from '../product.ts';
import { empty, restore } from './disk_copies.ts';
import type { Machine } from './machine.ts';
import type { Site } from './site.ts';

/** Starts a new node on a new machine. */
export function addMachine(site: Site, roles: readonly NodeRole[]): Machine {
  const { fleet } = site;
  updateContacts(site);
  const machine = fleet.add(fleet.newFile(roles));
  site.note('new node', `${machine.name} ${roles.join()}`);
  fleet.format(machine);
  machine.start();
  return machine;
}

/** Names the present controllers in all start files. The nodes read that at their next start. */
export function updateContacts({ fleet }: Site): void {
  const known = fleet.controllers.filter(({ nodeId }) => nodeId >= 0);
  if (known.length === 0) return;
  fleet.contacts.clear();
  for (const { nodeId, name } of known) fleet.contacts.set(nodeId, name);
}

/** A node will never be part of the cluster again. Its disk stays as it is. */
export function retire(site: Site, machine: Machine): void {
  machine.kill();
  if (machine.nodeId >= 0) site.lostIds.add(machine.nodeId);
  site.ledger.strike([machine], () => (machine.isRetired = true));
  updateContacts(site);
}

/** Gives a node that is down an empty disk, and prepares it as the docs say for a node that has lost its data. */
export function wipe(site: Site, machine: Machine): void {
  const { fleet, ledger } = site;
  site.note('disk wiped', machine.name);
  // A node that is the only seed in its list would form a new cluster.
  if (fleet.contacts.size === 1) updateContacts(site);
  if (fleet.options.kind === 'seeds' && machine.nodeId >= 0) site.lostIds.add(machine.nodeId);
  ledger.strike([machine], () => machine.node.disk.replace());
  site.backups.delete(machine);
  machine.hasLostDirectory = true;
  fleet.format(machine);
}

/** Replaces the log directory of a node that does not have its metadata by an empty one. */
export function loseDirectory(site: Site, machine: Machine): void {
  site.note('directory lost', machine.name);
  site.ledger.strike([machine], () => empty(machine.node.disk, logDirs[1]!));
  machine.hasLostDirectory = true;
}

/** Puts the last backup on the disk of a node that is down. */
export function restoreBackup(site: Site, machine: Machine): void {
  site.note('disk restored', machine.name);
  site.ledger.strike([machine], () => restore(machine.node.disk, site.backups.get(machine)!));
  machine.isRestored = true;
}
