// Keeps what V8 has compiled of a bundle in a file beside that bundle, because compiling is half of a short program's time. The build
// copies this file to the bundles of the command and of the library.
//
//   NAME.VERSION-TAG.cache:   checksum (u32), length of the script (u32), the script, V8's data
//
// The checksum is the CRC32 of the function that made the script, of the bundle, and of the rest of the file. V8 itself compares only the
// length of a script, and may crash on damaged data. TAG stands for V8's flags and the processor's features.
// A cache is code, so it lies only where the code lies: whoever can write the one can write the other.
//
// Rejected: Node's `enableCompileCache`. It applies to all modules of a program, and saved only about a tenth of a start.
const { accessSync, constants, readFileSync, renameSync, rmSync, writeFileSync } = require('node:fs');
const { dirname } = require('node:path');
const { cachedDataVersionTag } = require('node:v8');
const { Script } = require('node:vm');
const { crc32 } = require('node:zlib');

/** For a smaller bundle, reading a cache costs more than compiling. */
const leastCachedBytes = 4_096;
const lengthAt = 4;
const scriptAt = 8;
/** Bun 1.2 throws from `cachedDataVersionTag`. */
const isNode = process.versions.bun === undefined && process.versions.deno === undefined;
/** Node 21 and the first releases of 22 lack `crc32`. */
const isEnabled = isNode && crc32 !== undefined && !process.env.NODE_DISABLE_COMPILE_CACHE;

/** The scripts that have a cache or are to get one. */
const cacheable = [];
let isWriteDue = false;

/** Compiles a bundle, which is ASCII. `scriptOf` makes a script of its text, and `filename` is what stack traces show. */
exports.compile = (file, scriptOf, filename = file) => {
  const source = readFileSync(file);
  const converted = () => scriptOf(source.toString('latin1'));
  if (!isEnabled || source.length < leastCachedBytes) return new Script(converted(), { filename });
  const cache = `${file}.${process.version}-${cachedDataVersionTag().toString(16)}.cache`;
  const sourceChecksum = crc32(source, crc32(String(scriptOf)));
  const { cachedData, text = converted() } = readCache(cache, sourceChecksum) ?? {};
  const script = new Script(text, { filename, cachedData });
  cacheable.push({ cache, script, sourceChecksum, text });
  if (!isWriteDue && (cachedData === undefined || script.cachedDataRejected)) {
    isWriteDue = true;
    // A program that needs a further bundle also runs further functions of the others, so all caches are renewed.
    process.once('exit', writeCaches);
  }
  return script;
};

function readCache(cache, sourceChecksum) {
  try {
    const bytes = readFileSync(cache);
    if (crc32(bytes.subarray(lengthAt), sourceChecksum) !== bytes.readUInt32LE()) return undefined;
    const dataAt = scriptAt + bytes.readUInt32LE(lengthAt);
    return { text: bytes.toString('latin1', scriptAt, dataAt), cachedData: bytes.subarray(dataAt) };
  } catch {
    return undefined;
  }
}

function writeCaches() {
  for (const each of cacheable) writeCache(each);
}

function writeCache({ cache, script, sourceChecksum, text }) {
  const temporary = `${cache}.${process.pid}.tmp`;
  try {
    accessSync(dirname(cache), constants.W_OK);
    const bytes = Buffer.concat([Buffer.alloc(scriptAt), Buffer.from(text, 'latin1'), script.createCachedData()]);
    bytes.writeUInt32LE(text.length, lengthAt);
    bytes.writeUInt32LE(crc32(bytes.subarray(lengthAt), sourceChecksum));
    try {
      writeFileSync(temporary, bytes, { mode: 0o644 });
      renameSync(temporary, cache);
    } catch {
      rmSync(temporary);
    }
  } catch {
    // The directory is read-only or somebody else's, and the next run compiles again.
  }
}
