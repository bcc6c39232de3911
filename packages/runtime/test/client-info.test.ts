import { hostname } from 'node:os';
import { expect, it } from 'vitest';
import { boundedClient, clientText, createSystemRuntime, silentLogger, unknownClient } from '../src/index.ts';

it('describes this process', () => {
  const client = createSystemRuntime({ logger: silentLogger, clientName: 'billing' }).describeClient?.();
  expect(client).toMatchObject({ name: 'billing', host: hostname(), pid: process.pid });
});

it('cuts texts between characters, and replaces what a terminal would obey', () => {
  const told = { name: '🚢'.repeat(1_000), host: 'h'.repeat(1_000), user: 'a\u001b[2J\n\u202e\ud800b', pid: 7 };
  expect(boundedClient(told)).toEqual({ name: '🚢'.repeat(64), host: 'h'.repeat(128), user: 'a�[2J���b', pid: 7 });
});

it.each([null, undefined, { name: 5, host: {}, user: [], pid: -1 }, { pid: '7' }])('knows nothing from %j', (told) => {
  expect(boundedClient(told)).toEqual(unknownClient);
});

it.each([
  [{ name: 'billing', host: 'web-1', pid: 47, user: 'alice' }, 'billing (pid 47 on web-1, user alice)'],
  [{ host: 'web-1', pid: 47 }, 'pid 47 on web-1'],
  [{ host: '10.0.0.7', user: 'alice' }, '10.0.0.7, user alice'],
  [{ name: 'billing' }, 'billing'],
  [{}, 'an unknown client'],
])('puts %j into words', (told, text) => {
  expect(clientText(boundedClient(told))).toBe(text);
});
