// Loads the files of the bundle, as `require` does but for two things, because loading is most of what a short command does. What V8 has
// compiled of a file is kept for the next run. And what few commands use is loaded when something of it is first used.
const { join } = require('node:path');
const { compile } = require('./code-cache.cjs');

const late = new Set([
  './grpc.cjs',
  'node:child_process',
  'node:crypto',
  'node:fs/promises',
  'node:http',
  'node:http2',
  'node:https',
  'node:module',
  'node:readline/promises',
  'node:tls',
  'pino',
  'prom-client',
]);

const modules = new Map();

exports.load = load;

function load(name) {
  if (late.has(name)) return standIn(() => loadNow(name));
  return loadNow(name);
}

function loadNow(name) {
  if (!name.startsWith('./')) return require(name);
  let module = modules.get(name);
  if (module === undefined) {
    module = { exports: {} };
    modules.set(name, module);
    const file = join(__dirname, name);
    compile(file, asScript).runInThisContext()(module.exports, load, module, file, __dirname);
  }
  return module.exports;
}

function asScript(text) {
  return `(function (exports, require, module, __filename, __dirname) {${text}\n})`;
}

/** A module that is loaded once something of it is asked for. */
function standIn(loadIt) {
  return new Proxy(
    {},
    {
      get: (_, key) => loadIt()[key],
      has: (_, key) => key in loadIt(),
      ownKeys: () => Reflect.ownKeys(loadIt()),
      getOwnPropertyDescriptor: (_, key) => {
        const found = Reflect.getOwnPropertyDescriptor(loadIt(), key);
        // A proxy may tell of a property that its target lacks only if that can change.
        return found === undefined ? undefined : { ...found, configurable: true };
      },
    },
  );
}
