import { readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { defineConfig, type Plugin } from 'vitest/config';

const busyLoops = fileURLToPath(new URL('tools/dev/src/busy-loops.mjs', import.meta.url));
const noFastApiCalls = fileURLToPath(new URL('packages/runtime/startup/no-fast-api-calls.cjs', import.meta.url));
const platformSkips = fileURLToPath(new URL('tools/dev/src/platform-skips.mjs', import.meta.url));
const propertySeed = fileURLToPath(new URL('tools/dev/src/property-seed.mjs', import.meta.url));

/** Where the compiler writes a project's modules; `undefined` for a project that is not compiled. */
function outputFolderOf(project: string): string | undefined {
  const { compilerOptions } = JSON.parse(readFileSync(join(project, 'tsconfig.json'), 'utf8'));
  return compilerOptions.outDir === undefined ? undefined : join(project, compilerOptions.outDir);
}

/**
 * Leads a test's imports of sources to the built modules. Test helpers that are borrowed from another package always get that package as
 * it is built, or each of its classes would exist twice.
 */
const builtModules: Plugin = {
  name: 'built-modules',
  enforce: 'pre',
  resolveId(specifier, importer) {
    const [, path, module] = /^(\..*?)\/src\/(.*)\.ts$/.exec(specifier) ?? [];
    if (importer === undefined || path === undefined) return undefined;
    const project = resolve(dirname(importer), path);
    if (project === resolve(this.environment.config.root)) return undefined;
    const folder = outputFolderOf(project);
    return folder === undefined ? undefined : join(folder, `${module}.js`);
  },
};

/**
 * One configuration for every package, used from the package's folder: `vitest run --config ../../vitest.config.ts --root .`.
 * Started like that, a package's tests run its sources, and Node loads other workspace packages from their `dist`. `npm test` runs
 * groups of packages from the root of the checkout, where Node loads every package from its `dist`. That is faster, because vitest
 * transforms each source, and turns each use of an imported name into a call of a getter.
 */
export default defineConfig({
  plugins: [builtModules],
  test: {
    server: { deps: { external: [/\/dist\//] } },
    include: ['test/**/*.test.ts', '{apps,packages,tools}/*/test/**/*.test.ts'],
    exclude: [
      '**/node_modules/**',
      ...(process.env['FLOTILLA_THOROUGH'] === '0' ? ['**/*.long.test.ts'] : []),
      ...(process.env['FLOTILLA_SOAK'] === '0' ? ['**/*.soak.test.ts'] : []),
    ],
    setupFiles: [
      noFastApiCalls,
      propertySeed,
      ...(process.platform === 'linux' ? [] : [platformSkips]),
      ...(process.env['FLOTILLA_BUSY_LOOPS'] === undefined ? [] : [busyLoops]),
    ],
    // The files of a run share the modules that one process has loaded: loading them for each file costs more than most tests.
    isolate: false,
    // The limit only ends tests that hang. A test takes several times as long as usual on a busy machine.
    testTimeout: 240_000,
    // Hooks start and end processes too, which can take longer than the default 10 s while other tests use the cores.
    hookTimeout: 120_000,
  },
});
