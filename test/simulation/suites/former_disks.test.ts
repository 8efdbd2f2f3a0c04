import { formerDisksSuite } from '../former_disks/suite.ts';
import { testSuite } from '../suite_tests.ts';

testSuite(formerDisksSuite, {
  seeds: 10,
  seconds: 40,
  mustHappen: ['disk wiped', 'directory lost', 'machine frozen', 'refused', 'read'],
});
