import { importCircles } from './circles.ts';
import { importsOf } from './imports.ts';
import type { Rule, Tree, Violation, WorkspacePackage } from './tree.ts';

/**
 * The packages that each package may import, by short name. The table is the architecture: a package reaches only to its left, and `raft`
 * only to the seams and the wire types.
 */
export const allowedImports: Readonly<Record<string, readonly string[]>> = {
  runtime: [],
  protocol: [],
  actor: ['runtime'],
  program: ['runtime'],
  security: ['runtime'],
  rpc: ['runtime', 'security', 'protocol'],
  raft: ['runtime', 'protocol'],
  engine: ['runtime', 'protocol', 'region'],
  region: ['runtime', 'protocol'],
  'scheduler-client': ['runtime', 'security', 'protocol', 'rpc', 'actor', 'region'],
  raftstore: ['runtime', 'protocol', 'actor', 'raft', 'engine', 'region', 'scheduler-client'],
  scheduler: ['runtime', 'protocol', 'actor', 'raft', 'engine', 'region', 'scheduler-client'],
  client: ['runtime', 'security', 'protocol', 'rpc', 'actor', 'region', 'scheduler-client'],
  'txn-format': ['runtime', 'protocol', 'region'],
  mvcc: ['runtime', 'protocol', 'actor', 'engine', 'region', 'raftstore', 'txn-format'],
  'txn-client': ['runtime', 'protocol', 'region', 'scheduler-client', 'client', 'txn-format'],
  collection: ['runtime', 'protocol', 'region', 'client', 'txn-format', 'txn-client'],
  queue: ['runtime', 'txn-format', 'txn-client', 'collection'],
  transaction: [
    'runtime',
    'protocol',
    'actor',
    'engine',
    'region',
    'raftstore',
    'scheduler-client',
    'client',
    'txn-format',
    'mvcc',
    'txn-client',
    'collection',
    'queue',
  ],
  server: [
    'runtime',
    'security',
    'protocol',
    'rpc',
    'actor',
    'raft',
    'engine',
    'region',
    'raftstore',
    'scheduler',
    'scheduler-client',
    'transaction',
  ],
  coordination: [
    'runtime',
    'security',
    'protocol',
    'rpc',
    'actor',
    'engine',
    'region',
    'raftstore',
    'scheduler-client',
    'client',
    'txn-format',
    'collection',
    'server',
  ],
  archive: [
    'runtime',
    'protocol',
    'region',
    'raftstore',
    'scheduler',
    'scheduler-client',
    'client',
    'txn-format',
    'mvcc',
    'txn-client',
    'coordination',
  ],
  embedded: [
    'archive',
    'client',
    'coordination',
    'engine',
    'protocol',
    'rpc',
    'runtime',
    'scheduler-client',
    'server',
    'transaction',
  ],
  'etcd-server': [
    'runtime',
    'security',
    'protocol',
    'rpc',
    'actor',
    'engine',
    'region',
    'raftstore',
    'scheduler-client',
    'client',
    'server',
    'coordination',
  ],
  discovery: ['runtime', 'security', 'protocol', 'rpc', 'actor', 'coordination'],
  // The console asks a cluster as any client does, and remembers what its own store did.
  console: [
    'runtime',
    'security',
    'protocol',
    'region',
    'raftstore',
    'scheduler-client',
    'client',
    'transaction',
    'coordination',
  ],
  'test-harness': [
    'runtime',
    'protocol',
    'actor',
    'raft',
    'engine',
    'region',
    'security',
    'raftstore',
    'scheduler-client',
    'scheduler',
    'client',
    'transaction',
    'server',
  ],
};

/** The packages that may import apps: the tool that measures them, and the one package that people install. */
const hosts: readonly string[] = ['tools/bench', 'packages/flotilla'];

/**
 * Layers: a package imports only what the table allows it, and only what its manifest and tsconfig declare; inside a package no files
 * import each other in a circle.
 */
export const layersRule: Rule = {
  name: 'layers',
  check: (tree) => [...checkDependencies(tree), ...checkFiles(tree), ...importCircles(tree.files)],
};

function shortName(name: string): string {
  return name.replace('@flotilla/', '');
}

function isInternal(name: string): boolean {
  return name.startsWith('@flotilla/');
}

function checkDependencies(tree: Tree): Violation[] {
  const directoryOf = new Map(tree.packages.map((entry) => [entry.name, entry.directory]));
  return tree.packages.flatMap((entry) => {
    const found: Violation[] = [];
    const path = `${entry.directory}/package.json`;
    for (const dependency of entry.dependencies.filter(isInternal)) {
      const complaint = complaintAbout(entry, dependency);
      if (complaint !== undefined) found.push({ path, line: 0, message: complaint });
      const directory = directoryOf.get(dependency);
      if (directory !== undefined && !entry.references.includes(directory)) {
        found.push({ path: `${entry.directory}/tsconfig.json`, line: 0, message: `lacks a reference to ${directory}` });
      }
    }
    return found;
  });
}

function complaintAbout(entry: WorkspacePackage, dependency: string): string | undefined {
  if (!entry.directory.startsWith('packages/') || hosts.includes(entry.directory)) {
    return isPackage(dependency) || entry.directory.startsWith('test/') || hosts.includes(entry.directory)
      ? undefined
      : `${entry.name} may depend on packages only, not on ${dependency}`;
  }
  const allowed = allowedImports[shortName(entry.name)];
  if (allowed === undefined) return `${entry.name} has no place in the layer table`;
  return allowed.includes(shortName(dependency)) ? undefined : `${entry.name} may not depend on ${dependency}`;
}

function isPackage(dependency: string): boolean {
  return shortName(dependency) in allowedImports;
}

function checkFiles(tree: Tree): Violation[] {
  const owners = [...tree.packages].sort((a, b) => b.directory.length - a.directory.length);
  return tree.files
    .filter((file) => file.path.endsWith('.ts') && file.path.includes('/src/'))
    .flatMap((file) => {
      const owner = owners.find((entry) => file.path.startsWith(`${entry.directory}/`));
      if (owner === undefined) return [];
      return importsOf(file.text).flatMap(({ specifier, line }) => {
        if (specifier.startsWith('.')) return checkRelative(file.path, owner.directory, specifier, line);
        if (!isInternal(specifier)) return [];
        const name = specifier.split('/').slice(0, 2).join('/');
        if (owner.dependencies.includes(name)) return [];
        return [{ path: file.path, line, message: `imports ${name}, which ${owner.name} does not declare` }];
      });
    });
}

function checkRelative(path: string, directory: string, specifier: string, line: number): Violation[] {
  const target = new URL(specifier, `file:///${path}`).pathname.slice(1);
  if (!target.startsWith(`${directory}/`)) return [{ path, line, message: `reaches out of its package: ${specifier}` }];
  if (/(^|\/)index\.ts$/.test(specifier)) return [{ path, line, message: 'imports an index; import the file itself' }];
  return [];
}
