// Programs check Observables with `instanceof`, so the library must use the installed rxjs. The index of that loads over 200 modules, so each
// name is imported from the module that defines it.
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { bindingsOf, namedExport, namedImport } from './import-statements.mjs';

/** The index of rxjs as an ES module. What rxjs offers to Node is CommonJS, of which a bundle can leave nothing out. */
export const rxjsIndex = fileURLToPath(new URL('dist/esm/index.js', import.meta.resolve('rxjs/package.json')));

const modulesByName = new Map(
  [...readFileSync(rxjsIndex, 'utf8').matchAll(namedExport)].flatMap(([, list, path]) =>
    bindingsOf(list).map(({ alias }) => [alias, `rxjs${path.slice(1)}`]),
  ),
);

/** The text of a built module, with its imports from rxjs led past the index. */
export function withInstalledRxjs(text) {
  return text.replace(namedImport, (statement, list, library) => {
    if (library !== 'rxjs') return statement;
    const importOf = ({ name, alias }) => `import { ${name} as ${alias} } from '${modulesByName.get(name)}';`;
    return bindingsOf(list).map(importOf).join('\n');
  });
}
