// Loads the files of the bundle, as `require` does but for two things, because loading is most of what a short command does. What V8 has
// compiled of a file is kept beside it, where this process may write there, and used by the next run on the same version of Node. And what
// few commands use is loaded when something of it is first used.
const { readFileSync, renameSync, writeFileSync } = require('node:fs');
const { join } = require('node:path');
const { Script } = require('node:vm');

const late = new Set([
  './grpc.cjs',
  '@opentelemetry/api',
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
/** For smaller files reading what was kept costs more than compiling. */
const leastKeptLength = 16_384;

const modules = new Map();
/** Compiled anew by this run. */
const compiled = new Map();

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
    compile(file).runInThisContext()(module.exports, load, module, file, __dirname);
  }
  return module.exports;
}

/**
 * A kept file is a checksum (u32) of the source and V8's data, and then those data. V8 itself compares only the source's length, and may
 * crash on damaged data.
 */
function compile(file) {
  const source = readFileSync(file);
  // The bundle is ASCII.
  const text = `(function (exports, require, module, __filename, __dirname) {${source.toString('latin1')}\n})`;
  if (text.length < leastKeptLength) return new Script(text, { filename: file });
  const kept = `${file}.${process.version}-${process.arch}.cache`;
  const cachedData = readKept(kept, source);
  const script = new Script(text, { filename: file, cachedData });
  if (cachedData === undefined || script.cachedDataRejected) {
    if (compiled.size === 0) process.once('exit', keepCompiled);
    compiled.set(kept, { script, source });
  }
  return script;
}

function readKept(file, source) {
  try {
    const bytes = readFileSync(file);
    const data = bytes.subarray(4);
    return checksumOf(source, data).equals(bytes.subarray(0, 4)) ? data : undefined;
  } catch {
    return undefined;
  }
}

function checksumOf(source, data) {
  // Node has `crc32` from 20.15 on. `node:crypto` takes longer to load.
  const { crc32 } = require('node:zlib');
  if (crc32 !== undefined) return Buffer.from(Uint32Array.of(crc32(data, crc32(source))).buffer);
  return require('node:crypto').createHash('sha256').update(source).update(data).digest().subarray(0, 4);
}

function keepCompiled() {
  for (const [file, { script, source }] of compiled) {
    const temporary = `${file}.${process.pid}.tmp`;
    try {
      const data = script.createCachedData();
      writeFileSync(temporary, Buffer.concat([checksumOf(source, data), data]));
      renameSync(temporary, file);
    } catch {
      // A directory of somebody else's: the next run compiles again.
    }
  }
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
