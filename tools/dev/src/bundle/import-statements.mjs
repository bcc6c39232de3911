// Reads imports and re-exports by name as the compiler writes them, each on one line.

/** Matches `import { a, b as c } from 'x';`, and captures the list and the specifier. */
export const namedImport = /^import \{([^}]*)\} from ['"]([^'"]+)['"];$/gm;

/** Matches `export { a, b as c } from 'x';`, and captures the list and the specifier. */
export const namedExport = /^export \{([^}]*)\} from ['"]([^'"]+)['"];$/gm;

/** The items of such a list, each with its `name` in the other module and its `alias` in this one. */
export function bindingsOf(list) {
  return [...list.matchAll(/([\w$]+)(?: as ([\w$]+))?/g)].map(([, name, alias = name]) => ({ name, alias }));
}
