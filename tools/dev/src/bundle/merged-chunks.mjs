// esbuild makes a shared file, a chunk, for each set of entries that have code in common, so that one of fifty entries loads over a
// hundred files. Finding them takes Node as long as compiling them. This module merges chunks.
//
// Chunks are merged when the same ones among a few chosen entries load them. Those entries therefore load no more code than before, and
// no circle arises: whatever a chunk imports is loaded by at least the same entries.
//
// A process that imports `flotilla` takes 266 ms of CPU with merged chunks and 339 ms without; one that also opens a database in memory,
// 423 and 603 ms (Node 24, medians of nine alternating runs).
import { basename } from 'node:path';
import { build } from 'esbuild';
import { bindingsOf } from './import-statements.mjs';

const chunkImport = /^import (?:\{([^}]*)\} from )?"\.\/(chunk-\w+\.js)";$/gm;

/**
 * Merges the chunks that the entries `quick` load, without adding code to these or to the entries `lean`. Entries are given as in
 * esbuild's `metafile`. `files` and the result map the names of files to their texts.
 */
export async function withMergedChunks(files, metafile, { quick, lean }) {
  const outputs = new Map(Object.entries(metafile.outputs).map(([path, output]) => [basename(path), output]));
  const loaded = [...quick, ...lean].map((entry) => chunksOf(entry, outputs));
  const groupOf = new Map();
  for (const chunk of loaded.slice(0, quick.length).flat()) {
    groupOf.set(chunk, `shared-${loaded.map((chunks) => Number(chunks.includes(chunk))).join('')}.js`);
  }
  /** The names that are imported from outside their group. */
  const imported = new Set();
  const redirected = (name) =>
    files.get(name).replace(chunkImport, (statement, list = '', chunk) => {
      const group = groupOf.get(chunk);
      if (group === undefined || group === groupOf.get(name)) return statement;
      for (const binding of bindingsOf(list)) imported.add(nameInGroup(binding.name, chunk));
      const bindings = bindingsOf(list).map((binding) => `${nameInGroup(binding.name, chunk)} as ${binding.alias}`);
      return `import { ${bindings.join(', ')} } from "./${group}";`;
    });
  const texts = new Map([...files.keys()].map((name) => [name, redirected(name)]));
  const merged = new Map([...texts].filter(([name]) => !groupOf.has(name)));
  for (const group of new Set(groupOf.values())) {
    const chunks = [...groupOf.keys()].filter((chunk) => groupOf.get(chunk) === group);
    merged.set(group, await merge(chunks, outputs, texts, imported));
  }
  return merged;
}

/** The chunks that are loaded with an entry. esbuild makes the entry import each of them itself. */
function chunksOf(entry, outputs) {
  const output = [...outputs.values()].find(({ entryPoint }) => entryPoint === entry);
  if (output === undefined) throw new Error(`${entry} is neither an entry nor imported dynamically`);
  const imports = output.imports.filter(({ external, kind }) => !external && kind === 'import-statement');
  return imports.map(({ path }) => basename(path));
}

/** Two chunks may export the same name. */
function nameInGroup(name, chunk) {
  return `${name}_${chunk.slice('chunk-'.length, -'.js'.length)}`;
}

async function merge(chunks, outputs, texts, imported) {
  const statements = chunks.map((chunk) => {
    const names = outputs.get(chunk).exports.filter((name) => imported.has(nameInGroup(name, chunk)));
    const bindings = names.map((name) => `${name} as ${nameInGroup(name, chunk)}`);
    return `export { ${bindings.join(', ')} } from './${chunk}';`;
  });
  const fromMemory = {
    name: 'chunks',
    setup({ onLoad, onResolve }) {
      onResolve({ filter: /./ }, ({ path }) =>
        chunks.includes(basename(path)) ? { path: basename(path), namespace: 'chunk' } : { path, external: true },
      );
      onLoad({ filter: /./ }, ({ path }) => ({ contents: texts.get(path) }));
    },
  };
  const { outputFiles } = await build({
    stdin: { contents: statements.join('\n') },
    bundle: true,
    format: 'esm',
    platform: 'node',
    write: false,
    plugins: [fromMemory],
  });
  // esbuild heads each part with the name of its chunk, a file that the package does not have.
  return outputFiles[0].text.replace(/^\/\/ chunk:chunk-\w+\.js\n/gm, '');
}
