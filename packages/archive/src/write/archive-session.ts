import { repeat, whenAborted } from '@flotilla/runtime';
import { type ArchiveAccess, ArchiveFiles } from '../archive-files.ts';
import { isBackupError } from '../backup-error.ts';
import { knockFileOf } from '../format/file-names.ts';
import { knockLookMs } from '../ownership/former-writer.ts';
import { type AcquireOptions, acquireArchive, type Ownership, steadyMsOf } from './archive-ownership.ts';
import type { ArchivedDatabase } from './archived-database.ts';
import { BackupSchedule } from './backup-schedule.ts';
import { BackupShelf } from './backup-shelf.ts';
import { ChangeLog } from './change-log.ts';
import { ChangeRounds } from './change-rounds.ts';
import { persist } from './persist.ts';
import { removeOldFiles } from './retention.ts';
import type { SessionParts } from './session-parts.ts';

/** The dependencies of a session, and who hears of its steps. */
export interface SessionOptions extends Omit<SessionParts, 'files' | 'patientFiles'> {
  readonly access: ArchiveAccess;
  readonly database: ArchivedDatabase;
  /** Whether the target's place is made if it is missing. */
  readonly makesPlace: boolean;
  readonly acquiring: AcquireOptions;
  /** Hears that the session waits for a former writer's silence. */
  readonly onSuccession: () => void;
  readonly onAcquired: (ownership: Ownership) => void;
  /** Hears that the archive's last file is this database's, so that no other database goes on from an earlier one. */
  readonly onSeated: () => void;
  readonly onRound: () => void;
  readonly onBackupBegun: () => void;
}

/** A full backup is costly to begin again, but holds old values in the stores while it waits. */
const backupPatienceMs = 300_000;

/** The work of a writer from one acquisition of the archive on: rounds of changes, their upload, full backups and the removal of old files. */
export class ArchiveSession {
  readonly log: ChangeLog;
  readonly schedule: BackupSchedule;
  readonly shelf: BackupShelf;
  readonly #options: SessionOptions;
  readonly #parts: SessionParts;
  readonly #rounds: ChangeRounds;
  readonly #ending = new AbortController();

  constructor(options: SessionOptions) {
    const { access, database, ledger, onBackupBegun, progress, runtime } = options;
    const { signal } = this.#ending;
    const files = new ArchiveFiles(access, runtime, signal, { forMs: 0 });
    const patience = { forMs: backupPatienceMs, onFailure: (error: Error) => progress.fail('backup', error) };
    this.#options = options;
    this.#parts = { ...options, signal, files, patientFiles: new ArchiveFiles(access, runtime, signal, patience) };
    this.shelf = new BackupShelf(files);
    this.log = new ChangeLog(this.#parts, ledger.archiveAt(files.url));
    this.#rounds = new ChangeRounds(this.#parts, database, this.log);
    this.schedule = new BackupSchedule(
      {
        ...this.#parts,
        database,
        log: this.log,
        rounds: this.#rounds,
        onBackupBegun,
      },
      this.shelf,
    );
  }

  /** Resolves if the archive is not where the ledger had it, so that another session has to begin. Otherwise it rejects with what has ended the session. */
  async run(): Promise<void> {
    const { onAcquired, onRound, signal } = this.#options;
    const { files, ledger } = this.#parts;
    const stopListening = whenAborted(signal, () => this.#ending.abort(signal.reason));
    const tasks: Promise<never>[] = [];
    const start = (task: Promise<never>): void => {
      task.catch((error: unknown) => this.#ending.abort(error));
      tasks.push(task);
    };
    try {
      const assumed = ledger.archiveAt(files.url);
      // The database may collect its old versions while the target is down, so the changes are read without waiting for it.
      if (assumed?.position !== undefined) start(this.#rounds.run(assumed.position, onRound));
      const ownership = await this.#acquire();
      const { archiveId, position } = ownership.known;
      onAcquired(ownership);
      if (assumed?.position === undefined) start(this.#rounds.run(position, onRound));
      else if (archiveId !== assumed.archiveId || position === undefined) return;
      start(this.log.run(ownership));
      start(this.schedule.runBackups());
      start(this.schedule.runRetention(ownership));
      start(this.#showPresence(ownership));
      await Promise.race(tasks);
    } finally {
      this.#ending.abort(new Error('the session of the archive has ended'));
      stopListening();
      await Promise.allSettled(tasks);
    }
  }

  /** Resolves once the archive has all changes that were acknowledged before the call. Rejects at the end of the session. */
  async completeChanges(): Promise<void> {
    await this.#rounds.complete();
    await this.log.savePosition();
  }

  /** As `completeChanges`, with the full backup that a restore of them needs. `isFinal` tells the archive that its writer stops. */
  async complete(isFinal: boolean): Promise<void> {
    await this.#rounds.complete();
    await this.schedule.finish();
    if (isFinal && this.log.tip?.isClosed === false) await this.#rounds.complete('closing');
    await this.log.savePosition();
  }

  /** Waits for a target that is down. */
  #acquire(): Promise<Ownership> {
    const { acquiring, makesPlace, onSuccession: onWait } = this.#options;
    const { files, runtime } = this.#parts;
    const beganMs = runtime.clock.monotonicMs();
    const makeRoom = (ownership: Ownership): Promise<void> => {
      const steadyMs = steadyMsOf(ownership) + runtime.clock.monotonicMs() - beganMs;
      return removeOldFiles(this.#parts, this.shelf, { known: ownership.known, steadyMs }).catch(() => {});
    };
    const acquire = async (): Promise<Ownership> => {
      const acquired = await acquireArchive(this.#parts, acquiring, { makeRoom, onWait });
      if (makesPlace) await files.prepare();
      return acquired;
    };
    return persist(this.#parts, 'upload', acquire, {
      isFatal: (error) => isBackupError(error, 'archiveInUse', 'wrongKey', 'invalidSetting', 'backupDamaged'),
    });
  }

  /** Shows a database that wants to succeed this one that this one is still there. */
  async #showPresence(ownership: Ownership): Promise<never> {
    const { answersKnocks, files, runtime, signal } = this.#parts;
    // A copy of the directory knows the former writer's last file too, and a successor would not wait behind a file that tells of a close.
    if ((await this.log.whenOnChain()).id === ownership.tip?.id) await this.#rounds.complete('wanted');
    this.#options.onSeated();
    await repeat(runtime, { firstPauseMs: knockLookMs, pauseMs: knockLookMs, signal }, async () => {
      const { hasChanges, tip } = this.log;
      const isListening = answersKnocks === 'whileBusy' ? hasChanges : answersKnocks !== undefined;
      if (tip === undefined || tip.isClosed || !isListening) return;
      if (await files.has(knockFileOf(tip.sequence)).catch(() => false)) await this.#rounds.complete('wanted');
    });
    throw signal.reason;
  }
}
