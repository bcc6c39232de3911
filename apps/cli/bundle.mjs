// Puts the command into `dist/bundle`: one file that every command needs, and others that a command loads when it needs them. Loading
// hundreds of modules would take most of a command's time, and so would one file with everything.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, transform } from 'esbuild';
import { lateLoaders, withLateImports } from '../../tools/dev/src/bundle/late-imports.mjs';
import { writeLicences } from '../../tools/dev/src/bundle/licences.mjs';

const here = dirname(fileURLToPath(import.meta.url));
const folder = join(here, 'dist', 'bundle');
const common = { platform: 'node', target: 'node26', minify: true, legalComments: 'none', logLevel: 'warning' };
const grpc = '@grpc/grpc-js';
/** Few of rxjs's modules are needed, and to Node it offers one file with all. */
const rxjs = join(folderOf('rxjs/package.json'), 'dist/esm/index.js');
/** All that the command uses of coordination, whose index would bring the rest. */
const coordination = {
  contents: `export { create } from './coordinator.js'; export { coordinatorOver } from './coordinator-over.js';`,
  resolveDir: join(folderOf('@flotilla/coordination'), 'coordinator'),
};
const resolving = {
  name: 'resolving',
  setup({ onLoad, onResolve }) {
    onResolve({ filter: /^rxjs$/ }, () => ({ path: rxjs }));
    onResolve({ filter: /^@flotilla\/coordination$/ }, ({ path }) => ({ path, namespace: 'coordination' }));
    onLoad({ filter: /./, namespace: 'coordination' }, () => coordination);
    onResolve({ filter: /^\.\/late-\w+\.cjs$/ }, ({ path }) => ({ path, external: true, sideEffects: false }));
    onLoad({ filter: /[\\/]dist[\\/].*\.js$/ }, async ({ path }) =>
      relative(here, path).includes('node_modules')
        ? undefined
        : { contents: await withLateImports(readFileSync(path, 'utf8')) },
    );
  },
};
const bundling = {
  ...common,
  bundle: true,
  metafile: true,
  format: 'esm',
  conditions: ['module'],
  mainFields: ['module', 'main'],
  // Few of rxjs's modules are needed, and to Node it offers one file with all.
  // What has native code or files of its own stays as it is; the others load parts that no command asks for.
  external: [
    ...['@grpc/proto-loader', 'classic-level', 'pino', 'pino-pretty'],
    ...['fastify', 'prom-client', 'sorted-btree'],
  ],
};

rmSync(folder, { recursive: true, force: true });
mkdirSync(folder, { recursive: true });
for (const [name, text] of lateLoaders) writeFileSync(join(folder, name), text.replace(grpc, './grpc.cjs'));
const { metafile, outputFiles } = await build({
  ...bundling,
  entryPoints: [join(here, 'dist', 'main.js')],
  outdir: folder,
  outExtension: { '.js': '.cjs' },
  splitting: true,
  write: false,
  define: { 'import.meta.url': 'bundleUrl' },
  plugins: [resolving],
});
for (const { path, text } of outputFiles) writeFileSync(path, await asCommonJs(text));

// A file of its own, which is loaded when a command turns out to need it.
const grpcBundle = await build({
  ...bundling,
  format: 'cjs',
  stdin: { contents: `module.exports = require('${grpc}');`, resolveDir: here },
  outfile: join(folder, 'grpc.cjs'),
});
writeLicences(folder, [metafile, grpcBundle.metafile]);

// The thread that renews leases. Coordination looks for it beside the module that it is in, which is `dist/bundle.cjs` to it.
await build({
  ...bundling,
  entryPoints: [fileURLToPath(import.meta.resolve('@flotilla/coordination/lease-thread'))],
  outfile: join(here, 'dist', 'flotilla-lease-thread.js'),
  banner: {
    js: "import { createRequire as bundleRequire } from 'node:module'; const require = bundleRequire(import.meta.url);",
  },
});

/** esbuild splits ES modules alone, while Node loads CommonJS faster: for a module it prepares all that its own modules export. */
async function asCommonJs(text) {
  const place = "const bundleUrl = require('node:url').pathToFileURL(__dirname + '.cjs').href;";
  const { code } = await transform(text, {
    ...common,
    format: 'cjs',
    supported: { 'dynamic-import': false },
    banner: text.includes('bundleUrl') ? place : '',
  });
  return code;
}

function folderOf(specifier) {
  return dirname(fileURLToPath(import.meta.resolve(specifier)));
}
