import { expect, test } from 'vitest';
import { siteRefusalOf } from '../src/site-guard.ts';

const trusted = { hosts: ['db.example'], origins: ['https://Admin.example'] };

test.each([
  ['127.0.0.1', '127.0.0.1:7410', undefined, undefined],
  ['127.0.0.1', undefined, undefined, undefined],
  ['::1', 'DB.example:7410', undefined, undefined],
  ['127.0.0.1', 'localhost:7410', 'http://localhost:7410', undefined],
  ['127.0.0.1', 'localhost:7410', 'https://admin.example', undefined],
  ['192.0.2.1', 'any.example', undefined, undefined],
  ['127.0.0.1', 'other.example:7410', undefined, '--allow-hosts'],
  ['::ffff:127.0.0.1', 'other.example', undefined, '--allow-hosts'],
  ['127.0.0.1', 'localhost:7410', 'http://localhost:3000', '--allow-origins'],
  ['127.0.0.1', 'localhost:7410', 'null', '--allow-origins'],
  ['192.0.2.1', 'rebound.example', 'http://rebound.example', '--allow-origins'],
])('at %s, the host %s with the origin %s needs %s', (localAddress, host, origin, option) => {
  const request = { headers: { host, origin }, socket: { localAddress } };
  expect(siteRefusalOf(request, trusted)).toEqual(option && expect.stringContaining(option));
  expect(siteRefusalOf(request, { hosts: ['*'], origins: ['*'] })).toBeUndefined();
});
