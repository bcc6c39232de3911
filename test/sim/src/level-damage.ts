import { createHash } from 'node:crypto';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ClassicLevelEngine, DamageError, type Engine, openClassicLevelEngine } from '@flotilla/engine';
import { createSeededRandom, createSystemRuntime, type Random, silentLogger } from '@flotilla/runtime';
import { waitUntil } from '@flotilla/test-harness';

const keyCount = 400;
/** A value is preceded by eight bytes, the first of which tells a put from a delete. */
const putMarkDistance = -8;
const runtime = createSystemRuntime({ logger: silentLogger });

type Scene = (database: Database, random: Random) => Promise<void>;

/**
 * Writes a real LevelDB database in a temporary directory, and damages it once. Every key then has to have its value, or to be refused with
 * a `DamageError`. The seed chooses the moment and the place.
 */
export async function playLevelDamage(seed: number): Promise<{ readonly failure: Error | undefined }> {
  const database = new Database();
  const [name, scene] = Object.entries(scenes)[seed % Object.keys(scenes).length] as [string, Scene];
  try {
    for (const step of [1, 3, 5]) {
      await database.open();
      await database.write((number) => number % step === 0);
      await database.close();
    }
    await scene(database, createSeededRandom(seed));
    return { failure: undefined };
  } catch (error) {
    return { failure: error instanceof DamageError ? undefined : new Error(`damage: ${String(error)}, ${name}`) };
  } finally {
    await database.close();
    rmSync(database.path, { recursive: true, force: true });
  }
}

const scenes: Readonly<Record<string, Scene>> = {
  async 'after damage to the write-ahead log'(database, random) {
    const [log = ''] = database.files('.log');
    const bytes = readFileSync(log);
    const at = random.integer(0, bytes.length);
    const dice = random.integer(0, 3);
    if (dice === 0) rmSync(log);
    else writeFileSync(log, dice === 1 ? bytes.fill(0, at) : bytes.fill((bytes[at] as number) ^ 1, at, at + 1));
    await database.open();
    database.audit();
  },
  async 'after damage to a closed table, and two starts'(database, random) {
    database.flip(random, putMarkDistance);
    for (let start = 0; start < 2; start += 1) {
      await database.open();
      database.audit();
      await database.close();
    }
  },
  async 'after damage to a table that the start leaves unverified'(database, random) {
    await database.open();
    await database.compactOldestTable();
    await database.close();
    database.flip(random, putMarkDistance);
    await database.open(0);
    database.audit();
  },
  async 'after damage to a value of an open table'(database, random) {
    await database.open();
    database.flip(random, 7);
    database.audit();
  },
  async 'after a pass of the scrub'(database, random) {
    const { integrity } = await database.open();
    database.flip(random, putMarkDistance);
    integrity?.scrub({ runtime, bytesPerSecond: 2 ** 30 });
    await waitUntil('a pass of the scrub', () => integrity?.stats.scrubPasses !== 0);
    database.audit();
  },
  async 'after a compaction of a damaged table'(database, random) {
    const { integrity } = await database.open();
    database.flip(random, putMarkDistance);
    integrity?.scrub({ runtime, bytesPerSecond: 0 });
    await database.compactOldestTable();
    await integrity?.verify([{ start: new Uint8Array(0) }]);
    database.audit();
  },
};

/** A database, and the version that each of its keys has to have. */
class Database {
  readonly path = mkdtempSync(join(tmpdir(), 'flotilla-level-damage-'));
  readonly #versions = new Array<number>(keyCount).fill(0);
  #engine: Engine | undefined;

  async open(verifyBytesAtOpen?: number): Promise<ClassicLevelEngine> {
    const options = { path: this.path, checksums: true, writeBufferBytes: 256 * 1024, verifyBytesAtOpen };
    const engine = await openClassicLevelEngine(options);
    this.#engine = engine;
    return engine;
  }

  async close(): Promise<void> {
    await this.#engine?.close();
  }

  files(extension: string): string[] {
    const names = readdirSync(this.path).filter((name) => name.endsWith(extension));
    return names.sort().map((name) => join(this.path, name));
  }

  async write(isChosen: (number: number) => boolean): Promise<void> {
    const engine = this.#engine as Engine;
    const batch = engine.batch();
    for (const [number, version] of this.#versions.entries()) {
      if (!isChosen(number)) continue;
      this.#versions[number] = version + 1;
      batch.put(keyOf(number), this.#valueOf(number));
    }
    await engine.write(batch, { sync: true });
  }

  async compactOldestTable(): Promise<void> {
    const [oldest = ''] = this.files('.ldb');
    while (existsSync(oldest)) await this.write((number) => number % 3 === 0);
  }

  /** Flips a bit in a table, at a distance from the value of a key that is written only once. */
  flip(random: Random, distance: number): void {
    const value = this.#valueOf(15 * random.integer(0, Math.floor(keyCount / 15)) + 1);
    const file = this.files('.ldb').find((each) => readFileSync(each).includes(value)) as string;
    const bytes = readFileSync(file);
    const at = bytes.indexOf(value) + distance;
    writeFileSync(file, bytes.fill((bytes[at] as number) ^ 1, at, at + 1), { flag: 'r+' });
  }

  audit(): void {
    for (const number of this.#versions.keys()) {
      try {
        const value = this.#engine?.getSync(keyOf(number));
        if (value === undefined || !this.#valueOf(number).equals(value)) throw new Error(`key ${number} is wrong`);
      } catch (error) {
        if (!(error instanceof DamageError)) throw error;
      }
    }
  }

  /** Bytes that do not compress, so that a table has them as they are. */
  #valueOf(number: number): Buffer {
    return createHash('shake128', { outputLength: 200 }).update(`${number} ${this.#versions[number]}`).digest();
  }
}

function keyOf(number: number): Buffer {
  return Buffer.from(`key${1000 + number}`);
}
