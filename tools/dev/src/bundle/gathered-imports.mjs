// esbuild leaves a bundle's imports scattered, with a statement for each module that had one, and merged chunks repeat them by the hundred.
import { bindingsOf } from './import-statements.mjs';

const anyImport = /^import (?:(?:\{([^}]*)\}|([\w$]+)) from )?("[^"]+");\n/gm;

/** The text of a bundle that begins with its imports, one line for each specifier, in the order in which they are evaluated. */
export function withGatheredImports(text) {
  const imported = new Map();
  const body = text.replace(anyImport, (_, list = '', whole, specifier) => {
    const bindings = whole === undefined ? bindingsOf(list) : [{ name: 'default', alias: whole }];
    imported.set(specifier, [...(imported.get(specifier) ?? []), ...bindings]);
    return '';
  });
  const other = /^import .*/m.exec(body);
  if (other !== null) throw new Error(`a bundle may have only named and default imports, but has: ${other[0]}`);
  const textOf = ({ alias, name }) => (alias === name ? name : `${name} as ${alias}`);
  const lines = [...imported].map(
    ([from, bindings]) => `import { ${bindings.map(textOf).join(', ')} } from ${from};\n`,
  );
  return body.replace(/^(#!.*\n)?/, (first) => first + lines.join(''));
}
