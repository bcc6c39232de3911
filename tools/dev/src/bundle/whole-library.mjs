import { build } from 'esbuild';

/** Writes a CommonJS library and its dependencies, except pino, into one file. The result is esbuild's metafile. */
export async function bundleWholeLibrary(entry, outfile) {
  const { metafile } = await build({
    entryPoints: [entry],
    outfile,
    format: 'cjs',
    external: ['pino'],
    bundle: true,
    platform: 'node',
    keepNames: true,
    minify: true,
    lineLimit: 200,
    metafile: true,
    logLevel: 'error',
  });
  return metafile;
}
