import { build } from 'esbuild';

/** Writes a CommonJS library and its dependencies, except pino, into one file. `options` go to esbuild, whose metafile is the result. */
export async function bundleWholeLibrary(entry, outfile, options = {}) {
  const { metafile } = await build({
    entryPoints: [entry],
    outfile,
    format: 'cjs',
    external: ['pino'],
    bundle: true,
    platform: 'node',
    keepNames: true,
    minifyWhitespace: true,
    lineLimit: 200,
    metafile: true,
    logLevel: 'error',
    ...options,
  });
  return metafile;
}
