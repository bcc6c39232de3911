import { build } from 'esbuild';

const withRequire = "import { createRequire } from 'node:module'; const require = createRequire(import.meta.url);";

/** Writes a CommonJS library and its dependencies, except pino, into one file of the format that its extension names. Returns esbuild's metafile. */
export async function bundleWholeLibrary(entry, outfile) {
  const isCommonJs = outfile.endsWith('.cjs');
  const { metafile } = await build({
    entryPoints: [entry],
    outfile,
    format: isCommonJs ? 'cjs' : 'esm',
    banner: isCommonJs ? {} : { js: withRequire },
    external: ['pino'],
    bundle: true,
    platform: 'node',
    keepNames: true,
    minifyWhitespace: true,
    lineLimit: 200,
    metafile: true,
    logLevel: 'error',
  });
  return metafile;
}
