import type { Suite } from '../run.ts';
import { assignmentSuite } from '../assignment/suite.ts';
import { retentionSuite } from './retention.ts';
import { brokersSuite, minimumsSuite, replicationSuite } from './brokers.ts';
import { clusterSuite } from './cluster.ts';
import { compactionSuite } from './compaction.ts';
import { consensusSuite } from './consensus.ts';
import { electionsSuite } from '../elections/suite.ts';
import { emptyLeadersSuite } from '../empty_leaders/suite.ts';
import { formerDisksSuite } from '../former_disks/suite.ts';
import { formingSuite } from './forming.ts';
import { formatSuite } from './format.ts';
import { groupsSuite } from './groups.ts';
import { joiningSuite } from './joining.ts';
import { logSuite } from './log.ts';
import { membersSuite } from './members.ts';
import { metadataSuite } from './metadata.ts';
import { nodeSuite, powerSuite, unsyncedPowerSuite } from './node.ts';
import { operationsSuite } from '../operations/suite.ts';
import { producersSuite } from './producers.ts';
import { queuesSuite } from '../queues/suite.ts';
import { quorumSuite } from './quorum.ts';
import { ringsSuite } from './rings.ts';
import { securitySuite } from '../security/suite.ts';
import { stallsSuite } from '../stalls/suite.ts';
import { transactionsSuite } from '../transactions/suite.ts';

/** All suites, in the order in which they run. */
export const allSuites: readonly Suite[] = [
  ringsSuite,
  formatSuite,
  logSuite,
  producersSuite,
  retentionSuite,
  compactionSuite,
  electionsSuite,
  metadataSuite,
  groupsSuite,
  assignmentSuite,
  queuesSuite,
  joiningSuite,
  formingSuite,
  consensusSuite,
  quorumSuite,
  membersSuite,
  clusterSuite,
  brokersSuite,
  replicationSuite,
  minimumsSuite,
  transactionsSuite,
  stallsSuite,
  operationsSuite,
  emptyLeadersSuite,
  formerDisksSuite,
  securitySuite,
  nodeSuite,
  powerSuite,
  unsyncedPowerSuite,
];

export function suiteNamed(name: string): Suite | null {
  return allSuites.find((suite) => suite.name === name) ?? null;
}
