import { delimiter, join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { Inputs } from '../src/checks/inputs.mjs';
import { Sources } from '../src/checks/sources.mjs';
import { Checkout } from './checkout.ts';

const manifest = (name: string, ...needs: string[]) =>
  JSON.stringify({ name, dependencies: Object.fromEntries(needs.map((need) => [need, '1'])) });

const files = {
  'package-lock.json': '{}',
  'packages/store/package.json': manifest('@fleet/store'),
  'packages/store/README.md': '',
  'packages/store/dist/store.js': '',
  'packages/store/test/plain.test.ts': "// See README.md.\nimport './helper.ts';\nprocess.env['MORE_SEEDS'];",
  'packages/store/test/helper.ts': '',
  'packages/store/test/pages.test.ts': "import './pages.ts';",
  'packages/store/test/pages.ts': "read('../README.md');",
  'packages/store/test/tree.test.ts': "run('git', ['ls-files']);",
  'apps/node/package.json': manifest('@fleet/node', '@fleet/store'),
  'apps/node/dist/main.js': '',
  'apps/node/test/borrower.test.ts':
    "import '../../../packages/store/test/helper.ts'; start(join(root, 'test', 'harm'));",
  'test/harm/package.json': manifest('@fleet/harm', '@fleet/sim'),
  'test/harm/src/main.ts': "import '@fleet/sim';",
  'test/sim/package.json': manifest('@fleet/sim', '@fleet/store'),
  'test/sim/dist/play.js': '',
};
const all = ['plain', 'pages', 'tree', 'borrower', 'harm', 'sim'];
const allTests = all.slice(0, -1);

/** The checks whose keys a change alters. */
function alteredBy(change: (checkout: Checkout) => void): string[] {
  const checkout = new Checkout();
  for (const [file, text] of Object.entries(files)) checkout.write(file, text);
  vi.stubEnv('PATH', `${process.env['PATH']}${delimiter}${join(checkout.root, '.orders/bin')}`);
  const keys = () => {
    const inputs = new Inputs(new Sources(checkout.root));
    const entries = ['plain', 'pages', 'tree'].map((name) => `packages/store/test/${name}.test.ts`);
    const others = ['apps/node/test/borrower.test.ts', 'test/harm/src/main.ts'];
    return [...[...entries, ...others].map((entry) => inputs.ofCode(entry)), inputs.ofPackage('@fleet/sim')];
  };
  const before = keys();
  change(checkout);
  return keys().flatMap((key, place) => (key === before[place] ? [] : (all[place] ?? [])));
}

afterEach(() => vi.unstubAllEnvs());

test.for([
  ['package-lock.json', all],
  ['packages/store/dist/store.js', all],
  ['packages/store/dist/new.js', all],
  ['apps/node/dist/main.js', allTests],
  ['test/sim/dist/play.js', ['pages', 'tree', 'borrower', 'harm', 'sim']],
  ['test/harm/src/main.ts', ['pages', 'tree', 'borrower', 'harm']],
  ['packages/store/test/helper.ts', ['plain', 'pages', 'tree', 'borrower']],
  ['packages/store/test/data/new.txt', ['plain', 'pages', 'tree', 'borrower']],
  ['packages/store/test/plain.test.ts', ['plain', 'tree']],
  ['packages/store/README.md', ['pages', 'tree']],
  ['packages/store/dist/store.js.v20-1.cache', []],
  ['.orders/bin/etcd', allTests],
] as const)('a change of %s alters the keys of %j', ([file, altered]) => {
  const before = files[file as keyof typeof files] ?? '';
  expect(alteredBy((checkout) => checkout.write(file, `${before} `))).toEqual(altered);
});

test.for([
  ['NODE_OPTIONS', all],
  ['FLOTILLA_PROPERTY_SEED', allTests],
  ['MORE_SEEDS', allTests],
  ['npm_lifecycle_event', []],
] as const)('the variable %s alters the keys of %j', ([name, altered]) => {
  expect(alteredBy(() => vi.stubEnv(name, 'other'))).toEqual(altered);
});

test('another version of Node alters every key', () => {
  const version = Object.getOwnPropertyDescriptor(process, 'version')!;
  try {
    expect(alteredBy(() => Object.defineProperty(process, 'version', { value: 'v99.0.0' }))).toEqual(all);
  } finally {
    Object.defineProperty(process, 'version', version);
  }
});
