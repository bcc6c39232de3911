import { access, realpath } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { makeDirectoryDurably } from '@flotilla/runtime';
import type { DiskWork } from './disk-work.ts';
import type {
  Engine,
  EngineSnapshot,
  IterateOptions,
  KeyRange,
  KeyValue,
  ScanOptions,
  WriteBatch,
  WriteOptions,
} from './engine.ts';
import { EngineError } from './engine-error.ts';
import type { WriteFlow } from './flow/write-flow.ts';
import type { ChecksumOptions } from './integrity/add-checksums.ts';
import type { Integrity } from './integrity/integrity.ts';
import { toEngineError } from './level-failure.ts';
import { type OpenDatabase, openDatabase } from './open-database.ts';
import type { Space } from './reclaim/space.ts';

/** The real paths of the directories that this thread has open, each by one owner. */
const ownedPaths = new Set<string>();

/** How to open a database. */
export interface ClassicLevelOptions {
  /** The database's directory, made when it is missing. */
  readonly path: string;
  /** Makes the database when there is none (default); else that is `engineNotFound`. */
  readonly createIfMissing?: boolean | undefined;
  /** Refuses writes, and implies `createIfMissing: false`. LevelDB still locks the directory. */
  readonly readOnly?: boolean | undefined;
  /**
   * Allows other handles of this thread on the same directory. Handles of other threads of this process are allowed unless
   * `exclusive` is set, those of other processes never.
   */
  readonly shared?: boolean | undefined;
  /** Refuses a database that another thread of this process has open. The threads that the caller starts may still join it. */
  readonly exclusive?: boolean | undefined;
  /**
   * Stores a checksum with each value, and compares it at every read. An existing database is converted before it opens, which rewrites all
   * its data. From then on it has checksums with or without this option, and earlier versions cannot read it.
   */
  readonly checksums?: boolean | ChecksumOptions | undefined;
  /** A database of up to this size is verified before it opens, default 256 MiB. The tables of a larger one are verified before they are first read. */
  readonly verifyBytesAtOpen?: number | undefined;
  /** The background verifies those tables only once `integrity.scrub` is called. Otherwise it begins at once, as fast as it can, which slows a start. */
  readonly awaitsScrub?: boolean | undefined;
  /** Memory for blocks that were read, default 64 MiB. */
  readonly cacheBytes?: number | undefined;
  /** Size at which LevelDB turns its log into a table, default 32 MiB; up to two are in memory. A larger one means fewer compactions and slower inserts. */
  readonly writeBufferBytes?: number | undefined;
  /** Size of the tables that compactions write, default 8 MiB. Each compaction costs time for every table of the database. */
  readonly tableBytes?: number | undefined;
}

/**
 * Opens a LevelDB database.
 *
 * @throws {EngineError} `engineLocked`, `engineNotFound`, `engineCorrupted` (a `DamageError`), `engineIo` or `diskFull`.
 */
export async function openClassicLevelEngine(options: ClassicLevelOptions): Promise<ClassicLevelEngine> {
  const readOnly = options.readOnly === true;
  const createIfMissing = !readOnly && options.createIfMissing !== false;
  const path = await findDirectory(resolve(options.path), createIfMissing);
  const checksums = options.checksums === true ? {} : options.checksums || undefined;
  const isOwner = options.shared !== true;
  if (isOwner && ownedPaths.has(path)) throw new EngineError('engineLocked', 'the database is already open', path);
  if (isOwner) ownedPaths.add(path);
  try {
    const database = await openDatabase(path, {
      level: {
        createIfMissing,
        cacheSize: options.cacheBytes ?? 64 * 1024 * 1024,
        writeBufferSize: options.writeBufferBytes ?? 32 * 1024 * 1024,
        maxFileSize: options.tableBytes ?? 8 * 1024 * 1024,
      },
      checksums,
      verifyBytesAtOpen: options.verifyBytesAtOpen ?? 256 * 1024 * 1024,
      awaitsScrub: options.awaitsScrub === true,
    });
    if (options.exclusive === true && database.isGuest) {
      await database.leave();
      throw new EngineError('engineLocked', 'the database is already open in another thread', path);
    }
    return new ClassicLevelEngine(database, { readOnly, release: () => isOwner && ownedPaths.delete(path) });
  } catch (error) {
    if (isOwner) ownedPaths.delete(path);
    checksums?.signal?.throwIfAborted();
    throw toEngineError(error, 'opening the database', path);
  }
}

/** The directory's real path, so that all its names mean one database, and so that LevelDB does not follow a link that changes. */
async function findDirectory(path: string, createIfMissing: boolean): Promise<string> {
  try {
    await (createIfMissing ? makeDirectoryDurably(path) : requireDatabase(path));
    return await realpath(path);
  } catch (error) {
    throw toEngineError(error, 'opening the database', path);
  }
}

/** LevelDB's file that names the current manifest is what makes a directory a database. */
async function requireDatabase(path: string): Promise<void> {
  try {
    await access(join(path, 'CURRENT'));
  } catch (cause) {
    throw new EngineError('engineNotFound', 'there is no database', path, { cause });
  }
}

/** With this, a handle does not compile until it passes on each optional member of an engine too. */
type EveryMember = { readonly [Name in keyof Required<Engine>]: unknown };

/** An engine on LevelDB: one of the handles of this process on a database. Made by `openClassicLevelEngine`. */
export class ClassicLevelEngine implements Engine, EveryMember {
  readonly path: string;
  readonly flow: WriteFlow | undefined;
  readonly integrity: Integrity | undefined;
  readonly #database: OpenDatabase;
  readonly #readOnly: boolean;
  readonly #release: () => void;
  #closing: Promise<void> | undefined;

  constructor(database: OpenDatabase, owner: { readonly readOnly: boolean; readonly release: () => void }) {
    this.path = database.path;
    this.flow = database.engine.flow;
    this.integrity = database.integrity;
    this.#database = database;
    this.#readOnly = owner.readOnly;
    this.#release = owner.release;
  }

  get space(): Space | undefined {
    return this.#readOnly ? undefined : this.#database.engine.space;
  }

  get diskWork(): DiskWork | undefined {
    return this.#database.engine.diskWork;
  }

  get isReading(): boolean | undefined {
    return this.#database.engine.isReading;
  }

  get valueCacheHits(): number | undefined {
    return this.#database.engine.valueCacheHits;
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    return this.#engine().getSync(key);
  }

  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return this.#engine().get(key);
  }

  async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return this.#engine().getMany(keys);
  }

  async scan(options: ScanOptions): Promise<KeyValue[]> {
    return this.#engine().scan(options);
  }

  async *iterate(options: IterateOptions, batchSize?: number): AsyncIterable<KeyValue[]> {
    yield* this.#engine().iterate(options, batchSize);
  }

  batch(): WriteBatch {
    return this.#database.engine.batch();
  }

  write(batch: WriteBatch, options: WriteOptions): Promise<void> {
    try {
      return this.#writable().write(batch, options);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async deleteRange(range: KeyRange): Promise<void> {
    await this.#writable().deleteRange(range);
  }

  snapshot(ranges?: readonly KeyRange[]): EngineSnapshot {
    return this.#engine().snapshot(ranges);
  }

  async approximateSize(range: KeyRange): Promise<number> {
    return this.#engine().approximateSize(range);
  }

  findLoss(): EngineError | undefined {
    return this.#closing === undefined ? this.#database.findLoss() : undefined;
  }

  close(): Promise<void> {
    this.#closing ??= this.#database.leave().finally(this.#release);
    return this.#closing;
  }

  #engine(): Engine {
    if (this.#closing !== undefined) throw new EngineError('engineClosed', 'the engine is closed', this.path);
    return this.#database.engine;
  }

  #writable(): Engine {
    const engine = this.#engine();
    if (this.#readOnly) throw new EngineError('engineReadOnly', 'the database was opened for reading', this.path);
    return engine;
  }
}
