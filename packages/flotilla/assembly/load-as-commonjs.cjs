// Loads the package's bundles where `require` cannot load ES modules, as in Jest's default mode. They run in the caller's realm, so that
// their objects, errors and dates are the test's own.
//
// This is no general loader. It knows the few forms of import and export that the bundles have, each at the beginning of a line, and
// relies on their having no cycles. Rejected: a second build as CommonJS, which would add several megabytes to every installation.
const { readFileSync } = require('node:fs');
const { createRequire } = require('node:module');
const { dirname, resolve } = require('node:path');
const { pathToFileURL } = require('node:url');

const loaded = new Map();

/** The exports of the ES module in a file. */
function load(file) {
  if (loaded.has(file)) return loaded.get(file);
  const exports = Object.defineProperty({}, '__esModule', { value: true });
  const requireThere = createRequire(file);
  const importNow = (name) => {
    if (/^\..*\.js$/.test(name)) return load(resolve(dirname(file), name));
    const library = requireThere(name);
    return new Proxy(library, { get: (_, member) => (member === 'default' ? library : library[member]) });
  };
  const define = (getters) => {
    for (const [name, get] of Object.entries(getters)) Object.defineProperty(exports, name, { get, enumerable: true });
  };
  const host = {
    url: pathToFileURL(file).href,
    importNow,
    importLater: async (name) => importNow(name),
    define,
    defineAll: (from) => define(Object.fromEntries(Object.keys(from).map((name) => [name, () => from[name]]))),
  };
  const source = `(function ($host) { 'use strict'; ${asScript(readFileSync(file, 'utf8'))}\n})\n//# sourceURL=${file}`;
  // biome-ignore lint/security/noGlobalEval: only `eval` runs code in this realm and keeps its line numbers.
  globalThis.eval(source)(host);
  loaded.set(file, exports);
  return exports;
}

/** Imports move to the first line, as they are evaluated first, and every other line keeps its number. */
function asScript(text) {
  const imports = [];
  const breaksOf = (statement) => statement.replace(/[^\n]/g, '');
  const body = text
    .replace(/^import (?:(\{[^}]*\}|\* as [\w$]+|[\w$]+) from )?(["'][^"']+["']);$/gm, (statement, names, from) => {
      imports.push(`${names === undefined ? '' : `const ${patternOf(names)} = `}$host.importNow(${from});`);
      return breaksOf(statement);
    })
    // `defineAll` takes the default export along.
    .replace(/^export \{ default \} from .*;$/gm, '')
    .replace(/^export \* from (.*);$/gm, '$host.defineAll($host.importNow($1));')
    .replace(/^export \{([^}]*)\};$/gm, (_, names) => {
      const getters = names.replace(/([\w$]+)(?: as ([\w$]+))?/g, (_, own, name = own) => `${name}: () => ${own}`);
      return `$host.define({${getters}});`;
    })
    .replaceAll('import.meta.url', '$host.url')
    .replace(/(?<![\w$.])import\(/g, '$host.importLater(');
  return imports.join(' ') + body;
}

function patternOf(names) {
  if (names.startsWith('{')) return names.replaceAll(' as ', ': ').replaceAll('\n', '');
  return names.startsWith('* as ') ? names.slice('* as '.length) : `{ default: ${names} }`;
}

module.exports = load;
