import { stallsSuite } from '../stalls/suite.ts';
import { testSuite } from '../suite_tests.ts';

testSuite(stallsSuite, {
  seeds: 6,
  seconds: 200,
  mustHappen: ['read stalled', 'sync stalled', 'task stalled', 'leader changed', 'topic replaced', 'time looked up'],
});
