import { expect, it } from 'vitest';
import { connectedClient } from '../src/access/connected-client.ts';

it.each([
  ['10.0.0.7:5000', '10.0.0.7'],
  ['::ffff:10.0.0.7:5000', '10.0.0.7'],
  ['fe80::1:5000', 'fe80::1'],
])('knows a client at %s that tells nothing by its address', (address, host) => {
  expect(connectedClient({ address, user: undefined })).toEqual({ name: '', host, pid: 0, user: '' });
});

it("prefers a proven user to the client's word", () => {
  const told = { name: 'x'.repeat(100), host: 'web-1', pid: 47, user: 'root' };
  const client = connectedClient({ address: '10.0.0.7:5000', user: 'alice' }, told);
  expect(client).toEqual({ name: 'x'.repeat(64), host: 'web-1', pid: 47, user: 'alice' });
});
