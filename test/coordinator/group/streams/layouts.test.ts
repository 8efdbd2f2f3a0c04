import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { layoutOf } from '../../../../src/coordinator/group/streams/layouts.ts';
import { StatusCode } from '../../../../src/coordinator/group/streams/status.ts';
import { Topology, type Subtopology } from '../../../../src/coordinator/group/streams/topology.ts';
import { internal, joinOf, topologyOf } from './topologies.ts';

const existing: Record<string, number> = { two: 2, three: 3, five: 5 };
const { INCORRECTLY_PARTITIONED_TOPICS } = StatusCode;

/** Returns the partitions of the topics to create, or else the code of the problem. */
function created(...parts: Partial<Subtopology>[]): Record<string, number> | number | undefined {
  const { missing, problem } = layoutOf(new Topology(topologyOf(...parts)), (name) => existing[name]);
  if (missing.length === 0) return problem?.statusCode;
  return Object.fromEntries(missing.map(({ name, partitionCount }) => [name, partitionCount]));
}

const copying = (source: string, sink: string) => ({ sourceTopics: [source], repartitionSinkTopics: [sink] });
const reading = (...names: string[]) => ({ repartitionSourceTopics: names.map((name) => internal(name)) });
const store = { stateChangelogTopics: [internal('log')] };

describe('the partitions of internal topics', () => {
  test('follow the largest input, through a chain in any order', () => {
    const first = { sourceTopics: ['two', 'five'], repartitionSinkTopics: ['a'] };
    assert.deepEqual(created({ ...reading('b'), ...store }, { ...reading('a'), repartitionSinkTopics: ['b'] }, first), {
      a: 5,
      b: 5,
      log: 5,
    });
  });

  test('are found in a cycle', () => {
    assert.deepEqual(
      created({ ...copying('two', 'a'), ...reading('b') }, { ...reading('a'), repartitionSinkTopics: ['b'] }),
      { a: 2, b: 2 },
    );
  });

  test('depend on the ids of the subtopologies as in Apache Kafka', () => {
    assert.deepEqual(created(reading('a'), copying('two', 'a'), copying('five', 'a')), { a: 2 });
    assert.deepEqual(created(reading('a'), copying('two', 'a'), { ...copying('five', 'a'), subtopologyId: '11' }), {
      a: 5,
    });
  });

  test('follow a source topic that they are joined with', () => {
    assert.deepEqual(
      created(copying('five', 'a'), { sourceTopics: ['two'], ...reading('a'), ...joinOf([0], [0]), ...store }),
      { a: 2, log: 2 },
    );
  });

  test('follow a fixed number in a join among themselves, or else the largest', () => {
    const joined = (fixed: number) =>
      created(copying('two', 'a'), copying('five', 'b'), {
        repartitionSourceTopics: [internal('a', fixed), internal('b')],
        ...joinOf([], [0, 1]),
      });
    assert.deepEqual(
      [joined(3), joined(0)],
      [
        { a: 3, b: 3 },
        { a: 5, b: 5 },
      ],
    );
  });

  test('follow the only fixed number in an unrelated join, unless they exist', () => {
    const joined = (name: string) =>
      created(
        copying('two', name),
        { ...reading(name), ...joinOf([], [0]) },
        { repartitionSourceTopics: [internal('b', 7)] },
      );
    assert.deepEqual([joined('a'), joined('three')], [{ a: 7, b: 7 }, { b: 7 }]);
  });

  test('cannot be found if joined topics differ', () => {
    assert.equal(created({ sourceTopics: ['two', 'three'], ...joinOf([0, 1]) }), INCORRECTLY_PARTITIONED_TOPICS);
    assert.equal(
      created({ sourceTopics: ['two'], repartitionSourceTopics: [internal('a', 3)], ...joinOf([0], [0]) }),
      INCORRECTLY_PARTITIONED_TOPICS,
    );
  });

  test('are not changed by a reset if the changelog is a source topic', () => {
    const advice = (...sourceTopics: string[]) => {
      const topology = new Topology(topologyOf({ sourceTopics, stateChangelogTopics: [internal('two')] }));
      return layoutOf(topology, (name) => existing[name]).problem!.statusDetail;
    };
    assert.match(advice('five'), /^The internal topic two .* Reset/);
    assert.match(advice('five', 'two'), /^The source topic two has 2 partitions, but needs 5 .*topology.optimization/);
  });

  test('must be those of a topic that exists', () => {
    assert.equal(
      created({ sourceTopics: ['five'], stateChangelogTopics: [internal('two')] }),
      INCORRECTLY_PARTITIONED_TOPICS,
    );
    assert.equal(created(copying('two', 'three'), reading('three')), INCORRECTLY_PARTITIONED_TOPICS);
  });
});
