import { DamageError, type Engine, LogEngine, MemoryLogDisk, type SegmentFiles } from '@flotilla/engine';
import { createSeededRandom, type Random } from '@flotilla/runtime';

const sizes = { segmentBytes: 8 * 1024, extentBytes: 2 * 1024 };
const sectorBytes = 512;
/** The key of the last record before damage to a closed log. The record has fewer than `lastRecordBytes` bytes. */
const lastKey = Buffer.from('the last key');
const lastRecordBytes = 64;

/** What a log has to hold. */
type Model = Map<string, string>;

/** Damage that was done to one segment. */
interface Harm {
  readonly name: string;
  readonly what: string;
}

/** How a seed of {@link playLogDamage} has ended. */
export interface LogDamageOutcome {
  /** Whether the log has answered with a `DamageError`. */
  readonly isRefused: boolean;
  readonly failure: Error | undefined;
}

/**
 * Writes a raft log on a simulated disk and damages it once, while it is open or while it is closed. The log then has to hold exactly
 * what was written, or to answer with a `DamageError` that names the damaged segment.
 */
export async function playLogDamage(seed: number): Promise<LogDamageOutcome> {
  const random = createSeededRandom(seed);
  const disk = new MemoryLogDisk();
  const model: Model = new Map();
  let harm: Harm | undefined;
  try {
    let log = new LogEngine(disk, sizes);
    await write(log, model, random, random.integer(1, 120));
    if (random.fraction() < 0.15) {
      harm = rotValue(disk, model, random);
      // The log may copy the value forward meanwhile.
      await write(log, model, random, random.integer(0, 150));
    } else {
      const batch = log.batch();
      batch.delete(lastKey);
      await log.write(batch, { sync: true });
      if (random.fraction() < 0.5) await log.close();
      else disk.crash(disk.unsyncedCount, 1);
      const files = disk.openFiles();
      harm = await damageSegment(files, random);
      files.close();
      log = new LogEngine(disk, sizes);
    }
    const pairs = await log.scan({ start: new Uint8Array(0) });
    const isRight =
      pairs.length === model.size && pairs.every(({ key, value }) => model.get(text(key)) === text(value));
    return { isRefused: false, failure: isRight ? undefined : violation(`wrong data, after ${harm.what}`) };
  } catch (error) {
    const isNamed = error instanceof DamageError && error.damage.some(({ file }) => harm && file.endsWith(harm.name));
    return { isRefused: true, failure: isNamed ? undefined : violation(`${String(error)}, after ${harm?.what}`) };
  }
}

/** Writes records of one to three operations. Some keys change often, and others keep old segments alive. */
async function write(log: Engine, model: Model, random: Random, records: number): Promise<void> {
  for (let record = 0; record < records; record += 1) {
    const batch = log.batch();
    for (let operations = random.integer(1, 4); operations > 0; operations -= 1) {
      const key = `key ${random.integer(0, random.fraction() < 0.05 ? 1_000 : 6)};`;
      if (random.fraction() < 0.2) {
        batch.delete(Buffer.from(key));
        model.delete(key);
        continue;
      }
      // A sector of zeros in a value makes a damaged record look torn.
      const value = `${random.integer(0, 1e9)}${(random.fraction() < 0.2 ? '\0\0\0' : 'v').repeat(random.integer(0, 500))}`;
      batch.put(Buffer.from(key), Buffer.from(value));
      model.set(key, value);
    }
    await log.write(batch, { sync: true });
  }
}

function rotValue(disk: MemoryLogDisk, model: Model, random: Random): Harm {
  const [key, value] = [...model][random.integer(0, Math.max(1, model.size))] ?? ['none', '?'];
  disk.rot(Buffer.from(key), Buffer.from(`x${value.slice(1)}`));
  return { name: '.log', what: `the value of ${key} changed in the open log` };
}

async function damageSegment(files: SegmentFiles, random: Random): Promise<Harm> {
  const names = files
    .names()
    .filter((name) => name.endsWith('.log'))
    .sort();
  const name = names[random.integer(0, names.length)] as string;
  const file = files.open(name);
  let bytes = Buffer.from(file.readSync(0, file.size));
  const usedBytes = bytes.findLastIndex((byte) => byte !== 0) + 1;
  const at = random.integer(0, usedBytes);
  const dice = random.fraction();
  let what: string;
  if (dice < 0.15) {
    files.remove(name);
    return { name, what: `${name} was removed` };
  }
  if (dice < 0.3) {
    bytes = bytes.subarray(0, at);
    what = `${name} was cut at byte ${at}`;
  } else if (dice < 0.55) {
    bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << random.integer(0, 8)), at);
    what = `a bit of byte ${at} of ${name} flipped`;
  } else {
    const from = at - (at % sectorBytes);
    const to = Math.min(bytes.length, from + sectorBytes * 2 ** random.integer(0, 8));
    const lastAt = bytes.indexOf(lastKey);
    bytes.fill(0, from, to);
    what = `bytes ${from} to ${to} of ${name} were zeroed`;
    // A whole record behind the zeros has to show the damage even without a witness.
    if (lastAt < 0 || to < lastAt - lastRecordBytes) {
      files.writeWitness?.(new Uint8Array(0));
      what += ' and the witness was lost';
    }
  }
  await files.create(name).write(bytes, 0);
  return { name, what };
}

function text(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString();
}

function violation(what: string): Error {
  return new Error(`log damage: violated: ${what}`);
}
