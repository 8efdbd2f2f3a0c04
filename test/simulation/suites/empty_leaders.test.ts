import { emptyLeadersSuite } from '../empty_leaders/suite.ts';
import { testSuite } from '../suite_tests.ts';

testSuite(emptyLeadersSuite, {
  seeds: 20,
  seconds: 100,
  mustHappen: [
    'disk wiped',
    'directory lost',
    'partition directory removed',
    'segments removed',
    'refused as last leader',
    'refused as in sync',
    'shorter replica stopped',
    'unclean election',
    'read',
  ],
});
