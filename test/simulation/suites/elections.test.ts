import { electionsSuite } from '../elections/suite.ts';
import { testSuite } from '../suite_tests.ts';

testSuite(electionsSuite, {
  seeds: 50,
  seconds: 16,
  mustHappen: [
    'cleanElection',
    'longestLogElection',
    'uncleanElection',
    'emptied',
    'compacted',
    'aborted',
    'newDisk',
    'power',
  ],
});
