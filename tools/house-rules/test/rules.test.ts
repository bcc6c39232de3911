import { describe, expect, it } from 'vitest';
import { importCircles } from '../src/circles.ts';
import { rules } from '../src/rules.ts';
import type { SourceFile, Tree, Violation, WorkspacePackage } from '../src/tree.ts';

const raft: WorkspacePackage = {
  directory: 'packages/raft',
  name: '@flotilla/raft',
  dependencies: ['@flotilla/runtime'],
  references: ['packages/runtime'],
  hasReadme: true,
};
const runtime: WorkspacePackage = {
  directory: 'packages/runtime',
  name: '@flotilla/runtime',
  dependencies: [],
  references: [],
  hasReadme: true,
};

function check(
  rule: string,
  files: readonly SourceFile[],
  packages: readonly WorkspacePackage[] = [raft, runtime],
): Violation[] {
  const tree: Tree = { files, packages };
  const found = rules.find((candidate) => candidate.name === rule);
  if (found === undefined) throw new Error(`no rule ${rule}`);
  return found.check(tree);
}

function source(text: string, path = 'packages/raft/src/log.ts'): SourceFile {
  return { path, text };
}

describe('layers', () => {
  it('accepts what the table and the manifest allow', () => {
    expect(
      check('layers', [source("import { assert } from '@flotilla/runtime';\nimport { a } from './a.ts';\n")]),
    ).toEqual([]);
  });

  it('refuses files that import each other in a circle, be it for types alone', () => {
    const files = [
      source("import type { B } from './b.ts';\n", 'packages/raft/src/a.ts'),
      source("import { c } from './part/c.ts';\nimport { d } from './d.ts';\n", 'packages/raft/src/b.ts'),
      source("export { a } from '../a.ts';\n", 'packages/raft/src/part/c.ts'),
      source('export const d = 1;\n', 'packages/raft/src/d.ts'),
    ];
    const circle = 'packages/raft/src/a.ts, packages/raft/src/b.ts, packages/raft/src/part/c.ts';
    expect(check('layers', files)).toMatchObject([{ message: `imports in a circle: ${circle}` }]);
    expect(check('layers', files.slice(0, 2))).toEqual([]);
  });

  it('refuses folders that import each other, unless that very circle is listed', () => {
    const files = [
      source("import { b } from '../two/b.ts';\n", 'packages/raft/src/one/a.ts'),
      source('export const b = 1;\n', 'packages/raft/src/two/b.ts'),
      source("import { d } from '../d.ts';\n", 'packages/raft/src/two/c.ts'),
      source("import { e } from './one/deep/e.ts';\n", 'packages/raft/src/d.ts'),
      source('export const e = 1;\n', 'packages/raft/src/one/deep/e.ts'),
    ];
    const circle = 'packages/raft/src/d.ts, packages/raft/src/one, packages/raft/src/two';
    expect(check('layers', files)).toMatchObject([{ message: `imports in a circle: ${circle}` }]);
    const listed = (...names: string[]) => ({ 'packages/raft/src': [names] });
    expect(importCircles(files, listed('d.ts', 'one', 'two'))).toEqual([]);
    expect(importCircles(files, listed('one', 'two'))).toHaveLength(1);
    expect(importCircles(files.slice(0, 2), listed('one'))).toMatchObject([
      { path: 'packages/raft/src/one', message: expect.stringContaining('in no circle any more') },
    ]);
  });

  it('refuses a dependency to the right', () => {
    const raftOnEngine = { ...raft, dependencies: ['@flotilla/engine'], references: ['packages/engine'] };
    expect(check('layers', [], [raftOnEngine])).toMatchObject([
      { message: '@flotilla/raft may not depend on @flotilla/engine' },
    ]);
  });

  it('refuses an import that is not declared', () => {
    expect(check('layers', [source("import { x } from '@flotilla/protocol';\n")])).toMatchObject([{ line: 1 }]);
  });

  it('refuses an import across a package boundary and one of an index', () => {
    expect(check('layers', [source("import { x } from '../../engine/src/engine.ts';\n")])).toHaveLength(1);
    expect(check('layers', [source("import { x } from './index.ts';\n")])).toHaveLength(1);
  });

  it('refuses a dependency without a project reference', () => {
    expect(check('layers', [], [{ ...raft, references: [] }, runtime])).toMatchObject([
      { path: 'packages/raft/tsconfig.json' },
    ]);
  });

  it('refuses a package that has no place in the table', () => {
    const stray = { ...raft, directory: 'packages/stray', name: '@flotilla/stray' };
    expect(check('layers', [], [stray, runtime])).toMatchObject([
      { message: '@flotilla/stray has no place in the layer table' },
    ]);
  });
});

describe('libraries', () => {
  const declared = { dependencies: { rxjs: '1' }, devDependencies: { '@grpc/grpc-js': '1' } };
  const manifest = source(JSON.stringify(declared), 'packages/raft/package.json');

  it("accepts declared packages, paths, Node's modules, and whatever tests import", () => {
    const specifiers = ['rxjs/operators', '@grpc/grpc-js', './a.ts', 'node:fs'];
    const files = specifiers.map((specifier) => source(`import { a } from '${specifier}';`));
    const test = source("import { z } from 'zod';", 'packages/raft/test/log.test.ts');
    expect(check('libraries', [manifest, test, ...files])).toEqual([]);
  });

  it('lets only an example import a development package of the root', () => {
    const root = source('{ "devDependencies": { "keyv": "5" } }', 'package.json');
    const files = ['examples/a.mjs', 'src/a.ts'].map((path) =>
      source("import k from 'keyv';", `packages/raft/${path}`),
    );
    expect(check('libraries', [root, manifest, ...files])).toMatchObject([{ path: 'packages/raft/src/a.ts' }]);
  });

  it.each([
    ['zod', "import type { z } from 'zod/mini';", 'src/log.ts'],
    ['@grpc/proto-loader', "await import('@grpc/proto-loader');", 'page/main.ts'],
    ['esbuild', "require('esbuild');", 'bundle.mjs'],
  ])('refuses %s, which the manifest lacks', (name, text, path) => {
    expect(check('libraries', [manifest, source(text, `packages/raft/${path}`)])).toMatchObject([
      { line: 1, message: `imports ${name}, which @flotilla/raft does not declare` },
    ]);
  });
});

describe('names', () => {
  it('refuses drawers and other cases', () => {
    expect(check('names', [source('', 'packages/raft/src/utils.ts')])).toHaveLength(1);
    expect(check('names', [source('', 'packages/raft/src/helpers/log.ts')])).toHaveLength(1);
    expect(check('names', [source('', 'packages/raft/src/RaftLog.ts')])).toHaveLength(1);
    expect(check('names', [source('', 'packages/raft/test/raft-log.test.ts')])).toEqual([]);
  });
});

describe('index files', () => {
  it('accepts named re-exports only', () => {
    const path = 'packages/raft/src/index.ts';
    expect(
      check('index files', [source("export { a, type B } from './a.ts';\nexport * as c from './c.ts';\n", path)]),
    ).toEqual([]);
    expect(check('index files', [source("export * from './a.ts';\n", path)])).toHaveLength(1);
    expect(check('index files', [source('export const a = 1;\n', path)])).toHaveLength(1);
  });
});

describe('doc comments', () => {
  it('asks for one on every export', () => {
    expect(check('doc comments', [source('/** A log. */\nexport class RaftLog {}\n')])).toEqual([]);
    expect(check('doc comments', [source('export class RaftLog {}\n')])).toMatchObject([{ line: 1 }]);
    expect(check('doc comments', [source('/** A thing. */\nexport interface A {}\nexport const A = 1;\n')])).toEqual(
      [],
    );
  });
});

describe('seams', () => {
  it('refuses time, chance and the process', () => {
    for (const text of ['setTimeout(f, 1)', 'Date.now()', 'Math.random()', 'process.exit(1)', 'performance.now()']) {
      expect(check('seams', [source(`const x = ${text};\n`)])).toHaveLength(1);
    }
    expect(check('seams', [source('timers.setTimeout(f, 1);\n')])).toEqual([]);
  });

  it.each(['process.nextTick(f)', 'queueMicrotask(f)'])('refuses %s, which Jest fakes', (text) => {
    expect(check('seams', [source(`${text};\n`)])).toHaveLength(1);
  });
});

describe('hygiene', () => {
  it('refuses hosts in lock files, paths of a machine, lone tests and silenced compilers', () => {
    const texts = ['"resolved": "https://example.org/a.tgz"', `${'/ho'}me/someone/x`, 'it.only(', '// @ts-ignore'];
    for (const text of texts) expect(check('hygiene', [source(text)])).toHaveLength(1);
  });

  it('refuses a property that is not awaited', () => {
    expect(check('hygiene', [source('  fc.assert(holds);\n  await fc.assert(holds);')])).toMatchObject([{ line: 1 }]);
  });

  it('asks for a README', () => {
    expect(check('hygiene', [], [{ ...raft, hasReadme: false }])).toHaveLength(1);
  });

  it('asks the README of a part to begin with its use', () => {
    const readme = (text: string) => check('hygiene', [source(text, 'packages/raft/README.md')]);
    expect(readme('# Raft\n\n## Use\n\n## Inside\n')).toEqual([]);
    expect(readme('# Raft\n\n## Inside\n\n## Use\n')).toHaveLength(1);
    expect(readme('# Raft\n')).toHaveLength(1);
  });
});

describe('map', () => {
  it('refuses the name of a file that is not there', () => {
    const file = source('', 'packages/raft/src/log.ts');
    const map = (text: string): SourceFile => source(text, 'packages/README.md');
    expect(check('map', [file, map('raft: `raft/src/log.ts`\n')])).toEqual([]);
    expect(check('map', [file, map('\nraft: raft/src/entry-log.ts\n')])).toMatchObject([{ line: 2 }]);
  });
});

describe('links', () => {
  const target = source('# Raft\n\n## The `Ready` loop\n\n```sh\n# a comment\n```\n', 'packages/raft/README.md');
  const messages = (...files: SourceFile[]) => check('links', [target, ...files]).map(({ message }) => message);

  it('accepts files, headings, other sites, and whatever stands in code', () => {
    const text =
      '# Map\n[a](raft/README.md#the-ready-loop) [b](#map) [c](https://example.com) `d[0](e)`\n```\n[f](g)\n```';
    expect(messages(source(text, 'packages/README.md'))).toEqual([]);
  });

  it('refuses a file or a heading that is not there', () => {
    expect(messages(source('[a](raft/TOUR.md) [b](raft/README.md#a-comment)', 'packages/README.md'))).toEqual([
      'links to raft/TOUR.md, which is no file',
      'links to raft/README.md#a-comment, which is no heading',
    ]);
  });

  it('refuses a link that would be dead in the tarball', () => {
    const manifest = source('{ "files": ["docs"] }', 'packages/flotilla/package.json');
    const readme = source('[a](docs/a.md)', 'packages/flotilla/README.md');
    const page = source('[up](../README.md) [out](../../raft/README.md)', 'packages/flotilla/docs/a.md');
    expect(messages(manifest, readme, page)).toEqual([
      'links to ../../raft/README.md, which does not ship with this page',
    ]);
  });
});

describe('platforms', () => {
  const scripts = (command: string) => [source(JSON.stringify({ scripts: { a: command } }), 'test/e2e/package.json')];

  it.each([
    'await directory.sync();',
    'fsyncSync(descriptor);',
    'const flush = promisify(fdatasync);',
    'await rename(temporary, path);',
    "const path = new URL('a', import.meta.url).pathname;",
    "spawn('npm', args, { shell: true });",
  ])('refuses %s in what ships, and not in tests', (line) => {
    expect(check('platforms', [source(`\n${line}`)])).toMatchObject([{ line: 2 }]);
    expect(check('platforms', [source(line, 'packages/raft/test/log.test.ts')])).toEqual([]);
  });

  it('accepts the durable files, a simulated disk and comments', () => {
    const text = 'await renameDurably(a, b);\nawait this.disk.sync();\n// fsync(2) is not enough';
    expect(check('platforms', [source(text)])).toEqual([]);
  });

  it.each(['SIZE=1 vitest', 'tsc && rm -r dist', "vitest 'a b'", 'echo $HOME', 'tsc; vitest', './run'])(
    'refuses the script %s',
    (command) => expect(check('platforms', scripts(command))).toHaveLength(1),
  );

  it('refuses a list of skipped tests that names a title or a file which is gone', () => {
    const tests = { 'a.test.ts': ['is there', 'was renamed'], 'gone.test.ts': ['is there'] };
    const list = source(JSON.stringify([{ tests }]), 'tools/dev/src/platform-tests.json');
    expect(check('platforms', [list, source("test('it is there')", 'a.test.ts')])).toMatchObject([
      { message: 'a.test.ts has no test with "was renamed" in its title' },
      { message: 'gone.test.ts has no test with "is there" in its title' },
    ]);
  });

  it('accepts a script that both shells read alike', () => {
    expect(check('platforms', scripts('tsc -p . && node ../a.mjs --size=1 "a b"'))).toEqual([]);
  });
});

describe('timestamps', () => {
  it.each([
    'const ms = physicalOf(version);',
    "import { physicalOf as msOf } from '@flotilla/txn-format';",
    'const ms = (await allocate(1)).physical;',
    'const { logical, physical } = answer;',
    'const { physical: ms } = answer;',
    'const version = timestampOf(atMs, 0);',
    'const ms = Number(version >> 18n);',
    'const since = new Date(physicalPartOf(version));',
    'const text = formatTime(safePointPhysicalMs);',
    'const text = formatTime(previousTick);',
    'const ageMs = clock.wallMs() - physicalPartOf(version);',
    'const version = firstTimestampOf(clock.wallMs());',
  ])('refuses %s', (line) => {
    expect(check('timestamps', [source(`\n${line}\n`)])).toMatchObject([{ line: 2 }]);
    expect(check('timestamps', [source(line, 'apps/cli/src/a.ts')])).toHaveLength(1);
    expect(check('timestamps', [source(line, 'packages/protocol/src/timestamp-time.ts')])).toEqual([]);
  });

  it('accepts durations, times with a lead, comments, and the field of etcd with the same name', () => {
    const lines = [
      'const isOld = msBetween(start, now) > ttl;',
      'const since = new Date(timeOf(version, leadMs));',
      '// physicalOf(version)',
      'compact({ revision, physical: false });',
    ];
    expect(check('timestamps', [source(lines.join('\n'))])).toEqual([]);
  });
});

describe('realms', () => {
  it.each(['Uint8Array', 'Float64Array', 'Date', 'Map', 'Promise', 'Error', 'RangeError', 'AbortSignal', 'URL'])(
    'refuses instanceof %s',
    (name) => expect(check('realms', [source(`\nif (a instanceof ${name}) b();\n`)])).toMatchObject([{ line: 2 }]),
  );

  it("accepts the product's own classes, and comments", () => {
    const lines = ['a instanceof TransactionError', 'a instanceof SetAside', '// a instanceof Error'];
    expect(check('realms', [source(lines.join('\n'))])).toEqual([]);
  });
});

describe('pauses', () => {
  const linesOf = (text: string, path?: string) => check('pauses', [source(text, path)]).map(({ line }) => line);

  it('refuses a sleep in the body or the header of a loop', () => {
    expect(linesOf('for (;;) {\n  if (a) {\n    await timers.sleep(1);\n  }\n}\n')).toEqual([3]);
    expect(linesOf('while (a) await timers.sleep(1);\ndo await sleep(1);\nwhile (a);\n')).toEqual([1, 2]);
    expect(linesOf('while (\n  a\n) {\n  await timers.sleep(1);\n}\n')).toEqual([4]);
  });

  it('accepts a sleep after a loop, and reports an exception that is needless', () => {
    expect(linesOf('for (;;) {\n  a();\n}\nawait timers.sleep(1);\n')).toEqual([]);
    expect(linesOf('a();\n', 'packages/runtime/src/retry.ts')).toEqual([0]);
  });
});
