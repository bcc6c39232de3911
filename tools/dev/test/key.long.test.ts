import { rmSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { keyOf } from '../src/checks/key.mjs';
import { Sources } from '../src/checks/sources.mjs';
import { Checkout } from './checkout.ts';

const files = {
  'packages/store/package.json': '{ "name": "@fleet/store" }',
  'packages/store/README.md': '',
  'packages/store/dist/store.js': '',
};

function altersKey(change: (checkout: Checkout) => void): boolean {
  const checkout = new Checkout();
  for (const [file, text] of Object.entries(files)) checkout.write(file, text);
  vi.stubEnv('PATH', `${process.env['PATH']}${delimiter}${join(checkout.root, '.orders/bin')}`);
  checkout.commit('one');
  checkout.write('source', 'two');
  const before = keyOf(new Sources(checkout.root));
  change(checkout);
  return keyOf(new Sources(checkout.root)) !== before;
}

afterEach(() => vi.unstubAllEnvs());

test.for([
  ['packages/store/README.md', true],
  ['packages/store/test/new.txt', true],
  ['packages/store/dist/store.js', true],
  ['packages/store/dist/store.js.v20-1.cache', false],
  ['.reports/vitest.json', false],
  ['.orders/bin/etcd', true],
] as const)('whether a write of %s alters the key is %s', ([file, alters]) => {
  expect(altersKey((checkout) => checkout.write(file, 'other'))).toBe(alters);
});

test.for([
  ['NODE_OPTIONS', true],
  ['FLOTILLA_PROPERTY_SEED', true],
  ['MORE_SEEDS', true],
  ['npm_lifecycle_event', false],
] as const)('whether the variable %s alters the key is %s', ([name, alters]) => {
  expect(altersKey(() => vi.stubEnv(name, 'other'))).toBe(alters);
});

test('the removal of a file alters the key, and so does a commit of the working tree', () => {
  expect(altersKey(({ root }) => rmSync(join(root, 'packages/store/README.md')))).toBe(true);
  expect(altersKey((checkout) => checkout.commit('two'))).toBe(true);
});

test('another version of Node alters the key', () => {
  const version = Object.getOwnPropertyDescriptor(process, 'version')!;
  try {
    expect(altersKey(() => Object.defineProperty(process, 'version', { value: 'v99.0.0' }))).toBe(true);
  } finally {
    Object.defineProperty(process, 'version', version);
  }
});
