// `bundle.mjs dist/NAME.js ...`, run in a package's folder: writes each entry of a program or thread, with the modules that it uses, into
// `dist/NAME.bundle.js`. Finding and loading a thousand modules one by one would be most of a start, and each thread would do it again.
// Nothing is minified, so that stack traces stay readable.
import { readFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

/** Libraries of hundreds of modules, few of which are used. All other libraries are loaded from where npm has installed them. */
const bundledLibraries = /^(rxjs|tslib|zod)($|\/)/;

const libraries = {
  name: 'libraries',
  setup({ onResolve }) {
    // What rxjs offers to Node is CommonJS, of which nothing can be left out.
    const rxjs = join(dirname(fileURLToPath(import.meta.resolve('rxjs/package.json'))), 'dist/esm/index.js');
    onResolve({ filter: /^rxjs$/ }, () => ({ path: rxjs }));
    onResolve({ filter: /^[^.]/ }, ({ kind, path }) => {
      if (kind === 'entry-point' || path.startsWith('@flotilla/') || bundledLibraries.test(path)) return undefined;
      return { path, external: true, sideEffects: false };
    });
  },
};

/** Keeps `import.meta.url` the address of the module's own file, by which modules find threads and pages. */
const ownAddresses = {
  name: 'own addresses',
  setup({ initialOptions: { outfile }, onLoad }) {
    onLoad({ filter: /[\\/]dist[\\/].*\.js$/ }, ({ path }) => {
      const text = readFileSync(path, 'utf8');
      if (!text.includes('import.meta.url')) return undefined;
      return { contents: text.replaceAll('import.meta.url', addressOf(path, outfile)) };
    });
  },
};

/** An expression for a built module's address. Another package is found by its name, since it may be installed anywhere. */
function addressOf(module, bundle) {
  const home = module.slice(0, module.lastIndexOf(`${sep}dist${sep}`));
  const from = (folder) => JSON.stringify(`./${relative(folder, module).split(sep).join('/')}`);
  if (home === process.cwd()) return `new URL(${from(dirname(bundle))}, import.meta.url).href`;
  const { name } = JSON.parse(readFileSync(join(home, 'package.json'), 'utf8'));
  return `new URL(${from(join(home, 'dist'))}, import.meta.resolve('${name}')).href`;
}

for (const entry of process.argv.slice(2)) {
  await build({
    entryPoints: [`./${entry}`],
    outfile: entry.replace(/\.js$/, '.bundle.js'),
    bundle: true,
    format: 'esm',
    platform: 'node',
    target: 'node20',
    logLevel: 'warning',
    plugins: [libraries, ownAddresses],
  });
}
