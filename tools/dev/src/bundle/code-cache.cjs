// Keeps what V8 has compiled of a bundle in a file beside that bundle, because compiling is half of a short program's time. The build
// copies this file to the bundles of the command and of the library.
//
//   NAME.VERSION-TAG.cache:   checksum, stamp, source checksum, length of the script, runs (u32 each), the script, padding, V8's data
//
// V8 itself compares only the length of a script, and may crash on damaged data. So the checksum is the CRC32 of the rest of the file, and the
// source checksum that of the bundle and of the function that made the script. The stamp takes the bundle's inode, size and times in the place of
// its text: the bundle is read only if those have changed, as in a copied installation. TAG stands for V8's flags and the processor's features.
// A cache is code, so it lies only where the code lies: whoever can write the one can write the other.
//
// Rejected: Node's `enableCompileCache`. It applies to all modules of a program, and saved only about a tenth of a start.
const {
  accessSync,
  constants,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} = require('node:fs');
const { basename, dirname, join } = require('node:path');
const { setTimeout } = require('node:timers');
const { cachedDataVersionTag } = require('node:v8');
const { Script } = require('node:vm');
const { crc32 } = require('node:zlib');

/** For a smaller bundle, reading a cache costs more than compiling. */
const leastCachedBytes = 4_096;
/** A program that runs longer than this writes its caches then, while V8 still has the code of the start. */
const writeAfterMs = 2_000;
/** A cache gathers the code of this many runs. A first run mostly creates its database, and so misses the code that opens an existing one. */
const gatheredRuns = 2;
/** A bundle keeps the caches of so many versions of Node and sets of flags. On Node 20, a program whose heap's size varies would get a new one at each start. */
const keptCaches = 4;
/** Enters the stamp and the source checksum, so that a file with another layout is replaced. */
const layout = 2;
const stampAt = 4;
const sourceChecksumAt = 8;
const lengthAt = 12;
const runsAt = 16;
const scriptAt = 20;
/** V8 copies data that do not begin at a multiple of this. */
const alignment = 8;
/** Bun 1.2 throws from `cachedDataVersionTag`. */
const isNode = process.versions.bun === undefined && process.versions.deno === undefined;
/** Node 21 and the first releases of 22 lack `crc32`. */
const isEnabled = isNode && crc32 !== undefined && !process.env.NODE_DISABLE_COMPILE_CACHE;

/** The scripts that have a cache or are to get one. */
const cacheable = [];
/** The scripts whose caches are still to be written. */
let due = [];
let canaries = 0;
/** V8 drops code that has not run for some full garbage collections. This script ran before all bundles, so its code goes first. */
const canary = isEnabled ? runCanary() : undefined;

/** Compiles a bundle, which is ASCII. `scriptOf` makes a script of its text, and `filename` is what stack traces show. */
exports.compile = (file, scriptOf, filename = file) => {
  const { ctimeMs, ino, mtimeMs, size } = statSync(file);
  if (!isEnabled || size < leastCachedBytes) return new Script(scriptOf(readFileSync(file, 'utf8')), { filename });
  const cache = `${file}.${process.version}-${cachedDataVersionTag().toString(16)}.cache`;
  const converter = crc32(String(scriptOf), layout);
  const stamp = crc32(`${ino} ${size} ${mtimeMs} ${ctimeMs}`, converter);
  const kept = readCache(cache);
  const source = kept?.stamp === stamp ? undefined : readFileSync(file);
  const sourceChecksum = source === undefined ? kept.sourceChecksum : crc32(source, converter);
  const { cachedData, text } =
    kept?.sourceChecksum === sourceChecksum ? kept : { text: scriptOf(source.toString('latin1')) };
  const script = new Script(text, { filename, cachedData });
  const runs = cachedData === undefined || script.cachedDataRejected ? 1 : kept.runs + 1;
  cacheable.push({ cache, file, runs, script, sourceChecksum, stamp, text });
  if (due.length > 0 || runs <= gatheredRuns) renewCaches();
  return script;
};

function readCache(cache) {
  try {
    const bytes = readFileSync(cache);
    if (crc32(bytes.subarray(stampAt)) !== bytes.readUInt32LE()) return undefined;
    const scriptEnd = scriptAt + bytes.readUInt32LE(lengthAt);
    return {
      stamp: bytes.readUInt32LE(stampAt),
      sourceChecksum: bytes.readUInt32LE(sourceChecksumAt),
      runs: bytes.readUInt32LE(runsAt),
      text: bytes.toString('latin1', scriptAt, scriptEnd),
      cachedData: bytes.subarray(aligned(scriptEnd)),
    };
  } catch {
    return undefined;
  }
}

function aligned(position) {
  return Math.ceil(position / alignment) * alignment;
}

/** The texts differ but are equally long, so that V8 compiles each anew, to code of the same size. */
function runCanary() {
  const script = new Script(`(function () {})() // ${String(canaries++).padEnd(8)}`);
  script.runInThisContext();
  return script;
}

/** A program that needs a further bundle also runs further functions of the others, so all caches are renewed. */
function renewCaches() {
  if (due.length === 0) {
    setTimeout(writeNext, writeAfterMs).unref();
    process.once('exit', writeRest);
  }
  due = [...cacheable];
}

/** Lets the program go on between two files. */
function writeNext() {
  writeCaches(due.splice(0, 1));
  if (due.length > 0) setTimeout(writeNext, 1).unref();
  else process.off('exit', writeRest);
}

function writeRest() {
  writeCaches(due.splice(0));
}

function writeCaches(scripts) {
  // V8 would accept a cache without the code of the start, and every later run would compile that code again.
  if (canary.createCachedData().length < runCanary().createCachedData().length) return;
  for (const each of scripts) writeCache(each);
}

function writeCache({ cache, file, runs, script, sourceChecksum, stamp, text }) {
  const temporary = `${cache}.${process.pid}.tmp`;
  try {
    accessSync(dirname(cache), constants.W_OK);
    const bytes = Buffer.concat([Buffer.alloc(aligned(scriptAt + text.length)), script.createCachedData()]);
    bytes.write(text, scriptAt, 'latin1');
    bytes.writeUInt32LE(runs, runsAt);
    bytes.writeUInt32LE(text.length, lengthAt);
    bytes.writeUInt32LE(sourceChecksum, sourceChecksumAt);
    bytes.writeUInt32LE(stamp, stampAt);
    bytes.writeUInt32LE(crc32(bytes.subarray(stampAt)));
    try {
      writeFileSync(temporary, bytes, { mode: 0o644 });
      renameSync(temporary, cache);
    } catch {
      rmSync(temporary);
    }
    removeOldCaches(file, cache);
  } catch {
    // The directory is read-only or somebody else's, and the next run compiles again.
  }
}

/** Removes the caches of a bundle that were written longest ago. The temporary files of killed programs count as caches. */
function removeOldCaches(file, ownCache) {
  const others = readdirSync(dirname(file))
    .filter((name) => name.startsWith(`${basename(file)}.v`) && /\.(cache|tmp)$/.test(name))
    .map((name) => join(dirname(file), name))
    .filter((path) => path !== ownCache)
    .map((path) => ({ path, writtenMs: statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0 }))
    .sort((left, right) => right.writtenMs - left.writtenMs);
  for (const { path } of others.slice(keptCaches - 1)) rmSync(path, { force: true });
}
