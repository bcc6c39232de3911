import {
  type ArchiveAccess,
  ArchiveCatalog,
  ArchiveFiles,
  type ArchiveQuery,
  ArchiveWriter,
  type DatabasePlace,
  type KnownArchive,
  openArchiveAt,
  type PlaceContent,
  prepareOpening,
  type RestoreSource,
  restorePatience,
} from '@flotilla/archive';
import type { SimulatedRuntime } from '@flotilla/runtime';
import { drawSizeLimits } from '../tiny-limits.ts';
import { type Filling, MemoryDatabase } from './memory-database.ts';

/** The option `archive` of `open`. */
export interface StartOptions {
  readonly restoresIfEmpty: boolean;
  readonly keepMs: number;
  readonly intervalMs: number;
  readonly takeOver?: string | undefined;
}

const timeoutMs = 10_000;
const limits = { retentionEveryMs: 1_000, fullBackupEveryMs: 8_000, fileBytes: 100_000 };
const never = new AbortController().signal;

/** A machine with a clock and a directory, on which a program calls `open` and `restore`. */
export class SimulatedMachine implements DatabasePlace {
  readonly name: string;
  readonly runtime: SimulatedRuntime;
  /** All that its programs were told. */
  readonly warnings: string[] = [];
  /** What the directory holds. */
  database: MemoryDatabase | undefined;
  writer: ArchiveWriter | undefined;
  readonly #access: ArchiveAccess;
  #content: PlaceContent = { type: 'nothing' };

  constructor(name: string, runtime: SimulatedRuntime, access: ArchiveAccess) {
    this.name = name;
    this.runtime = runtime;
    this.#access = access;
  }

  async content(): Promise<PlaceContent> {
    return this.#content;
  }

  async restoreLatest(): Promise<boolean> {
    await this.wipe();
    await this.restore({ atMs: Number.POSITIVE_INFINITY });
    return true;
  }

  /** As `restore`. */
  async restore(query: ArchiveQuery, filling: Filling = {}): Promise<RestoreSource> {
    const { runtime } = this;
    const catalog = await ArchiveCatalog.read(
      new ArchiveFiles(this.#access, runtime, never, restorePatience({ runtime })),
    );
    const given = await openArchiveAt(catalog, { ...query, nowMs: runtime.clock.wallMs() });
    this.database ??= await MemoryDatabase.open(runtime);
    const source = await this.database.fill(given, filling);
    const known = source.archive?.known as KnownArchive;
    const isUnused = known.copyOf === 'latest' && filling.isTrial !== true;
    this.#content = filling.isKilled
      ? { type: 'halfRestored' }
      : isUnused
        ? { type: 'unusedCopy', known }
        : { type: 'database' };
    return source;
  }

  /** As `open` without an archive. */
  use(): void {
    this.#content = { type: 'database' };
  }

  /** As `open` with an archive. */
  async start({ intervalMs, keepMs, restoresIfEmpty, takeOver }: StartOptions): Promise<void> {
    const { runtime } = this;
    const access = this.#access;
    const opening = await prepareOpening(this, {
      access,
      restoresIfEmpty,
      takeOver,
      timeoutMs,
      runtime,
      signal: never,
    });
    this.database ??= await MemoryDatabase.open(runtime);
    const writer = new ArchiveWriter({
      settings: { url: access.target.url, keepMs, intervalMs, answersKnocks: restoresIfEmpty },
      ledger: await this.database.takeLedger(),
      acquiring: { ...opening, takeOver },
      beginsAnew: 'never',
      reach: this.database.reach,
      environment: {},
      warn: (text) => this.warnings.push(text),
      // A full target is one of so many files, and a kill may take the writes of one file's upload.
      limits: { ...drawSizeLimits(runtime.random), ...limits },
      access,
    });
    try {
      if ((await writer.whenReady(timeoutMs)) === 'trial') await writer.close();
      else this.writer = writer;
      this.use();
    } catch (error) {
      await writer.close();
      if (opening.isFresh) await this.wipe();
      throw error;
    }
  }

  /** As `close`. */
  async stop(): Promise<void> {
    await this.writer?.complete('final', { patienceMs: 3_000 }).catch(() => {});
    await this.kill();
  }

  /** The program ends at once, and its directory stays. */
  async kill(): Promise<void> {
    await this.writer?.close();
    this.writer = undefined;
  }

  /** The program ends at once, and its directory is lost. */
  async wipe(): Promise<void> {
    await this.kill();
    await this.database?.close();
    this.database = undefined;
    this.#content = { type: 'nothing' };
  }
}
