import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { AclsImage, ScramImage } from '../../src/metadata/security_image.ts';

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

test('a snapshot changes only the ACLs that differ', () => {
  const aclsOf = (host: string): AclsImage => {
    const image = new AclsImage();
    const codes = { resourceType: 2, patternType: 3, operation: 3, permissionType: 3 };
    image.add({ ...codes, id: 'id', resourceName: 'orders', principal: 'User:alice', host });
    return image;
  };
  const image = aclsOf('*');
  const { version } = image.index;
  image.takeOver(aclsOf('*'));
  equal(image.index.version, version);
  image.takeOver(aclsOf('::1'));
  deepEqual(
    [...image.index.of('User:alice').values()].flat().map(({ host }) => host),
    ['::1'],
  );
});
