import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { ScramImage } from '../../src/metadata/security_image.ts';

function imageOf(...names: readonly string[]): ScramImage {
  const image = new ScramImage();
  const bytes = new Uint8Array(1);
  for (const name of names) {
    image.set({ name, mechanism: 1, salt: bytes, storedKey: bytes, serverKey: bytes, iterations: 4096 });
  }
  return image;
}

test('a thread that has missed how its oldest user was created again has the oldest user of the snapshot', () => {
  const lagging = imageOf('alice', 'bob');
  lagging.takeOver(imageOf('bob', 'alice'));
  equal(lagging.first(1)!.name, 'bob');
});
