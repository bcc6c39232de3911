import { flotillapb } from '@flotilla/protocol';
import { formatTime, type Runtime } from '@flotilla/runtime';
import { isBackupError } from '../backup-error.ts';
import { isDeposed, OwnershipError } from '../ownership/ownership-state.ts';
import type { Failure, Progress } from './progress.ts';

/** `behind` means that writes do not reach the archive. A `note` tells anything else that the operator has to know. */
type WarningKind = 'behind' | 'note';

/** Hears what the operator of an archive has to know. The kind is `behind` unless given. */
export type Warn = (text: string, kind?: WarningKind) => void;

/** How the archive is doing, beside the failures of its tasks. */
export interface Condition {
  /** The Unix time up to which a restore is known to bring everything back. */
  readonly safeMs: number;
  readonly isLagging: boolean;
  readonly hasCaughtUp: boolean;
  readonly hasFullBackup: boolean;
}

const { DatabaseFails, NoTrouble, NotTheWriter, RetentionFails, TargetFails } = flotillapb.ArchiveTrouble;
/** A task that fails for a shorter time is not worth a warning. */
const warnOfFailureMs = 3_000;

/** What a failure means for the archive. */
export function troubleOf(failure: Failure | undefined): flotillapb.ArchiveTrouble {
  if (failure === undefined) return NoTrouble;
  const { error, task } = failure;
  if (error instanceof OwnershipError && error.refusal !== 'vanished') return NotTheWriter;
  if (task === 'retention') return RetentionFails;
  return error.name === 'BackupError' ? TargetFails : DatabaseFails;
}

/** Tells each cause of trouble once, and again only after its task has been well. So no warning hides another. */
export class ArchiveWarnings {
  readonly #url: string;
  readonly #warn: Warn;
  readonly #progress: Progress;
  readonly #runtime: Runtime;
  /** By task, the causes that were told. */
  readonly #told = new Map<Failure['task'] | 'lag', Set<string>>();
  #isBehind = false;

  constructor(url: string, warn: Warn, progress: Progress, runtime: Runtime) {
    this.#url = url;
    this.#warn = warn;
    this.#progress = progress;
    this.#runtime = runtime;
  }

  /** With `atOnce`, a failure is told however short it has been. */
  review(condition: Condition, atOnce = false): void {
    const { failures } = this.#progress;
    const nowMs = this.#runtime.clock.monotonicMs();
    for (const task of this.#told.keys()) {
      const isWell = task === 'lag' ? condition.hasCaughtUp : failures.every((failure) => failure.task !== task);
      if (isWell) this.#told.delete(task);
    }
    for (const failure of failures) {
      // An outage of the target fails every task, and is one cause.
      const isEcho = failure !== failures[0] && isBackupError(failure.error, 'archiveUnavailable');
      if (!isEcho && (atOnce || nowMs - failure.sinceMs >= warnOfFailureMs)) this.#tell(failure, condition);
    }
    if (condition.isLagging && !this.#isBehind && this.#isNews('lag', ''))
      this.#warnBehind('its target is slower than the writes', condition);
    if (!this.#isBehind || !condition.hasCaughtUp || this.#told.has('upload') || this.#told.has('round')) return;
    this.#isBehind = false;
    this.#runtime.logger.info('the archive has caught up', { url: this.#url });
  }

  #tell({ error, task }: Failure, condition: Condition): void {
    const { message } = error;
    // Names of files, ports and times do not make another cause.
    if (!this.#isNews(task, isDeposed(error) ? 'deposed' : message.replace(/[\da-f]{6,}|\d{4,}/g, ''))) return;
    if (isDeposed(error)) {
      this.#isBehind = true;
      this.#warn(`This database serves without an archive: ${message}`, 'behind');
    } else if (task === 'retention') this.#warn(`The old files of the archive ${this.#url} stay: ${message}`, 'note');
    else if (task === 'backup' && condition.hasFullBackup)
      this.#warn(`The archive ${this.#url} gets no new full backup: ${message}`, 'note');
    else this.#warnBehind(message, condition);
  }

  #warnBehind(reason: string, { safeMs }: Condition): void {
    this.#isBehind = true;
    const since = formatTime(safeMs);
    this.#warn(`The archive ${this.#url} is behind, and may lack the writes since ${since}: ${reason}`, 'behind');
  }

  #isNews(task: Failure['task'] | 'lag', cause: string): boolean {
    const causes = this.#told.getOrInsertComputed(task, () => new Set());
    return causes.size < causes.add(cause).size;
  }
}
