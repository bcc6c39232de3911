import type { ClusterReach } from '@flotilla/client/routing';
import { flotillapb } from '@flotilla/protocol';
import {
  Deadline,
  formatDuration,
  formatTime,
  pauseAfter,
  poll,
  type Runtime,
  retryPolicies,
  type TimerHandle,
  untilAborted,
} from '@flotilla/runtime';
import { type ArchiveAccess, accessArchive } from '../archive-files.ts';
import { type ArchiveLimits, defaultArchiveLimits } from '../archive-limits.ts';
import { hasWritten } from '../archive-record.ts';
import { type ArchiveSettings, defaultIntervalMs, type Environment } from '../archive-settings.ts';
import { BackupError, isBackupError } from '../backup-error.ts';
import { isDeposed, OwnershipError } from '../ownership/ownership-state.ts';
import type { AcquireOptions } from './archive-ownership.ts';
import { ArchiveSession } from './archive-session.ts';
import { ArchiveWarnings, troubleOf, type Warn } from './archive-warnings.ts';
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
  readonly warn: Warn;
  readonly limits?: Partial<ArchiveLimits> | undefined;
  /** Stands for the target and the key that the settings name. */
  readonly access?: ArchiveAccess | undefined;
}

/** The dependencies of a writer. */
export interface ArchiveWriterOptions extends WriterSurroundings {
  readonly settings: ArchiveSettings;
  readonly ledger: Ledger;
  /** Holds until the writer has the archive. Without it the writer only goes on where the database has left off. */
  readonly acquiring?: Omit<AcquireOptions, 'mayBeginAnew'> | undefined;
  /** When an empty target gets a new archive although the database has written one there. `atFirst` holds until the writer has the archive. */
  readonly beginsAnew: 'always' | 'atFirst' | 'never';
}

/** How long a caller waits. */
export interface Patience {
  /** The caller gives up when something has failed, and the target has taken nothing for this long. */
  readonly patienceMs: number;
  readonly signal?: AbortSignal | undefined;
}

/** A warning comes when the lag exceeds the interval by so much without a failure. */
const warnOfLagMs = 30_000;
const caughtUpMs = 5_000;
/** A database that may serve without its archive waits no longer than this for the target when it opens. */
const knownTargetWaitMs = 2_000;
/** A successor may spend this long on making sure that the former writer has gone. */
const successionMs = 8_000;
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
  readonly #warnings: ArchiveWarnings;
  /** Whether the database must not serve before it has the archive, since another database may hold later data. */
  readonly #needsSeat: boolean;
  /** Whether the database had written to the target before this writer began. */
  readonly #isEstablished: boolean;
  #session: ArchiveSession | undefined;
  #isOwner = false;
  #acquiredKeepMs: number | undefined;
  /** Whether the writer goes on with a chain of its database. */
  #goesOn = false;
  #isSeated = false;
  /** Whether the writer has had to wait for a former one, and the tip behind which that one has stayed silent. */
  #isSucceeding = false;
  #silentFileId: string | undefined;
  #isRestorable = false;
  /** Whether a caller is waiting in `outcomeOfStart`, before which the database serves nothing. */
  #isStarting = false;
  #hasHadRound = false;
  /** What the operator is told once the writer is seated. */
  #note: string | undefined;
  /** The latest failure of an acquisition or an upload, and whether it has ended its session. */
  #targetFailure: Error | undefined;
  #isHalted = false;
  /** The monotonic time up to which a restore is known to bring everything back, or at which this writer began. */
  #safeAtMs: number;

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
    this.#warnings = new ArchiveWarnings(options.settings.url, options.warn, this.#progress, runtime);
    this.#isEstablished = hasWritten(known);
    const isCopy = (options.ledger.record.archives[0]?.formerClusterId ?? 0) > 0;
    this.#needsSeat =
      !this.#isEstablished &&
      (isCopy || options.acquiring?.isFresh === true || options.settings.answersKnocks === true);
    this.#startedMs = runtime.clock.monotonicMs();
    const pastMs = runtime.clock.wallMs() - (known?.position?.mark.timeMs ?? Number.POSITIVE_INFINITY);
    this.#safeAtMs = this.#startedMs - Math.max(0, pastMs);
    this.#watch = runtime.timers.every(1_000, () => this.#review(this.#isHalted));
    this.#running = this.#run();
  }

  /** Whether the archive has accepted the database, though it may take no file. */
  get hasOwnership(): boolean {
    return this.#isOwner && !this.#isHalted;
  }

  /** The `keep` that is in force; `undefined` while none is given and the target has not answered. */
  get keepMs(): number | undefined {
    return this.settings.keepMs ?? this.#acquiredKeepMs;
  }

  /** Whether the archive has taken a file of this writer. */
  get isSeated(): boolean {
    return this.#isSeated;
  }

  /**
   * Resolves when the database has the archive, and the times from now on will be restorable. With `allowsOutage` it also resolves, after a
   * warning, if the database may serve without the archive; the writer goes on trying then. A trial copy gives `trial`, and needs no writer.
   *
   * @throws {BackupError} that tells why the archive cannot be written. The caller closes the writer.
   */
  async outcomeOfStart({
    allowsOutage,
    timeoutMs,
  }: {
    readonly allowsOutage: boolean;
    readonly timeoutMs: number;
  }): Promise<'started' | 'trial'> {
    this.#isStarting = true;
    const isFinal = (): boolean => this.#isHalted || isBackupError(this.#targetFailure, 'archiveDenied');
    const isOver = (): boolean =>
      this.#isSeated ||
      (this.#goesOn && this.#targetFailure !== undefined) ||
      (isFinal() && !this.#mayBeFull) ||
      this.#refusal === 'vanished';
    await this.#within(Math.min(timeoutMs, knownTargetWaitMs), isOver);
    const mayHurry = (): boolean =>
      allowsOutage &&
      !this.#needsSeat &&
      ((this.#isEstablished && !this.#isSucceeding) || this.#targetFailure !== undefined);
    const seatMs = timeoutMs + (this.#needsSeat || this.#isSucceeding ? successionMs : 0) - knownTargetWaitMs;
    await this.#within(Math.max(0, seatMs), () => isOver() || mayHurry());
    if (this.#isSeated) await this.#within(timeoutMs, () => this.#isRestorable || this.#targetFailure !== undefined);
    this.#isStarting = false;
    // The first file takes its time if there is much to catch up with, or if old files have to make room for it.
    const isCatchingUp = this.#goesOn && this.hasOwnership && (this.#targetFailure === undefined || !allowsOutage);
    if ((this.#isSeated && !this.#isHalted) || isCatchingUp) return 'started';
    const silence = `the archive ${this.settings.url} has not answered within ${formatDuration(timeoutMs)}`;
    const failure = this.#targetFailure ?? new BackupError('archiveUnavailable', silence);
    if (!allowsOutage || !this.#mayServeAfter(failure)) throw failure;
    if (this.#refusal !== 'trial') {
      this.#review(true);
      return 'started';
    }
    this.#options.warn(`${failure.message.charAt(0).toUpperCase()}${failure.message.slice(1)}`, 'note');
    return 'trial';
  }

  /** As `outcomeOfStart`, for a caller that has no trial copies. */
  async whenStarted(options: { readonly allowsOutage: boolean; readonly timeoutMs: number }): Promise<void> {
    await this.outcomeOfStart(options);
  }

  /** Resolves when a program's database may serve, as `outcomeOfStart` does with `allowsOutage`. @throws {BackupError} */
  async whenReady(timeoutMs: number): Promise<'started' | 'trial'> {
    const outcome = await this.outcomeOfStart({ allowsOutage: true, timeoutMs });
    // On a disk that does not last, a write is safe only once the new chain has its full backup.
    if (this.settings.answersKnocks === true && this.#isSeated && this.status().fullBackupMs === 0) {
      await this.complete('restorable', { patienceMs: timeoutMs }).catch((error: unknown) => {
        if (!this.#isEstablished) throw error;
      });
    }
    return outcome;
  }

  /** Resolves once the changes from before this writer have been read, or could not be. Old versions should not be collected earlier. */
  whenCaughtUp(): Promise<void> {
    const isDone = (): boolean =>
      this.#hasHadRound || this.#isHalted || (!this.#isEstablished && this.#targetFailure !== undefined);
    return this.#within(warnOfLagMs * 10, isDone);
  }

  /** Whether the present session has been through the removal of old files once. */
  get hasRemovedOldFiles(): boolean {
    return this.#session?.schedule.hasRemovedOldFiles === true;
  }

  status(): flotillapb.ArchiveStatus {
    const { intervalMs = defaultIntervalMs, keyFile, url } = this.settings;
    const { clock } = this.#runtime;
    const { failure } = this.#progress;
    const session = this.#session;
    const current = session?.schedule.current;
    if (current !== undefined) this.#safeAtMs = session?.log.coveredAtMs ?? this.#safeAtMs;
    return flotillapb.ArchiveStatus.create({
      url,
      keepMs: this.keepMs ?? 0,
      intervalMs,
      isEncrypted: keyFile !== undefined,
      lagMs: Math.max(0, Math.round(clock.monotonicMs() - this.#safeAtMs)),
      fullBackupMs: typeof current === 'object' ? current.from.timeMs : 0,
      isBackingUp: session?.schedule.isBackingUp === true,
      problem: failure?.error.message ?? '',
      trouble: troubleOf(failure),
      note: (this.#isSeated && this.#note) || '',
      restorable: session?.shelf.spans(session.log.tip?.chain, this.#safeMs) ?? [],
    });
  }

  /**
   * Resolves once a restore would bring back all writes that were acknowledged before the call. With `changes` it waits for no full backup,
   * and with `final` the archive learns that its writer stops.
   *
   * @throws {BackupError} that tells why the archive lacks some; the reason of the signal.
   */
  async complete(extent: 'changes' | 'restorable' | 'final', { patienceMs, signal }: Patience): Promise<void> {
    // No write of a trial copy belongs in the archive.
    if (this.#options.ledger.archiveAt(this.settings.url)?.copyOf === 'trial') return;
    const { clock, timers } = this.#runtime;
    const progress = this.#progress;
    const beganMs = clock.monotonicMs();
    using deadline = new Deadline(this.#runtime, { signal, others: [this.#closing.signal] });
    const look = timers.every(100, () => {
      const isStuck =
        clock.monotonicMs() - Math.max(beganMs, progress.advancedMs) >= patienceMs && progress.failedMs >= beganMs;
      if (this.#isHalted || isStuck) deadline.end(this.shortfall());
    });
    try {
      await poll(this.#runtime, { policy: retryPolicies.change, signal: deadline.signal }, async () => {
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
        return untilAborted(isDone, deadline.signal);
      });
    } finally {
      look.cancel();
    }
  }

  /** Tells since when the archive lacks writes, and why. */
  shortfall(): BackupError {
    const cause = this.#progress.failure?.error;
    const lacking = `the archive ${this.settings.url} lacks the writes since ${formatTime(this.#safeMs)}`;
    const text = isDeposed(cause) ? cause.message : `${lacking}: ${cause?.message ?? 'it has fallen behind'}`;
    return new BackupError(cause instanceof BackupError ? cause.code : 'archiveUnavailable', text, { cause });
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
    for (let failures = 0; !signal.aborted;) {
      try {
        await this.#runSession();
      } catch (error) {
        if (signal.aborted) return;
        if (error instanceof OvertakenError) continue;
        this.#isHalted = true;
        this.#progress.fail('upload', error);
        failures += 1;
        await pauseAfter(this.#runtime, sessionPauses, failures, signal).catch(() => {});
      }
    }
  }

  async #runSession(): Promise<void> {
    const { beginsAnew, acquiring, environment, ledger, limits, warn } = this.#options;
    const { answersKnocks = false, intervalMs = defaultIntervalMs, keepMs } = this.settings;
    const access = this.#options.access ?? (await accessArchive(this.settings, environment, this.#runtime));
    const whileBusy = intervalMs > defaultIntervalMs ? 'whileBusy' : undefined;
    const session = new ArchiveSession({
      access,
      database: this.#database,
      ledger,
      givenKeepMs: keepMs,
      intervalMs,
      answersKnocks: answersKnocks ? 'always' : access.target.isFreeOfCharge === true ? 'whileRunning' : whileBusy,
      isStarting: () => this.#isStarting,
      isUnused: () => acquiring?.isUnused === true && this.#isStarting,
      note: (text) => warn(text, 'note'),
      limits: { ...defaultArchiveLimits, ...limits },
      progress: this.#progress,
      runtime: this.#runtime,
      signal: this.#closing.signal,
      makesPlace: !this.#isSeated,
      acquiring: this.#isSeated
        ? { mayBeginAnew: beginsAnew === 'always' }
        : {
            ...acquiring,
            silentFileId: this.#silentFileId ?? acquiring?.silentFileId,
            mayBeginAnew: beginsAnew !== 'never',
          },
      onSuccession: () => {
        this.#isSucceeding = true;
      },
      onAcquired: ({ known, note, silentFileId }) => {
        this.#acquiredKeepMs = known.keepMs;
        this.#goesOn = known.position !== undefined;
        this.#silentFileId = silentFileId;
        this.#isOwner = true;
        this.#isHalted = false;
        this.#targetFailure = undefined;
        this.#note = note ?? this.#note;
        this.#changed.wake();
      },
      onSeated: () => {
        if (this.#note !== undefined && !this.#isSeated) warn(this.#note, 'note');
        this.#isSeated = true;
        this.#targetFailure = undefined;
        this.#changed.wake();
      },
      onRound: () => {
        this.#hasHadRound = true;
        this.#changed.wake();
      },
      onBackupBegun: () => {
        this.#isRestorable = true;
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

  /** The Unix time up to which a restore is known to bring everything back. */
  get #safeMs(): number {
    const { clock } = this.#runtime;
    return clock.wallMs() - (clock.monotonicMs() - this.#safeAtMs);
  }

  get #refusal(): OwnershipError['refusal'] | undefined {
    return this.#targetFailure instanceof OwnershipError ? this.#targetFailure.refusal : undefined;
  }

  /** Whether the target refuses a file although it has a database's history. It may take the file once old ones have gone. */
  get #mayBeFull(): boolean {
    const hasHistory = this.#options.ledger.record.archives.some(({ sequence }) => sequence > 0);
    return !this.#isHalted && hasHistory && (this.#isOwner || this.#needsSeat);
  }

  /** A database that has written the archive serves whatever has become of the archive, unless the settings have a mistake. */
  #mayServeAfter(failure: Error): boolean {
    const refusal = this.#refusal;
    if (refusal === 'trial' || refusal === 'deposed' || refusal === 'vanished') return true;
    if (refusal !== undefined) return this.#isEstablished;
    // Credentials that have worked may have expired, which must not keep a database from opening.
    const isMistake = this.#isHalted || (isBackupError(failure, 'archiveDenied') && !this.#isEstablished);
    return !isMistake && !this.#needsSeat;
  }

  #review(atOnce: boolean): void {
    // A failure of the start is the caller's to report.
    if (this.#isStarting) return;
    const { fullBackupMs, intervalMs, isBackingUp, lagMs } = this.status();
    const runningMs = this.#runtime.clock.monotonicMs() - this.#startedMs;
    // The first full backup of a large database takes its time.
    const isLagging = Math.min(lagMs, runningMs) >= intervalMs + warnOfLagMs && !(isBackingUp && fullBackupMs === 0);
    const hasCaughtUp = lagMs < intervalMs + caughtUpMs;
    this.#warnings.review({ safeMs: this.#safeMs, isLagging, hasCaughtUp, hasFullBackup: fullBackupMs > 0 }, atOnce);
  }
}
