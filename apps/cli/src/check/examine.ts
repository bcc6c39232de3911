import { existsSync } from 'node:fs';
import { join } from 'node:path';
import {
  checkDatabaseMark,
  checkLevelDatabase,
  checkRaftLog,
  copyLevelLog,
  type Damage,
  DamageError,
  DamageList,
  dataRanges,
  lockDirectory,
  NodeLogDisk,
  rangesOverlap,
  readStoreIdent,
  storeRecordRange,
} from '@flotilla/engine';
import type { raft_serverpb } from '@flotilla/protocol';
import {
  checkSnapshotFiles,
  checkStoreRecords,
  NodeSnapshotDirectory,
  readStoredReplicas,
  type StoredReplica,
} from '@flotilla/raftstore';
import { inspectSchedulerData, type SchedulerDataSummary } from '@flotilla/scheduler';
import type { CommandContext } from '../command-context.ts';
import { withProgress } from './check-progress.ts';
import type { DataDirectory } from './data-directory.ts';
import { type DirectoryPart, damageOf, type Finding, findingOf } from './finding.ts';
import type { DatabaseName, PrivateCopy } from './private-copy.ts';
import { everything, readPairs } from './read-pairs.ts';

/**
 * The examination of one directory. Its files are verified where they lie. Whatever needs an open database is done on the private copy,
 * in which the damage has been given up, and from which the whole parts can be saved afterwards.
 */
export class Examination {
  readonly directory: DataDirectory;
  readonly copy: PrivateCopy;
  readonly findings: Finding[];
  /** Whether the copy of the kv database can be read. */
  hasData = false;
  /** Whether the copy of the raft log can be read. */
  hasLog = false;
  /** Whether a start would accept the records of the two copies. */
  doRecordsFit = false;
  ident: raft_serverpb.StoreIdent | undefined;
  replicas: readonly StoredReplica[] = [];
  /** `undefined` where the directory has no scheduler, or a damaged one. */
  scheduler: SchedulerDataSummary | undefined;
  readonly #context: CommandContext;
  readonly #known = new DamageList();
  readonly #readsAllValues: boolean;

  /** Without `readsAllValues`, a value of the kv database meets its checksum only when the command reads that value. */
  constructor(context: CommandContext, directory: DataDirectory, copy: PrivateCopy, readsAllValues = true) {
    this.#context = context;
    this.#readsAllValues = readsAllValues;
    this.directory = directory;
    this.copy = copy;
    this.findings = directory.markerDamage.map((damage) => findingOf('marker', damage));
  }

  /** Whether the store's own records in the copy may be missing, or older than they were. */
  get areRecordsDoubtful(): boolean {
    return this.findings.some(({ keys, part }) => {
      if (part !== 'kv' || keys === 'none') return part === 'records';
      return keys === 'any' || rangesOverlap(keys, storeRecordRange);
    });
  }

  has(part: DirectoryPart): boolean {
    return this.findings.some((finding) => finding.part === part);
  }

  /** @throws {EngineError} with code `engineLocked` when the directory is in use. */
  async run(): Promise<void> {
    const { kind, marker, names } = this.directory;
    if (kind === 'scheduler') return this.#examineScheduler();
    // A node writes its marker before it makes its databases.
    const mayBeNew = kind === 'node' && marker !== undefined && marker.fields['storeId'] === undefined;
    if (mayBeNew && !(names.includes('kv') && names.includes(this.directory.hasLevelLog ? 'raft' : 'log'))) return;
    this.hasData = await this.#examineDatabase('kv', 'kv');
    // The lock of the kv database is that of the whole directory.
    const unlock = names.includes('kv')
      ? await lockDirectory(this.copy.originalOf('kv')).catch(unlessReadOnly)
      : undefined;
    try {
      this.hasLog = await this.#examineLog(mayBeNew);
      if (this.hasData) await this.#examineRecords(mayBeNew);
      if (names.includes('snapshots')) await this.#examineSnapshots();
      if (names.includes('scheduler') || kind === 'embedded') await this.#examineScheduler();
    } finally {
      unlock?.();
    }
  }

  /** Verifies a LevelDB database and each of its values. Resolves with whether its copy can be read. */
  async #examineDatabase(name: DatabaseName, part: DirectoryPart): Promise<boolean> {
    const { copy } = this;
    const signal = this.#context.interrupt;
    const original = copy.originalOf(name);
    await this.#attempt(part, original, async () => {
      const damage = await withProgress(this.#context, `verifying the files of ${name}`, (onProgress) =>
        checkLevelDatabase(original, { signal, onProgress }),
      );
      this.#note(part, damage);
    });
    if (!existsSync(original)) return false;
    return this.#attempt(part, original, async () => {
      await withProgress(this.#context, `copying ${name}`, () => copy.copy(name));
      const isTrusted = name === 'kv' && !this.#readsAllValues;
      if (!this.has(part) && (isTrusted || (await this.#areValuesWhole(name)))) return;
      const lost = await withProgress(this.#context, `finding what is whole in ${name}`, (onProgress) =>
        copy.acceptDamage(name, { signal, onProgress }),
      );
      this.#note(part, lost);
    });
  }

  /** Reads every value of a copy, which compares the value with its own checksum. */
  #areValuesWhole(name: DatabaseName): Promise<boolean> {
    return withProgress(this.#context, `verifying the values of ${name}`, async (onProgress) => {
      try {
        for await (const _pairs of readPairs(
          await this.copy.open(name),
          everything,
          this.#context.interrupt,
          onProgress,
        ));
        return true;
      } catch (error) {
        if (error instanceof DamageError) return false;
        throw error;
      }
    });
  }

  async #examineLog(mayBeNew: boolean): Promise<boolean> {
    const { copy, directory } = this;
    const { interrupt: signal, runtime } = this.#context;
    const name = directory.hasLevelLog ? 'raft' : 'log';
    const original = copy.originalOf(name);
    if (directory.hasLevelLog) await this.#examineDatabase(name, 'log');
    else {
      await this.#attempt('log', original, async () => {
        const damage = await withProgress(this.#context, 'verifying the raft log', (onProgress) =>
          checkRaftLog(original, { signal, onProgress }),
        );
        this.#note('log', damage);
      });
    }
    if (this.has('log')) return false;
    return this.#attempt('log', original, async () => {
      await copy.close('raft');
      if (name === 'log') await copy.copy(name);
      else await copyLevelLog(copy.pathOf(name), new NodeLogDisk(copy.pathOf('log'), runtime.clock), mayBeNew);
      await checkDatabaseMark(await copy.open('log'), 'raft', mayBeNew);
    });
  }

  async #examineRecords(mayBeNew: boolean): Promise<void> {
    const { copy, directory } = this;
    const kv = await copy.open('kv');
    const file = copy.originalOf('kv');
    // Records that damage has taken are no second finding.
    const part = this.areRecordsDoubtful ? undefined : 'records';
    const hasIdentity = await this.#attempt(part, file, async () => {
      await checkDatabaseMark(kv, 'kv', mayBeNew);
      this.ident = readStoreIdent(kv);
    });
    this.replicas = await readStoredReplicas(kv);
    if (!hasIdentity) return;
    const named = directory.marker?.fields['storeId'];
    if (named !== undefined && named !== this.ident?.storeId) {
      const reason = `the marker names store ${named}, and the database ${this.ident?.storeId ?? 'none'}`;
      if (part !== undefined) this.#note(part, [{ file, reason, range: undefined }]);
    } else if (this.hasLog) {
      this.doRecordsFit = await this.#attempt(part, directory.path, async () =>
        checkStoreRecords(kv, await copy.open('log')),
      );
    }
  }

  async #examineSnapshots(): Promise<void> {
    const path = join(this.directory.path, 'snapshots');
    const signal = this.#context.interrupt;
    const faults = await withProgress(this.#context, 'verifying the snapshots', (onProgress) =>
      checkSnapshotFiles(new NodeSnapshotDirectory(path), this.replicas, { signal, onProgress }),
    );
    for (const { name, neededBy, reason } of faults) {
      const ranges = neededBy === undefined ? ['none' as const] : dataRanges(neededBy.startKey, neededBy.endKey);
      for (const keys of ranges) this.findings.push({ part: 'snapshots', file: join(path, name), reason, keys });
    }
  }

  async #examineScheduler(): Promise<void> {
    const file = this.copy.originalOf('scheduler');
    await this.#examineDatabase('scheduler', 'scheduler');
    if (this.has('scheduler')) return;
    await this.#attempt('scheduler', file, async () => {
      const summary = await inspectSchedulerData(await this.copy.open('scheduler'), this.#context.runtime);
      const own = this.ident?.clusterId;
      const mayBeEmpty = summary.clusterId === undefined && this.directory.kind !== 'embedded';
      if (own === undefined || own === summary.clusterId || mayBeEmpty) this.scheduler = summary;
      else this.#note('scheduler', [{ file, reason: `it does not hold the store's cluster ${own}`, range: undefined }]);
    });
  }

  /** Resolves with whether `work` succeeded. The damage that it fails for is noted, unless the part is known to be damaged as a whole. */
  async #attempt(part: DirectoryPart | undefined, path: string, work: () => Promise<void>): Promise<boolean> {
    try {
      await work();
      return true;
    } catch (error) {
      const damage = damageOf(error, path);
      const isKnown = this.findings.some((known) => known.part === part && typeof known.keys === 'string');
      if (part !== undefined && !isKnown) this.#note(part, damage);
      return false;
    }
  }

  #note(part: DirectoryPart, damage: readonly Damage[]): void {
    for (const { file, range, reason } of damage) {
      const named = { file: this.copy.aboutOriginal(file), reason: this.copy.aboutOriginal(reason), range };
      if (this.#known.add(named)) this.findings.push(findingOf(part, named));
    }
  }
}

/** Nobody writes to a read-only file system, so that it needs no lock. */
function unlessReadOnly(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'EROFS') throw error;
}
