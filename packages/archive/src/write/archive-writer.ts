import type { ClusterReach } from '@flotilla/client/routing';
import { flotillapb } from '@flotilla/protocol';
import { backoffMs, Deadline, formatDuration, type Runtime, type TimerHandle, untilAborted } from '@flotilla/runtime';
import { type ArchiveAccess, accessArchive } from '../archive-files.ts';
import { type ArchiveLimits, defaultArchiveLimits } from '../archive-limits.ts';
import type { ArchiveSettings, Environment } from '../archive-settings.ts';
import { BackupError, isBackupError } from '../backup-error.ts';
import { ArchiveSession } from './archive-session.ts';
import { ArchivedDatabase, type ConnectOperators } from './archived-database.ts';
import { OvertakenError } from './change-log.ts';
import type { Ledger } from './ledger.ts';
import { Progress } from './progress.ts';
import { Wakeup } from './wakeup.ts';

/** What a writer needs of the process that it runs in. */
export interface WriterSurroundings {
  /** The writer closes the channels, if there are any. */
  readonly reach: ClusterReach;
  readonly environment: Environment;
  readonly connectOperators?: ConnectOperators | undefined;
  /** Hears once when the archive has fallen behind, and again only after it has caught up. */
  readonly warn: (text: string) => void;
  readonly limits?: Partial<ArchiveLimits> | undefined;
  /** Stands for the target and the key that the settings name. */
  readonly access?: ArchiveAccess | undefined;
}

/** The dependencies of a writer. */
export interface ArchiveWriterOptions extends WriterSurroundings {
  readonly settings: ArchiveSettings;
  readonly ledger: Ledger;
  /**
   * When an empty target gets a new archive although the database has written one there. A node of a cluster may merely lack the mount that
   * the other nodes have.
   */
  readonly beginsAnew: 'always' | 'atFirst' | 'never';
}

/** How long a caller waits. */
export interface Patience {
  /** The caller gives up when something has failed, and the target has taken nothing for this long. */
  readonly patienceMs: number;
  readonly signal?: AbortSignal | undefined;
}

/** A warning comes when a task has failed for so long, or when the lag is so large without a failure. */
const warnOfFailureMs = 3_000;
const warnOfLagMs = 30_000;
const caughtUpMs = 5_000;
/** A database whose archive has worked before waits no longer than this for its target when it opens. */
const knownTargetWaitMs = 2_000;
/** What has ended a session does not pass by itself, but somebody may mend it. */
const sessionPauses = { backoffInitialMs: 1_000, backoffMaxMs: 60_000 };

/** Keeps the archive of a database up to date, from its construction until `close`. It never holds the database's writers up. */
export class ArchiveWriter {
  readonly settings: ArchiveSettings;
  readonly #options: ArchiveWriterOptions;
  readonly #runtime: Runtime;
  readonly #database: ArchivedDatabase;
  readonly #progress: Progress;
  readonly #changed: Wakeup;
  readonly #closing = new AbortController();
  readonly #running: Promise<void>;
  readonly #watch: TimerHandle;
  readonly #startedMs: number;
  /** Whether the database had written to the target before this writer began. */
  readonly #isEstablished: boolean;
  #session: ArchiveSession | undefined;
  #stage: 'starting' | 'claimed' | 'restorable' = 'starting';
  #hasHadRound = false;
  /** The latest failure of a claim or an upload, and whether it has ended its session. */
  #targetFailure: Error | undefined;
  #isHalted = false;
  /** The Unix time up to which a restore is known to bring everything back, or at which this writer began. */
  #safeMs: number;
  #hasWarned = false;

  constructor(options: ArchiveWriterOptions) {
    const { runtime } = options.reach;
    const known = options.ledger.archiveAt(options.settings.url);
    this.settings = options.settings;
    this.#options = options;
    this.#runtime = runtime;
    this.#database = new ArchivedDatabase(options.reach, options.connectOperators);
    this.#changed = new Wakeup(runtime.timers);
    this.#progress = new Progress(runtime.clock);
    this.#progress.onFailure = (task, error) => {
      if (task === 'upload' && (error instanceof BackupError || this.#isHalted)) this.#targetFailure = error;
      runtime.logger.debug('a step of the archive has failed, and will be tried again', { task, error });
      this.#changed.wake();
    };
    this.#isEstablished = known !== undefined && known.sequence > 0;
    this.#startedMs = runtime.clock.monotonicMs();
    this.#safeMs = known?.position?.mark.timeMs ?? runtime.clock.wallMs();
    this.#watch = runtime.timers.every(1_000, () => this.#warnOfLag());
    this.#running = this.#run();
  }

  /**
   * Resolves when the archive has accepted the database, and the times from now on will be restorable. It also resolves after `timeoutMs`,
   * and with `allowsOutage` if the target is down; the writer goes on trying then.
   *
   * @throws {BackupError} that tells why the archive cannot be written. The caller closes the writer.
   */
  async whenStarted({
    allowsOutage,
    timeoutMs,
  }: {
    readonly allowsOutage: boolean;
    readonly timeoutMs: number;
  }): Promise<void> {
    const hasFailed = (): boolean => this.#targetFailure !== undefined;
    const claimMs = allowsOutage && this.#isEstablished ? Math.min(timeoutMs, knownTargetWaitMs) : timeoutMs;
    await this.#within(claimMs, () => this.#stage !== 'starting' || hasFailed());
    if (this.#stage === 'claimed') await this.#within(timeoutMs, () => this.#stage === 'restorable' || hasFailed());
    const silence = `the archive ${this.settings.url} has not answered within ${formatDuration(claimMs)}`;
    const failure =
      this.#targetFailure ?? (this.#stage === 'starting' ? new BackupError('archiveUnavailable', silence) : undefined);
    if (failure === undefined) return;
    // Credentials that have worked may have expired, which must not keep a database from opening.
    const isMistake = this.#isHalted || (isBackupError(failure, 'archiveDenied') && !this.#isEstablished);
    if (isMistake || !allowsOutage) throw failure;
    if (this.#targetFailure !== undefined) this.#warn(failure);
  }

  /** Resolves once the changes from before this writer have been read, or could not be. Old versions should not be collected earlier. */
  whenCaughtUp(): Promise<void> {
    const isDone = (): boolean =>
      this.#hasHadRound || this.#isHalted || (!this.#isEstablished && this.#targetFailure !== undefined);
    return this.#within(warnOfLagMs * 10, isDone);
  }

  status(): flotillapb.ArchiveStatus {
    const { keepMs, keyFile, url } = this.settings;
    const session = this.#session;
    const current = session?.schedule.current;
    if (current !== undefined) this.#safeMs = session?.log.coveredMs ?? this.#safeMs;
    return flotillapb.ArchiveStatus.create({
      url,
      keepMs,
      isEncrypted: keyFile !== undefined,
      lagMs: Math.max(0, Math.round(this.#runtime.clock.wallMs() - this.#safeMs)),
      fullBackupMs: typeof current === 'object' ? current.from.timeMs : 0,
      isBackingUp: session?.schedule.isBackingUp === true,
      problem: this.#progress.failure?.error.message ?? '',
    });
  }

  /**
   * Resolves once a restore would bring back all writes that were acknowledged before the call. With `changes` it waits for no full backup,
   * and with `final` the archive learns that its writer stops.
   *
   * @throws {BackupError} that tells why the archive lacks some; the reason of the signal.
   */
  async complete(extent: 'changes' | 'restorable' | 'final', { patienceMs, signal }: Patience): Promise<void> {
    const { clock, timers } = this.#runtime;
    const progress = this.#progress;
    const beganMs = clock.monotonicMs();
    using deadline = new Deadline(this.#runtime, { signal, others: [this.#closing.signal] });
    const look = timers.every(100, () => {
      const isStuck =
        clock.monotonicMs() - Math.max(beganMs, progress.advancedMs) >= patienceMs && progress.failedMs >= beganMs;
      if (this.#isHalted || isStuck) deadline.end(this.#incomplete());
    });
    try {
      while (true) {
        await this.#changed.until(deadline.signal, () => this.#session !== undefined);
        const session = this.#session as ArchiveSession;
        const work = extent === 'changes' ? session.completeChanges() : session.complete(extent === 'final');
        const isDone = work.then(
          () => true,
          (error: unknown) => {
            if (!(error instanceof OvertakenError) && this.#session === session) progress.fail('round', error);
            return false;
          },
        );
        if (await untilAborted(isDone, deadline.signal)) return;
        await timers.sleep(100, deadline.signal);
      }
    } finally {
      look.cancel();
    }
  }

  /** Stops at once. */
  async close(): Promise<void> {
    this.#watch.cancel();
    this.#closing.abort(new Error('the writer of the archive is closed'));
    await this.#running;
    await this.#database.close();
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing;
    const { random, timers } = this.#runtime;
    for (let failures = 0; !signal.aborted; ) {
      try {
        await this.#runSession();
      } catch (error) {
        if (signal.aborted) return;
        if (error instanceof OvertakenError) continue;
        this.#isHalted = true;
        this.#progress.fail('upload', error);
        failures += 1;
        await timers.sleep(backoffMs(failures, sessionPauses, random), signal).catch(() => {});
      }
    }
  }

  async #runSession(): Promise<void> {
    const { beginsAnew, environment, ledger, limits } = this.#options;
    const isFirst = this.#stage === 'starting';
    const mayBeginAnew = beginsAnew === 'always' || (beginsAnew === 'atFirst' && isFirst);
    const session = new ArchiveSession({
      access: this.#options.access ?? (await accessArchive(this.settings, environment, this.#runtime)),
      database: this.#database,
      ledger,
      keepMs: this.settings.keepMs,
      limits: { ...defaultArchiveLimits, ...limits },
      progress: this.#progress,
      runtime: this.#runtime,
      signal: this.#closing.signal,
      makesPlace: isFirst && (mayBeginAnew || !this.#isEstablished),
      mayBeginAnew,
      onClaimed: () => {
        this.#isHalted = false;
        this.#targetFailure = undefined;
        if (this.#stage === 'starting') this.#stage = 'claimed';
        this.#changed.wake();
      },
      onRound: () => {
        this.#hasHadRound = true;
        this.#changed.wake();
      },
      onBackupBegun: () => {
        this.#stage = 'restorable';
        this.#changed.wake();
      },
    });
    this.#session = session;
    this.#changed.wake();
    try {
      await session.run();
    } finally {
      this.#session = undefined;
    }
  }

  /** Resolves once `isDone` holds, the time is over or the writer is closed. */
  async #within(timeoutMs: number, isDone: () => boolean): Promise<void> {
    using deadline = new Deadline(this.#runtime, { timeoutMs, signal: this.#closing.signal });
    await this.#changed.until(deadline.signal, isDone).catch(() => {});
  }

  #incomplete(): BackupError {
    const cause = this.#progress.failure?.error;
    const text = `the archive ${this.settings.url} lacks the writes since ${new Date(this.#safeMs).toISOString()}: ${cause?.message ?? 'it has fallen behind'}`;
    return new BackupError(cause instanceof BackupError ? cause.code : 'archiveUnavailable', text, { cause });
  }

  #warnOfLag(): void {
    const { fullBackupMs, isBackingUp, lagMs } = this.status();
    const { failure } = this.#progress;
    const nowMs = this.#runtime.clock.monotonicMs();
    const isFailing = failure !== undefined && (this.#isHalted || nowMs - failure.sinceMs >= warnOfFailureMs);
    // The first full backup of a large database takes its time.
    const isBehind = Math.min(lagMs, nowMs - this.#startedMs) >= warnOfLagMs && !(isBackingUp && fullBackupMs === 0);
    if (isFailing || isBehind) this.#warn(failure?.error);
    else if (this.#hasWarned && failure === undefined && lagMs < caughtUpMs) {
      this.#hasWarned = false;
      this.#runtime.logger.info('the archive has caught up', { url: this.settings.url });
    }
  }

  #warn(cause: Error | undefined): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const reason = cause?.message ?? 'its target is slower than the writes';
    const since = new Date(this.#safeMs).toISOString();
    this.#options.warn(`The archive ${this.settings.url} is behind, and may lack the writes since ${since}: ${reason}`);
  }
}
