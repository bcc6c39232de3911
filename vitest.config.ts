import { dirname, resolve, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { defineConfig, type Plugin } from 'vitest/config';

const failureReporter = fileURLToPath(new URL('tools/dev/src/failure-reporter.mjs', import.meta.url));
const platformSkips = fileURLToPath(new URL('tools/dev/src/platform-skips.mjs', import.meta.url));
const propertySeed = fileURLToPath(new URL('tools/dev/src/property-seed.mjs', import.meta.url));

/** Test helpers that are borrowed from another package get that package as it is built, too: else each of its classes would exist twice. */
const builtNeighbours: Plugin = {
  name: 'built-neighbours',
  enforce: 'pre',
  resolveId(specifier, importer) {
    if (importer === undefined || !/^\..*\/src\/.*\.ts$/.test(specifier)) return undefined;
    const built = resolve(dirname(importer), specifier.replace('/src/', '/dist/').replace(/\.ts$/, '.js'));
    return built.startsWith(process.cwd() + sep) ? undefined : built;
  },
};

/**
 * One configuration for every package, used from the package's folder: `vitest run --config ../../vitest.config.ts --root .`.
 * A package's tests run its sources. Node loads other workspace packages from their `dist`, which nx builds first: they need no
 * transformation then, and run faster.
 */
export default defineConfig({
  plugins: [builtNeighbours],
  test: {
    server: { deps: { external: [/\/dist\//] } },
    include: ['test/**/*.test.ts'],
    exclude: [
      ...(process.env['FLOTILLA_THOROUGH'] === '0' ? ['**/*.long.test.ts'] : []),
      ...(process.env['FLOTILLA_SOAK'] === '0' ? ['**/*.soak.test.ts'] : []),
    ],
    setupFiles: process.platform === 'linux' ? [propertySeed] : [propertySeed, platformSkips],
    reporters: ['default', ['json', { outputFile: '.reports/vitest.json' }], failureReporter],
    // The files of a package share the modules that one process has loaded: loading them for each file costs more than most tests.
    isolate: false,
    // The limit only ends tests that hang. A test takes several times as long as usual on a busy machine.
    testTimeout: 240_000,
    // Hooks start and end processes too, which can take longer than the default 10 s while other tests use the cores.
    hookTimeout: 120_000,
  },
});
