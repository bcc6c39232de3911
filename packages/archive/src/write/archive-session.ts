import { whenAborted } from '@flotilla/runtime';
import { type ArchiveAccess, ArchiveFiles } from '../archive-files.ts';
import { isBackupError } from '../backup-error.ts';
import { type Claim, claimArchive } from './archive-claim.ts';
import type { ArchivedDatabase } from './archived-database.ts';
import { BackupSchedule } from './backup-schedule.ts';
import { ChangeLog } from './change-log.ts';
import { ChangeRounds } from './change-rounds.ts';
import { persist } from './persist.ts';
import type { SessionParts } from './session-parts.ts';

/** The dependencies of a session, and who hears of its steps. */
export interface SessionOptions extends Omit<SessionParts, 'files' | 'patientFiles'> {
  readonly access: ArchiveAccess;
  readonly database: ArchivedDatabase;
  /** Whether the target's place is made if it is missing, and whether an empty one gets a new archive although there was one. */
  readonly makesPlace: boolean;
  readonly mayBeginAnew: boolean;
  readonly onClaimed: () => void;
  readonly onRound: () => void;
  readonly onBackupBegun: () => void;
}

/** The work of a writer from one claim of the archive on: rounds of changes, their upload, full backups and the removal of old files. */
export class ArchiveSession {
  readonly log: ChangeLog;
  readonly schedule: BackupSchedule;
  readonly #options: SessionOptions;
  readonly #parts: SessionParts;
  readonly #rounds: ChangeRounds;
  readonly #ending = new AbortController();

  constructor(options: SessionOptions) {
    const { access, database, ledger, onBackupBegun, runtime } = options;
    const { signal } = this.#ending;
    const files = new ArchiveFiles(access, runtime, signal, 1);
    this.#options = options;
    this.#parts = { ...options, signal, files, patientFiles: new ArchiveFiles(access, runtime, signal) };
    this.log = new ChangeLog(this.#parts, ledger.archiveAt(files.url));
    this.#rounds = new ChangeRounds(this.#parts, database, this.log);
    this.schedule = new BackupSchedule({
      ...this.#parts,
      database,
      log: this.log,
      rounds: this.#rounds,
      onBackupBegun,
    });
  }

  /** Resolves if the archive is not where the ledger had it, so that another session has to begin. Otherwise it rejects with what has ended the session. */
  async run(): Promise<void> {
    const { onClaimed, onRound, signal } = this.#options;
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
      const claim = await this.#claim();
      const { archiveId, position } = claim.known;
      if (assumed?.position === undefined) start(this.#rounds.run(position, onRound));
      else if (archiveId !== assumed.archiveId || position === undefined) return;
      onClaimed();
      start(this.log.run(claim));
      start(this.schedule.runBackups());
      start(this.schedule.runRetention());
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
  }

  /** As `completeChanges`, with the full backup that a restore of them needs. `isFinal` tells the archive that its writer stops. */
  async complete(isFinal: boolean): Promise<void> {
    await this.#rounds.complete();
    await this.schedule.finish();
    if (isFinal && this.log.head?.isClosed === false) await this.#rounds.complete('closing');
    await this.log.savePosition();
  }

  /** Waits for a target that is down. */
  #claim(): Promise<Claim> {
    const { makesPlace, mayBeginAnew } = this.#options;
    const { files, ledger, runtime } = this.#parts;
    const claim = async (): Promise<Claim> => {
      if (makesPlace) await files.prepare();
      return claimArchive(files, ledger, { mayBeginAnew, random: runtime.random });
    };
    return persist(this.#parts, 'upload', claim, {
      isFatal: (error) => isBackupError(error, 'archiveInUse', 'wrongKey', 'invalidSetting', 'backupDamaged'),
    });
  }
}
