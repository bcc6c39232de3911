import { expect, test } from 'vitest';
import { refusalOf } from '../src/http/request-guard.ts';

const own = { method: 'GET', host: '127.0.0.1:7411', origin: undefined, site: undefined, mark: undefined };
const ownPage = { ...own, method: 'POST', origin: 'http://127.0.0.1:7411', site: 'same-origin', mark: '1' };

test.each(['127.0.0.1:7411', '[::1]:7411', 'localhost:7411', 'flotilla.localhost', '10.0.0.7', 'Node-1:80'])(
  'is asked as %s',
  (host) => expect(refusalOf({ ...own, host }, ['node-1'])).toBeUndefined(),
);

test.each([undefined, '', 'evil.example', 'evil.example:7411', '127.0.0.1.evil.example', 'localhost.evil.example'])(
  'is not asked as %s',
  (host) => expect(refusalOf({ ...own, host }, ['node-1'])).toContain('the console is asked by its address'),
);

test('takes changes from its own pages, and from programs that say what they do', () => {
  expect(refusalOf(ownPage, [])).toBeUndefined();
  expect(refusalOf({ ...own, method: 'POST', mark: '1' }, [])).toBeUndefined();
});

test.each([
  ['without the header', { mark: undefined }],
  ['of another site', { origin: 'http://evil.example' }],
  ['of another port of this machine', { origin: 'http://127.0.0.1:8080' }],
  ['that the browser calls cross-site', { origin: undefined, site: 'cross-site' }],
  ['of a page without an origin', { origin: 'null' }],
])('refuses a change %s', (_name, fields) => {
  expect(refusalOf({ ...ownPage, ...fields }, [])).toBeDefined();
});

test('takes changes through a proxy that replaces the host, once its origin is named', () => {
  const proxied = { ...ownPage, origin: 'https://ops.example' };
  expect(refusalOf(proxied, [])).toContain('--allow-origins');
  expect(refusalOf(proxied, [], ['https://Ops.example'])).toBeUndefined();
  expect(refusalOf(proxied, [], ['*'])).toBeDefined();
  expect(refusalOf({ ...proxied, site: 'cross-site' }, [], ['https://ops.example'])).toBeDefined();
});
