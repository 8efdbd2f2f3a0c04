import { assignmentSuite } from '../assignment/suite.ts';
import { testSuite } from '../suite_tests.ts';

testSuite(assignmentSuite, {
  seeds: 200,
  seconds: 20,
  mustHappen: [
    'commit of a classic member',
    'commit of a consumer member',
    'commit of a streams member',
    'late commit fenced',
    'report from before a gain',
    'report ahead of a gain',
    'assigned by expression',
    'standby task assigned',
    'static member away',
    'member expelled',
    'epoch fenced',
    'instance fenced',
    'instance id in use',
    'group full',
    'batch refused',
    'classic to consumer with members',
    'consumer to classic with members',
    'classic to streams',
  ],
});
