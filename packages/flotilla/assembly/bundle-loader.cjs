// Runs the package's bundles, which are ES modules, as scripts. Under Node that lets `code-cache.cjs` keep their compiled code. It also
// serves where `require` cannot load ES modules, as in Jest's default mode.
//
// This is no general loader. The build sees to it that a bundle has its imports in its first lines and one list of exports at its end,
// and that no export changes its value. Bundles have no cycles.
// Rejected: a second build as CommonJS, which would add several megabytes to every installation.
const { readFileSync } = require('node:fs');
const { Module } = require('node:module');
const { join } = require('node:path');
const { pathToFileURL } = require('node:url');
const { runInThisContext } = require('node:vm');

/** False under Bun and Deno, inside a program's bundle, and in the realm of a test runner. */
const isPlainNode =
  process.versions.bun === undefined &&
  process.versions.deno === undefined &&
  module instanceof Module &&
  runInThisContext('Object') === Object;
const usesCache = isPlainNode && !process.env.NODE_DISABLE_COMPILE_CACHE;
/** How a `require` says that it cannot load an ES module. The second is Node 20's under a loader hook. */
const refusalsOfModules = ['ERR_REQUIRE_ESM', 'ERR_VM_MODULE_LINK_FAILURE'];

// Jest's jsdom environment hides these globals of Node, which the bundles and LevelDB's and gRPC's libraries need.
for (const name of ['TextDecoder', 'TextEncoder', 'clearImmediate', 'setImmediate', 'structuredClone']) {
  globalThis[name] ??= runInThisContext(name);
}

/** Invariant: all entries of a process get their bundles in the same way, so that each class exists once. */
module.exports = function loadEntry(bundle, requireModule) {
  if (usesCache) return load(bundle);
  try {
    return requireModule();
  } catch (error) {
    if (!refusalsOfModules.includes(error.code) && error.name !== 'SyntaxError') throw error;
    return load(bundle);
  }
};

const loaded = new Map();

/** The exports of a bundle beside this file, or of a library. */
function load(specifier) {
  if (!loaded.has(specifier)) loaded.set(specifier, (/^\..*\.js$/.test(specifier) ? runBundle : library)(specifier));
  return loaded.get(specifier);
}

function library(specifier) {
  const exports = module.require(specifier);
  return new Proxy({}, { get: (_, name) => (name === 'default' ? exports : exports[name]) });
}

function runBundle(specifier) {
  const file = join(__dirname, specifier);
  const url = pathToFileURL(file).href;
  const run = usesCache
    ? require('./code-cache.cjs').compile(file, asScript, url).runInThisContext()
    : // biome-ignore lint/security/noGlobalEval: only `eval` runs code in a test's realm, so that errors and dates are the test's own.
      globalThis.eval(`${asScript(readFileSync(file, 'utf8'))}\n//# sourceURL=${file}`);
  const exports = run(load, async (name) => load(name), { url }) ?? {};
  return Object.defineProperty(exports, '__esModule', { value: true });
}

/** The bundle's code keeps its lines and columns. Imports become `var`, since V8 would check at each use of a `const` that it has its value. */
function asScript(text) {
  const [imports] = /^(?:import .*\n)*/.exec(text);
  const bodyEnd = text.lastIndexOf('\nexport {') + 1 || text.length;
  const head = imports.replaceAll(' as ', ': ').replace(/^import (.*) from (.*);$/gm, 'var $1 = $$load($2);');
  const body = text
    .slice(imports.length, bodyEnd)
    .replace(/(?<![\w$.])import(?:\(|\.meta)/g, (found) => (found === 'import(' ? '$later(' : '$importMeta'));
  const tail = text
    .slice(bodyEnd)
    .replace('export {', 'return { __proto__: null,')
    .replace(/^ {2}([\w$]+) as ([\w$]+)/gm, '  $2: $1');
  return `(function ($load, $later, $importMeta) { 'use strict'; ${head}${body}${tail}\n})`;
}
