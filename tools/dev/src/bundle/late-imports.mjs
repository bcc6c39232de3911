// Makes a module load a heavy library when it first uses one of the library's names. Sources import such a library by name, as usual. A
// use at the top level of a module still loads the library with that module.
import { transform } from 'esbuild';
import { bindingsOf, namedImport } from './import-statements.mjs';

/**
 * The libraries that are loaded late, by the file that loads them. A user's bundler follows all libraries of a file, so that native code
 * must not share one with what a client needs.
 */
const libraryGroups = {
  grpc: ['@grpc/grpc-js'],
  native: ['classic-level'],
  // An `import` of `node:util` or `node:net` also loads everything that these modules themselves would load late.
  node: ['child_process', 'crypto', 'dns/promises', 'http', 'http2', 'https', 'net', 'os', 'tls', 'util', 'zlib'].map(
    (name) => `node:${name}`,
  ),
  telemetry: ['pino', 'prom-client'],
  yaml: ['yaml'],
};

/** The names and texts of those files, which belong beside a bundle. They are CommonJS, whose `require` is synchronous. */
export const lateLoaders = Object.entries(libraryGroups).map(([group, libraries]) => {
  // The bundlers of Next.js cannot hold native code. With these marks they leave it in node_modules.
  const marks = group === 'native' ? '/* webpackIgnore: true */ /* turbopackIgnore: true */ ' : '';
  const getters = libraries.map(
    (name) => `  get ${keyOf(name)}() { return ${keyOf(name)} ??= require(${marks}'${name}'); },\n`,
  );
  return [`late-${group}.cjs`, `let ${libraries.map(keyOf).join(', ')};\nmodule.exports = {\n${getters.join('')}};\n`];
});

/**
 * A file that nothing loads. For a standalone build, Next.js copies the libraries that any file beside the bundle requires, but passes
 * over those that carry the marks above.
 */
export const tracedLibraries = [
  'traced-libraries.cjs',
  libraryGroups.native.map((name) => `require('${name}');\n`).join(''),
];

/** The text of a built module, in which each name from a late library is read through that library's loader. */
export async function withLateImports(text) {
  const define = {};
  const imports = new Set();
  const rest = text.replace(namedImport, (statement, list, library) => {
    const group = Object.keys(libraryGroups).find((name) => libraryGroups[name].includes(library));
    if (group === undefined) return statement;
    imports.add(`import late_${group} from './late-${group}.cjs';\n`);
    for (const { name, alias } of bindingsOf(list)) define[alias] = `late_${group}.${keyOf(library)}.${name}`;
    return '';
  });
  if (imports.size === 0) return text;
  const { code } = await transform(rest, { define });
  return [...imports, code].join('');
}

function keyOf(library) {
  return library.replace(/\W/g, '_');
}
