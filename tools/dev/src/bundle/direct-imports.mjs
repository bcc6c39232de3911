// Turns an import from another package into imports from the modules that define the names. esbuild gives an entry every shared module
// that it can reach, so that one name from a package's index would otherwise load the whole package.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, relative, sep } from 'node:path';
import { bindingsOf, namedExport, namedImport } from './import-statements.mjs';

const reExportsByFile = new Map();

/** The text of the built module `file`, with its imports and re-exports led past the indexes of other packages. */
export function withDirectImports(text, file) {
  const redirect = (keyword) => (statement, list, specifier) => {
    if (!specifier.startsWith('@flotilla/')) return statement;
    const statements = bindingsOf(list).map(({ name, alias }) => {
      const origin = originOf(name, specifier, file);
      const path = `./${relative(dirname(file), origin.file).split(sep).join('/')}`;
      return `${keyword} ${origin.name === '*' ? `* as ${alias}` : `{ ${origin.name} as ${alias} }`} from '${path}';`;
    });
    return statements.join('\n');
  };
  return text.replace(namedImport, redirect('import')).replace(namedExport, redirect('export'));
}

/** The file that defines an imported name, and the name that it has there. `*` stands for the whole module. */
function originOf(name, specifier, importer) {
  const file = createRequire(importer).resolve(specifier);
  const next = reExportsOf(file).get(name);
  const isPassedOn = next !== undefined && /^(\.|@flotilla\/)/.test(next.specifier);
  return isPassedOn ? originOf(next.name, next.specifier, file) : { file, name };
}

function reExportsOf(file) {
  if (reExportsByFile.has(file)) return reExportsByFile.get(file);
  const text = readFileSync(file, 'utf8');
  const found = new Map();
  for (const [, list, specifier] of text.matchAll(namedExport)) {
    for (const { name, alias } of bindingsOf(list)) found.set(alias, { name, specifier });
  }
  for (const [, alias, specifier] of text.matchAll(/^export \* as (\w+) from ['"]([^'"]+)['"];$/gm)) {
    found.set(alias, { name: '*', specifier });
  }
  reExportsByFile.set(file, found);
  return found;
}
