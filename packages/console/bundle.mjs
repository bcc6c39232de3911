// Puts the pages into `dist/page`: one script, one style sheet, one document, without a request to anywhere else.
import { copyFileSync, mkdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { writeLicences } from '../../tools/dev/src/bundle/licences.mjs';

const path = (name) => fileURLToPath(new URL(name, import.meta.url));

mkdirSync(path('dist/page'), { recursive: true });
copyFileSync(path('pages/index.html'), path('dist/page/index.html'));
const { metafile } = await build({
  entryPoints: [path('pages/console.tsx')],
  outdir: path('dist/page'),
  bundle: true,
  metafile: true,
  format: 'esm',
  target: 'es2022',
  minify: true,
  jsx: 'automatic',
  jsxImportSource: 'preact',
  logLevel: 'warning',
  legalComments: 'none',
  // The document follows the compiler's configuration of the checkout in nothing but types.
  tsconfigRaw: {},
});
writeLicences(path('dist/page'), [metafile]);
