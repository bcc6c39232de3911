import type { Rule, SourceFile, Violation } from './tree.ts';

interface Restriction {
  readonly pattern: RegExp;
  readonly message: string;
  /** The files that may match, because they deal with the platforms' differences themselves. */
  readonly allowedIn: readonly string[];
}

const durableFiles = 'packages/runtime/src/durable-files.ts';

const restrictions: readonly Restriction[] = [
  {
    pattern: /\bf(?:data)?sync(?:Sync)?[,()]|\b(?:file|handle|directory)\.(?:data)?sync\(/i,
    message:
      'flushes by itself, which Windows refuses for a read-only handle; use the durable files of @flotilla/runtime',
    // These flush only handles through which they have written.
    allowedIn: [
      durableFiles,
      'packages/runtime/src/whole-file.ts',
      'packages/engine/src/log/node-log-disk.ts',
      'packages/engine/src/log/segment-work.ts',
      'packages/raftstore/src/snapshot/node-snapshot-directory.ts',
      'packages/server/src/local-node/upkeep-file.ts',
      'apps/cli/src/whole-file.ts',
    ],
  },
  {
    pattern: /(?:await|return|\() ?rename\(|\brenameSync\(/,
    message: 'renames by itself, which fails on Windows while the target is open; use renameFile of @flotilla/runtime',
    allowedIn: [durableFiles, 'packages/engine/src/log/node-log-disk.ts'],
  },
  {
    pattern: /import\.meta\.url\)\.pathname/,
    message: 'takes a path from a URL, which breaks on drive letters and spaces; use fileURLToPath',
    allowedIn: [],
  },
  {
    pattern: /\bshell: (?:true|process\.platform)/,
    message: 'starts a command through a shell, which splits paths at their spaces',
    allowedIn: [],
  },
];

/** What `cmd.exe` lacks or reads differently: `NAME=value command`, `$NAME`, single quotes, `;`, and the commands of POSIX. */
const posixSyntax = /(?:^|&& |\|\| )(?:\w+=|(?:rm|cp|mv|cat|export|env|sh|bash|mkdir|chmod) |\.\/)|[$`';]/;

/** Platforms: what ships, and what `npm start` runs, keeps to what Windows and macOS can do as well. */
export const platformsRule: Rule = {
  name: 'platforms',
  check: ({ files }) => [
    ...files.filter(({ path }) => /^(?:(?:packages|apps)\/[^/]+|tools\/dev)\/src\//.test(path)).flatMap(checkSource),
    ...files.filter(({ path }) => /^(?:[^/]+\/[^/]+\/)?package\.json$/.test(path)).flatMap(checkScripts),
    ...checkSkippedTests(files),
  ],
};

function checkSource({ path, text }: SourceFile): Violation[] {
  const applying = restrictions.filter(({ allowedIn }) => !allowedIn.includes(path));
  return text.split('\n').flatMap((line, position) => {
    if (/^\s*(\*|\/\/|\/\*)/.test(line)) return [];
    return applying
      .filter(({ pattern }) => pattern.test(line))
      .map(({ message }) => ({ path, line: position + 1, message }));
  });
}

function checkScripts({ path, text }: SourceFile): Violation[] {
  const { scripts = {} } = JSON.parse(text) as { readonly scripts?: Readonly<Record<string, string>> };
  return Object.entries(scripts)
    .filter(([, command]) => posixSyntax.test(command))
    .map(([name]) => ({
      path,
      line: 0,
      message: `the script ${name} needs a POSIX shell; on Windows npm uses cmd.exe`,
    }));
}

/** Every test that other platforms skip still has the file and the title by which the list names it. */
function checkSkippedTests(files: readonly SourceFile[]): Violation[] {
  const textOf = (wanted: string): string | undefined => files.find(({ path }) => path === wanted)?.text;
  const path = 'tools/dev/src/platform-tests.json';
  const needs = JSON.parse(textOf(path) ?? '[]') as readonly { readonly tests: Record<string, readonly string[]> }[];
  return needs
    .flatMap(({ tests }) => Object.entries(tests))
    .flatMap(([file, titles]) =>
      titles
        .filter((title) => textOf(file)?.includes(title) !== true)
        .map((title) => ({ path, line: 0, message: `${file} has no test with "${title}" in its title` })),
    );
}
