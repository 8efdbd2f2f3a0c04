import { deepEqual, match } from 'node:assert/strict';
import { test } from 'node:test';
import type { SecureConfig } from '../../../src/config/secure_config.ts';
import type { ControlPorts } from '../../../src/control/control_ports.ts';
import { FirstAdministrator } from '../../../src/control/requests/first_administrator.ts';
import { NOT_ACTIVE, type DecidedState, type Decider } from '../../../src/controller/decider.ts';
import { createDigests } from '../../../src/platform/digests.ts';
import { createEntropy } from '../../../src/platform/entropy.ts';
import { commit, emptyImage } from '../../controller/security_image.ts';
import { kernels } from '../../tools/kernels.ts';

test('a controller that loses its office while it creates the administrator says how to get a password', () => {
  const image = emptyImage();
  const said: string[] = [];
  const say = (line: string): void => void said.push(line);
  const ports = {
    digests: createDigests(),
    entropy: createEntropy(),
    kernels,
    log: { info: say, warn: say, error: say },
  };
  const decider: Decider = {
    decide(plan, told) {
      commit(image, { records: plan({ image } as DecidedState) });
      told(NOT_ACTIVE);
    },
  };
  const config = { adminPassword: null } as SecureConfig;
  const administrator = new FirstAdministrator(ports as unknown as ControlPorts, config, decider, {
    administratorCreated: say,
  });
  administrator.tick();
  administrator.tick();
  match(said.shift()!, /millrace admin reset/);
  deepEqual(said, []);
});

test('the first password is stored for SCRAM-SHA-512 alone, so that replacing that credential ends it', () => {
  const image = emptyImage();
  const ports = { digests: createDigests(), entropy: createEntropy(), kernels };
  const decider: Decider = { decide: (plan) => void commit(image, { records: plan({ image } as DecidedState) }) };
  new FirstAdministrator(ports as ControlPorts, { adminPassword: 'first' } as SecureConfig, decider, {}).tick();
  deepEqual(
    [1, 2].map((mechanism) => image.scram.of(mechanism, 'admin') !== undefined),
    [false, true],
  );
});
