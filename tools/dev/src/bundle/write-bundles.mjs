// Bundles built modules, for the programs and threads of the checkout and for the package `flotilla`. No name is minified, so that stack
// traces stay readable.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, transform } from 'esbuild';
import { withDirectImports } from './direct-imports.mjs';
import { rxjsIndex, withInstalledRxjs } from './installed-rxjs.mjs';
import { lateLoaders, tracedLibraries, withLateImports } from './late-imports.mjs';
import { writeLicences } from './licences.mjs';
import { withMergedChunks } from './merged-chunks.mjs';

const root = fileURLToPath(new URL('../../../..', import.meta.url));
/**
 * The libraries that go into bundles. Apart from the index of rxjs, all others are loaded from where npm has installed them. A library
 * that is only an ES module belongs here, since Jest could not load it.
 */
const bundledLibraries =
  /^(aws4fetch|cborg|commander|croner|long|protobufjs|pure-rand|snappyjs|sorted-btree|tinyqueue|tslib|zod)($|\/)/;
/** Where a module loads a library by `require`. esbuild sees only a bare `require`, and then runs the library at that call. */
const ownRequire = /createRequire\(import\.meta\.url\)\('([^.'][^']*)'\)/g;
/** Every `import.meta.url`, except where a module looks for a library or for a file beside the bundle. */
const ownAddress = /(?<!new URL\('\.\/[^']*', (?:String\()?)import\.meta\.url(?!\)\('[^.])/g;

/**
 * Writes a file into `folder` for each of `entries`, which maps names to built modules. What several entries use goes into shared files,
 * so that each class and each variable exists once. `addressOf` gives the expression that replaces a module's `import.meta.url`, by
 * which modules find threads and pages. The modules `quick` and `lean` decide which shared files are merged; see `merged-chunks.mjs`.
 * `isCompact` leaves out the white space, which is a quarter of a file.
 */
export async function writeBundles({ entries, folder, addressOf, quick = [], lean = [], isCompact = false }) {
  const isLibrary = Object.keys(entries).length > 1;
  const { metafile, outputFiles } = await build({
    absWorkingDir: root,
    entryPoints: entries,
    outdir: folder,
    bundle: true,
    splitting: isLibrary,
    format: 'esm',
    platform: 'node',
    target: 'node26',
    logLevel: 'warning',
    metafile: true,
    write: false,
    plugins: [libraries, ownModules(addressOf, isLibrary)],
  });
  mkdirSync(folder, { recursive: true });
  const files = new Map(outputFiles.map(({ path, text }) => [basename(path), text]));
  const fromRoot = (module) => relative(root, module).split(sep).join('/');
  const merged = await withMergedChunks(files, metafile, { quick: quick.map(fromRoot), lean: lean.map(fromRoot) });
  for (const [name, text] of merged) {
    const code = withOwnBuffer(withClassNames(withoutComments(text)));
    const saved = isCompact ? (await transform(code, { minifyWhitespace: true, lineLimit: 200 })).code : code;
    writeFileSync(join(folder, name), asAscii(saved));
  }
  for (const [name, text] of [...lateLoaders, tracedLibraries]) writeFileSync(join(folder, name), text);
  writeLicences(folder, [metafile], root);
}

const libraries = {
  name: 'libraries',
  setup({ onResolve }) {
    onResolve({ filter: /^rxjs$/ }, () => ({ path: rxjsIndex }));
    onResolve({ filter: /^[^.]|^\.\/late-\w+\.cjs$/ }, ({ kind, path }) => {
      if (kind === 'entry-point' || path.startsWith('@flotilla/') || bundledLibraries.test(path)) return undefined;
      return { path, external: true, sideEffects: false };
    });
  },
};

function ownModules(addressOf, isLibrary) {
  return {
    name: 'own modules',
    setup({ onLoad }) {
      onLoad({ filter: /[\\/]dist[\\/].*\.js$/ }, async ({ path }) => {
        if (!/^(apps|packages)[\\/][^\\/]+[\\/]dist[\\/]/.test(relative(root, path))) return undefined;
        const text = readFileSync(path, 'utf8')
          .replace(ownRequire, (call, name) => (bundledLibraries.test(name) ? `require('${name}')` : call))
          .replace(ownAddress, () => addressOf(path));
        if (/^export let /m.test(text))
          throw new Error(`${path} exports a variable, whose changes other bundles would not see`);
        return { contents: await withLateImports(withDirectImports(isLibrary ? withInstalledRxjs(text) : text, path)) };
      });
    },
  };
}

/**
 * A script's text stays in memory, with two bytes for every character unless all are ASCII. esbuild escapes the others in strings, but not
 * in comments and regular expressions, where the escape does no harm either.
 */
function asAscii(text) {
  return text.replace(/[\u0080-\uffff]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** esbuild keeps the comments of members, which every program would load and keep in memory. The declarations have the doc comments. */
function withoutComments(text) {
  return text.replace(/^ +\/\*\*(?: (?:(?!\*\/).)*|\n(?: +\*(?: .*)?\n)* +)\*\/\n|^ +\/\/.*\n/gm, '');
}

/** Node's global `Buffer` is a getter, which V8 would call at each use. So a file that uses the global reads it once. */
function withOwnBuffer(text) {
  const declaresBuffer = /^import \{[^}]*\bBuffer\b(?! as )|^var Buffer\b/m.test(text);
  if (declaresBuffer || !/\bBuffer\./.test(text)) return text;
  return text.replace(/^(#!.*\n)?/, '$1const { Buffer } = globalThis;\n');
}

/**
 * esbuild renames a class that refers to itself or shares its name with another, and errors take their names from their classes. Its
 * option `keepNames` is not used, because that would slow down the creation of every named closure.
 */
function withClassNames(text) {
  return text.replace(/^var (\w+?)([2-9]*) = class (_\w+ )?.*\{$/gm, (line, name, number, inner) =>
    number || inner ? `${line}\n  static { Object.defineProperty(this, "name", { value: "${name}" }); }` : line,
  );
}
