// LevelDB with a damaged MANIFEST may open as an empty database, or as an old one, without a word. So each database holds a
// mark that says which one it is and in which format. Whoever opens it knows from elsewhere – the marker file of the data
// directory – whether it may be new.
import { Buffer } from 'node:buffer';
import type { Engine, WriteBatch } from './engine.ts';
import { EngineError } from './engine-error.ts';
import { databaseMarkKey, storeRecordRange } from './key-layout.ts';
import { sealRecord } from './sealed-record.ts';

/**
 * The version of key layout and record formats that this code reads and writes. 1 had no checksums on the store's own records
 * in the kv database; it is brought up to date when it is opened.
 */
export const databaseFormatVersion = 2;

/** The same layout. Releases 0.5 to 0.8 gave this number to a kv database with an index that release 0.4 cannot keep. */
const indexKindsVersion = 3;

/**
 * Checks the mark of a database that was just opened, and writes it, synced, into one that may be new and is empty. The mark
 * is the text `NAME VERSION`, such as `kv 2`. A database of an earlier format is brought to this one.
 *
 * @throws {EngineError} `engineCorrupted` when there is no mark though the database is not new or not empty, or when it is the
 * mark of another database; `formatVersionMismatch`.
 */
export async function checkDatabaseMark(engine: Engine, name: string, mayBeNew: boolean): Promise<void> {
  const mark = engine.getSync(databaseMarkKey);
  if (mark === undefined) {
    await writeMark(engine, name, mayBeNew);
    return;
  }
  const text = Buffer.from(mark).toString();
  const parsed = /^(?<found>\S+) (?<version>\d+)$/.exec(text);
  if (parsed?.groups?.['found'] !== name) {
    throw new EngineError(
      'engineCorrupted',
      `the database is marked ${JSON.stringify(text)}, not ${name}`,
      engine.path,
    );
  }
  const version = Number(parsed.groups['version']);
  if (version === databaseFormatVersion || version === indexKindsVersion) return;
  if (version === 1) {
    await upgrade(engine, name);
    return;
  }
  throw new EngineError(
    'formatVersionMismatch',
    `the database has format ${version}; this version reads formats up to ${indexKindsVersion}`,
    engine.path,
  );
}

/** Whether a database holds nothing but its mark. */
export async function isBlank(engine: Engine): Promise<boolean> {
  const pairs = await engine.scan({ start: new Uint8Array(0), limit: 2 });
  return pairs.every((pair) => Buffer.compare(pair.key, databaseMarkKey) === 0);
}

/** From format 1, in one synced batch: a crash leaves the one or the other. */
async function upgrade(engine: Engine, name: string): Promise<void> {
  const batch = engine.batch();
  if (name === 'kv') {
    for await (const pairs of engine.iterate(storeRecordRange)) {
      for (const { key, value } of pairs) batch.put(key, sealRecord(key, value));
    }
  }
  putMark(batch, name);
  await engine.write(batch, { sync: true });
}

async function writeMark(engine: Engine, name: string, mayBeNew: boolean): Promise<void> {
  if (!mayBeNew) {
    throw new EngineError(
      'engineCorrupted',
      `the ${name} database has lost its mark, so its contents are lost too`,
      engine.path,
    );
  }
  if (!(await isBlank(engine))) {
    throw new EngineError('engineCorrupted', `the database holds data but no mark of ${name}`, engine.path);
  }
  await restoreDatabaseMark(engine, name);
}

/** Writes the mark whatever the database holds, as a repair does that has given up the first one. */
export async function restoreDatabaseMark(engine: Engine, name: string): Promise<void> {
  const batch = engine.batch();
  putMark(batch, name);
  await engine.write(batch, { sync: true });
}

function putMark(batch: WriteBatch, name: string): void {
  batch.put(databaseMarkKey, Buffer.from(`${name} ${databaseFormatVersion}`));
}
