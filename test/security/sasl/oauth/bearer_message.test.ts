import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { parseBearerMessage } from '../../../../src/security/sasl/oauth/bearer_message.ts';

const parse = (text: string) => parseBearerMessage(text.replaceAll('|', '\x01'));

test('a message has a header, one token, any extensions, and two separators at its end', () => {
  deepEqual(parse('n,a=a=2Cb=3D,|host=h|auth=bearer a.b.c||'), { token: 'a.b.c', authorizationId: 'a,b=' });
  for (const malformed of [
    'n,,|auth=Bearer a.b.c',
    'n,,|auth=Bearer a.b.c|',
    'p=tls-unique,,|auth=Bearer a.b.c||',
    'n,,|auth=Bearer a.b.c|no pair||',
    'n,,|auth=Bearer a.b.c|auth=Bearer d.e.f||',
    'n,,|auth=Basic abc||',
    'n,,|host=h||',
  ]) {
    equal(typeof parse(malformed), 'string', malformed);
  }
});

test('the reason tells a badly copied token from a bad extension, and quotes neither', () => {
  const reason = (text: string): string => JSON.stringify(parse(text));
  for (const token of ['secret\n', 'secret ', 'Bearer secret', '"secret"', '\ufeffsecret', '']) {
    match(reason(`n,,|auth=Bearer ${token}||`), /^(?!.*secret).*only the token/, token);
  }
  for (const extension of ['trace-id=secret', 'k8s=secret', 'secret=', 'name=secreté']) {
    match(reason(`n,,|auth=Bearer a.b.c|${extension}||`), /^(?!.*secret).*each extension/, extension);
  }
});
