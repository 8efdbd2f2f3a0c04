import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { planQuotas } from '../../src/controller/quota_changes.ts';
import { QuotasImage } from '../../src/metadata/quotas_image.ts';
import { ErrorCode } from '../../src/protocol/errors.ts';
import { partsOf, setQuota, type Entity } from '../security/quotas/quota_fixture.ts';

/** Null removes a quota. */
function change(entity: Entity, ...ops: [string, number | null][]) {
  return {
    entity: partsOf(entity),
    ops: ops.map(([key, value]) => ({ key, value: value ?? 0, remove: value === null })),
  };
}

test('an entry with any fault changes nothing, and says why', () => {
  const good: [string, number] = ['consumer_byte_rate', 5];
  const faults: [ReturnType<typeof change>, RegExp][] = [
    [change({}, good), /needs a user/],
    [change({ group: 'g' }, good), /type of an entity/],
    [change({ user: '' }, good), /must not be empty/],
    [{ ...change({}, good), entity: [...partsOf({ user: 'a' }), ...partsOf({ user: 'b' })] }, /each type only once/],
    [change({ ip: '10.0.0.1', user: 'a' }, good), /^Invalid quota entity combination: .* cannot be combined/],
    [change({ ip: '10.0.0.256' }, ['connection_creation_rate', 1]), /IP address or a host name/],
    [change({ ip: `[${':'.repeat(1e6)}` }, ['connection_creation_rate', 1]), /IP address or a host name/],
    [change({ ip: null }, good), /It can have: connection_creation_rate/],
    [change({ ip: null }, ['connection_creation_rate', 2 ** 31]), /at most/],
    [change({ user: 'a' }, good, good), /each quota only once/],
    [change({ user: 'a' }, good, ['producer_byte_rate', 1.5]), /whole number/],
    [change({ user: 'a' }, good, ['producer_byte_rate', Infinity]), /at most/],
    [change({ user: 'a' }, good, ['request_percentage', 0]), /more than 0/],
    [change({ user: 'a' }, good, ['request_percentage', Number.NaN]), /more than 0/],
  ];
  for (const [entry, message] of faults) {
    const { outcomes, records } = planQuotas(new QuotasImage(), [entry]);
    deepEqual([outcomes[0]!.errorCode, records], [ErrorCode.INVALID_REQUEST, []]);
    match(outcomes[0]!.errorMessage!, message);
  }
});

test('an entity that a request has twice is not changed, in whatever order its parts are; others are', () => {
  const rate: [string, number] = ['request_percentage', 0.5];
  const { outcomes, records } = planQuotas(new QuotasImage(), [
    change({ user: 'a', 'client-id': null }, rate),
    change({ ip: '[::1]' }, ['connection_creation_rate', 1]),
    change({ 'client-id': null, user: 'a' }, rate),
  ]);
  deepEqual(
    outcomes.map(({ errorCode }) => errorCode),
    [ErrorCode.INVALID_REQUEST, ErrorCode.NONE],
  );
  equal(records.length, 1);
});

test('only what differs gets a record, and an unknown quota can be removed', () => {
  const quotas = new QuotasImage();
  setQuota(quotas, { user: 'a' }, 'producer_byte_rate', 5);
  setQuota(quotas, { user: 'a' }, 'future_rate', 5);
  const count = (...ops: [string, number | null][]) =>
    planQuotas(quotas, [change({ user: 'a' }, ...ops)]).records.length;
  equal(count(['producer_byte_rate', 5], ['consumer_byte_rate', null]), 0);
  equal(count(['producer_byte_rate', 6], ['future_rate', null]), 2);
});

test('a new entity needs space, but an existing one can always be changed or removed', () => {
  const [loaded, quotas] = [new QuotasImage(), new QuotasImage()];
  const key = 'producer_byte_rate';
  const user = (index: number): Entity => ({ user: String(index).padEnd(16_243, 'u') });
  for (let index = 0; index < 2048; index++) setQuota(loaded, user(index), key, 1);
  quotas.takeOver(loaded);
  const changes = [
    change(user(-1), [key, 2]),
    change(user(-2), [key, 2]),
    change(user(0), [key, 2]),
    change(user(1), [key, null]),
  ];
  const codes = () => planQuotas(quotas, changes).outcomes.map(({ errorCode }) => errorCode);
  const { NONE, POLICY_VIOLATION } = ErrorCode;
  deepEqual(codes(), [POLICY_VIOLATION, POLICY_VIOLATION, NONE, NONE]);
  quotas.apply({ entity: partsOf(user(1)), key, value: 0, remove: true });
  deepEqual(codes(), [NONE, POLICY_VIOLATION, NONE, NONE]);
});

test('beside Apache Kafka, a host that it may not resolve gets no quota, but can lose one', () => {
  const passes = (ip: string, rate: number | null, hasKafka: boolean): boolean =>
    planQuotas(new QuotasImage(), [change({ ip }, ['connection_creation_rate', rate])], hasKafka).outcomes[0]!
      .errorCode === ErrorCode.NONE;
  for (const ip of ['fe80::1%nix', 'host.invalid']) {
    deepEqual([passes(ip, 5, true), passes(ip, null, true), passes(ip, 5, false)], [false, true, true]);
  }
  equal(passes('[::2]', 5, true), true);
});
