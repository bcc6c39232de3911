// `client-main.js JOB open|connect WHERE [ROUND KEYS_PER_WRITER]`: the program that uses the database, through the package `flotilla`.
//
// The job `write` writes until it is killed, and prints a line before each write and after each acknowledgement. Sixteen writers put and
// delete raw keys, and one changes a pair of keys in transactions. `write-and-configure` also sets a value of the configuration. `read`
// prints what all keys hold, as JSON.
import { createHash } from 'node:crypto';
import { writeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Database } from 'flotilla';
import { importPackage } from '../package-under-test.ts';
import { absent, journalLine, type KeyState } from './ledger.ts';
import { rawWriters, valueBytes } from './load.ts';

const [job, way, where = '', round = '0', keysPerWriter] = process.argv.slice(2);
const noise = createHash('shake128', { outputLength: 64 * valueBytes }).digest();

/** The one right value of a key in a version. It does not compress. */
function valueFor(key: string, version: KeyState): Buffer {
  const head = Buffer.from(`${version} ${key} `);
  const start = createHash('md5').update(head).digest().readUInt32BE() % (noise.length - valueBytes);
  return Buffer.concat([head, noise.subarray(start, start + valueBytes)]);
}

async function write(key: string, state: KeyState, action: () => Promise<unknown>): Promise<void> {
  writeSync(1, journalLine('begun', key, state));
  try {
    await action();
  } catch {
    return sleep(20);
  }
  writeSync(1, journalLine('acknowledged', key, state));
}

async function writeRawKeys(db: Database, writer: number): Promise<never> {
  for (let turn = 0; ; turn += 1) {
    // Each round begins at another key.
    const key = `raw/${(turn + 199 * Number(round)) % Number(keysPerWriter)}/${writer}`;
    const version = `${round}.${turn}`;
    if (turn % 13 === 12) await write(key, absent, () => db.delete(key));
    else await write(key, version, () => db.put(key, valueFor(key, version)));
  }
}

async function writeNowAndThen(key: string, action: (version: KeyState) => Promise<unknown>): Promise<never> {
  for (let turn = 0; ; turn += 1) {
    await write(key, `${round}.${turn}`, () => action(`${round}.${turn}`));
    await sleep(250);
  }
}

async function readAll(db: Database): Promise<[string, KeyState][]> {
  const states: [string, KeyState][] = [];
  for await (const pair of db.bytes.scan({ prefix: 'raw/' })) {
    const [key, value] = [Buffer.from(pair.key).toString(), Buffer.from(pair.value)];
    const version = value.subarray(0, value.indexOf(' ')).toString();
    states.push([key, value.equals(valueFor(key, version)) ? version : 'damaged']);
  }
  const [left = absent, right = absent] = await db.transaction((tx) => Promise.all([tx.get('left'), tx.get('right')]));
  states.push(['pair', left === right ? left : `torn into ${left} and ${right}`]);
  states.push(['config', (await db.config.get('config'))?.value ?? absent]);
  return states;
}

const { connect, open } = await importPackage();
const options = { timeoutMs: 60_000 };
const db = await (way === 'open' ? open(where, options) : connect(where, options));
if (job !== 'read') {
  await Promise.all([
    ...Array.from({ length: rawWriters }, (_, writer) => writeRawKeys(db, writer)),
    job === 'write-and-configure' && writeNowAndThen('config', (version) => db.config.set('config', version)),
    writeNowAndThen('pair', (version) => {
      return db.transaction(async (tx) => {
        for (const key of ['left', 'right']) await tx.put(key, version);
      });
    }),
  ]);
}
process.stdout.write(JSON.stringify(await readAll(db)));
await db.close();
