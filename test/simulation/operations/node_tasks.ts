import { ErrorCode } from '../../../src/protocol/errors.ts';
import { copyOf, restore } from './disk_copies.ts';
import type { Machine } from './machine.ts';
import { addMachine, retire, updateContacts, wipe } from './machine_changes.ts';
import { rebuildQuorum } from './quorum_recovery.ts';
import { expectQuorum, settle } from './rest.ts';
import type { Site } from './site.ts';
import { drain, REPLICAS_MAX, type Task } from './topic_tasks.ts';

/** More would only make a run longer. */
const MEMBERS_MAX = 5;

/** Tasks that change which nodes a cluster has, and where they are. */
export const nodeTasks: Readonly<Record<string, Task>> = {
  'add node': (site) => {
    if (site.fleet.members.length < MEMBERS_MAX) addBroker(site);
  },
  'remove node': removeNode,
  'lose node': loseNode,
  'lose replacement': loseReplacement,
  'remove dead and living node': removeDeadAndLiving,
  'restart with new configs': (site) => {
    const { fleet } = site;
    for (const machine of fleet.members) machine.file = { ...machine.file, settings: fleet.drawSettings() };
    restartInTurn(site, site.shuffled(fleet.members));
  },
  'move node': moveNode,
  'swap addresses': swapAddresses,
  'clone node': cloneNode,
  'rebuild quorum': rebuildQuorum,
};

/** Adds a broker, which sometimes is a controller too. */
function addBroker(site: Site): Machine {
  const mayVote = site.fleet.options.kind !== 'voters' && site.random.chance(0.6);
  return addMachine(site, mayVote ? ['broker', 'controller'] : ['broker']);
}

function restartInTurn(site: Site, machines: readonly Machine[]): void {
  for (const machine of machines) {
    site.stop(machine);
    site.start(machine);
  }
}

/** Draws a broker without which the quorum can go on. The start files cannot do without a controller that they name. */
function drawDispensable({ fleet, votes, random }: Site): Machine | undefined {
  const isFixed = ({ isController }: Machine): boolean => isController && fleet.options.kind === 'voters';
  const possible = fleet.brokers.filter((machine) => !isFixed(machine) && votes.canLose(machine));
  return possible.length > 0 ? random.pick(possible) : undefined;
}

/** Removes a node that runs. Its records must move to others first. */
function removeNode(site: Site): void {
  if (!settle(site)) return;
  const { fleet, tools, random } = site;
  const machine = drawDispensable(site);
  if (machine === undefined) return;
  const { nodeId } = machine;
  const lacksBroker = fleet.brokers.length <= REPLICAS_MAX;
  if (lacksBroker) site.start(addBroker(site));
  site.isCalm = random.chance(0.5);
  if (fleet.options.kind === 'seeds') {
    machine.mayRefuse = true;
    // A restart of the node ends its wish to leave, so the command is repeated.
    const hasLeft = (): boolean => machine.refusal !== null || (tools.leave(nodeId), false);
    if (!site.until(hasLeft, undefined, 2000)) return site.fail('I17 a node does not leave', machine.name);
  } else {
    const isDrained = (): boolean => {
      drain(site, new Set([nodeId]));
      return site.partitions.every(({ state }) => !state.replicas.includes(nodeId));
    };
    if (!site.until(isDrained, undefined, 500)) return site.fail('I17 a broker is not drained', machine.name);
    site.stop(machine);
  }
  site.ledger.auditLogs(false);
  retire(site, machine);
}

/** A machine is gone. Sometimes it is only off, and is started again after the operator has removed its node. */
function loseNode(site: Site): void {
  if (!settle(site)) return;
  const machine = drawDispensable(site);
  if (machine === undefined) return;
  site.note('machine lost', machine.name);
  retire(site, machine);
  if (site.fleet.options.kind !== 'seeds' || site.random.chance(0.5) || !settle(site)) return;
  site.note('removed node returns', machine.name);
  machine.mayRefuse = true;
  machine.start();
  site.until(() => machine.refusal !== null || machine.isUp, 20_000);
  site.until(() => machine.refusal !== null, 10_000);
  if (machine.isUp) site.fail('I5 a node that was removed serves again', machine.name);
  machine.kill();
}

/** A voter loses its disk, and the new node on the same machine is lost just when it gets a vote. */
function loseReplacement(site: Site): void {
  const { fleet, votes, random } = site;
  if (fleet.options.kind === 'voters' || !settle(site)) return;
  const machine = random.pick(fleet.controllers);
  if (!votes.canLose(machine)) return;
  machine.kill();
  wipe(site, machine);
  machine.start();
  if (!site.until(() => votes.has(machine), 10_000, 5) || !votes.canLose(machine)) return;
  site.note('replacement lost', machine.name);
  machine.kill();
  wipe(site, machine);
  expectQuorum(site);
}

/** A dead voter and a living one are told to leave, and then the third restarts. */
function removeDeadAndLiving(site: Site): void {
  const { fleet, tools, random } = site;
  if (fleet.options.kind !== 'seeds' || !settle(site) || fleet.controllers.length < 3) return;
  // The oldest controller usually leads, and its restart lets a new leader find both wishes at once.
  const [third, ...others] = fleet.controllers as [Machine, ...Machine[]];
  const [dead, living] = site.shuffled(others) as [Machine, Machine];
  if (!site.votes.canLose(dead)) return;
  const ids = site.shuffled([dead.nodeId, living.nodeId]);
  retire(site, dead);
  site.pass(random.between(0, 6000));
  living.mayRefuse = true;
  for (const id of ids) site.until(() => tools.leave(id) === ErrorCode.NONE, 10_000, 500);
  site.pass(random.between(0, 3000));
  if (random.chance(0.7)) third.node.stop();
  else third.node.kill();
  site.pass(random.between(2000, 6000));
  if (!expectQuorum(site)) return;
  // The operator thinks better of it, unless it is too late.
  const isDecided = (): boolean => living.refusal !== null || tools.leave(living.nodeId, true) === ErrorCode.NONE;
  site.until(isDecided, undefined, 1000);
  if (living.refusal !== null) retire(site, living);
  else living.mayRefuse = false;
}

/** Stops a node, and starts it with a copy of its disk on a new machine. */
function moveNode(site: Site): void {
  if (!settle(site)) return;
  const { fleet, ledger } = site;
  const former = site.random.pick(fleet.members);
  site.stop(former);
  const machine = fleet.add({ ...former.file, hasMoved: true });
  site.note('node moved', `from ${former.name} to ${machine.name}`);
  machine.hasLostDirectory = former.hasLostDirectory;
  machine.isRestored = former.isRestored;
  ledger.strike([former, machine], () => {
    restore(machine.node.disk, copyOf(former.node.disk));
    former.node.disk.replace();
    former.isRetired = true;
  });
  updateContacts(site);
  machine.start();
  const isOnlyInFiles = fleet.options.kind === 'voters' || fleet.controllers.length < 3;
  if (!machine.isController || !isOnlyInFiles) return;
  for (const other of fleet.members.filter((member) => member !== machine)) {
    site.stop(other);
    other.start();
  }
}

/** All nodes stop, and two of them start again, each at the address of the other. */
function swapAddresses(site: Site): void {
  if (!settle(site)) return;
  const { fleet, ledger, backups } = site;
  const [one, other] = site.shuffled(fleet.members) as [Machine, Machine];
  for (const machine of fleet.members) machine.stop();
  for (const machine of fleet.members) site.until(() => machine.isDown);
  site.note('addresses swapped', `${one.name} ${other.name}`);
  ledger.strike([one, other], () => {
    const copies = [one, other].map(({ node }) => copyOf(node.disk));
    restore(one.node.disk, copies[1]!);
    restore(other.node.disk, copies[0]!);
  });
  [one.file, other.file] = [
    { ...other.file, hasMoved: true },
    { ...one.file, hasMoved: true },
  ];
  for (const machine of [one, other]) backups.delete(machine);
  updateContacts(site);
  for (const machine of site.shuffled(fleet.members)) machine.start();
}

/** Somebody starts a copy of a running node on another machine. The operator removes it some seconds later. */
function cloneNode(site: Site): void {
  if (!settle(site)) return;
  const { fleet, votes, truth, random } = site;
  const original = random.pick(fleet.members);
  // The copy of the only voter cannot know that it is one.
  if (!votes.canLose(original)) return;
  const clone = fleet.add({ ...original.file, hasMoved: true });
  site.note('disk cloned', `from ${original.name} to ${clone.name}`);
  clone.isClone = true;
  clone.mayRefuse = true;
  restore(clone.node.disk, copyOf(original.node.disk));
  site.pass(random.between(0, 2000));
  clone.start();
  const hasTakenOver = (): boolean =>
    truth.machineOf(original.nodeId) === clone ||
    votes.lists.flat().some(({ endpoints }) => endpoints.some(({ host }) => host === clone.name));
  site.until(hasTakenOver, random.between(500, 4000));
  if (random.chance(0.5)) random.pick(fleet.members.filter((member) => member !== original)).node.kill();
  site.until(() => hasTakenOver() || clone.refusal !== null, 8000);
  if (hasTakenOver()) site.fail('I5 a copy has taken the place of a running node', `${clone.name} of ${original.name}`);
  clone.kill();
  site.ledger.strike([clone], () => clone.node.disk.replace());
}
