import { repeat, Semaphore } from '@flotilla/runtime';
import type { ChangeFileHeader, Manifest } from '../format/file-content.ts';
import { baseSequenceOf, changeFileOf, fullBackupName, manifestFileOf } from '../format/file-names.ts';
import { unlessDamaged } from '../read/last-file.ts';
import { drawId, type Ownership } from './archive-ownership.ts';
import type { BackupShelf } from './backup-shelf.ts';
import { isOvertaken } from './change-log.ts';
import { type BackupParts, writeFullBackup } from './full-backup.ts';
import { persist } from './persist.ts';
import { removeLeftovers, removeOldFiles, removeParts } from './retention.ts';
import { Wakeup } from './wakeup.ts';

/** `overdue` holds a closing database up, since one that is never open for long would otherwise never get a full backup. */
type Need = 'none' | 'due' | 'overdue';

/** Each attempt holds the database's writes for a moment, and may have read much before it fails. */
const firstPauseMs = 500;
const longestPauseMs = 300_000;
/** Full backups that are due by size take a twentieth of the time at most. */
const pausePerDuration = 20;

/** Decides when a session makes a full backup, and when it removes old files. */
export class BackupSchedule {
  /** Whether this session has been through the removal of old files once. */
  hasRemovedOldFiles = false;
  readonly #parts: BackupParts;
  readonly #backups = new Semaphore(1);
  readonly #changed: Wakeup;
  readonly #shelf: BackupShelf;
  /** The latest full backup that is whole; `unknown` until the archive was looked at. */
  #latest: Manifest | undefined | 'unknown' = 'unknown';
  /** The name of a backup that does not lead to the present, because a file of changes after it has gone. */
  #cutOff: string | undefined;
  /** A monotonic time. */
  #restUntilMs = Number.NEGATIVE_INFINITY;

  constructor(parts: BackupParts, shelf: BackupShelf) {
    this.#parts = parts;
    this.#shelf = shelf;
    this.#changed = new Wakeup(parts.runtime.timers);
  }

  /** The latest full backup that the present changes follow. */
  get current(): Manifest | undefined | 'unknown' {
    const latest = this.#latest;
    if (typeof latest !== 'object') return latest;
    return latest.chain === this.#parts.log.tip?.chain && latest.name !== this.#cutOff ? latest : undefined;
  }

  get isBackingUp(): boolean {
    return this.#parts.log.isBackingUp;
  }

  /** Makes full backups until the session ends. @throws {OvertakenError} */
  async runBackups(): Promise<never> {
    const { limits, runtime, signal } = this.#parts;
    await repeat(runtime, { pauseMs: limits.roundMs, signal }, () =>
      this.#persist('backup', longestPauseMs, () => this.#backUpIfNeeded(false)),
    );
    throw signal.reason;
  }

  /**
   * Removes old files until the session ends, and notices if a file has gone that the present needs. It waits for no upload, since a full
   * target takes none before old files have gone.
   *
   * @throws {OvertakenError}
   */
  async runRetention({ known }: Ownership): Promise<never> {
    const { files, limits, log, runtime, signal } = this.#parts;
    const everyMs = Math.min(limits.retentionEveryMs, known.keepMs / 4);
    await repeat(runtime, { pauseMs: everyMs, signal }, () =>
      this.#persist('retention', everyMs, async () => {
        await log.confirm();
        const { tip } = log;
        if (tip !== undefined) {
          await this.#look();
          await this.#checkChanges();
        }
        await removeOldFiles(this.#parts, this.#shelf, { known, steadyMs: log.steadyMs ?? 0 });
        await this.#shelf.findChainEnds(tip?.chain ?? known.sequence + 1);
        if (tip !== undefined) await removeLeftovers(files, this.#shelf, tip.sequence, () => log.confirm());
        this.hasRemovedOldFiles = true;
      }),
    );
    throw signal.reason;
  }

  /** Makes the full backup that a database needs before it closes, if it needs one. Resolves when the archive can be restored to now. */
  async finish(): Promise<void> {
    const { log, signal } = this.#parts;
    await this.#changed.until(signal, () => this.#latest !== 'unknown');
    await log.drained();
    if (!this.#isSmall() && this.#need() !== 'overdue') return;
    await this.#persist('backup', firstPauseMs, () => this.#backUpIfNeeded(true));
  }

  #persist(task: 'backup' | 'retention', maxPauseMs: number, work: () => Promise<void>): Promise<void> {
    const pauses = { backoffInitialMs: firstPauseMs, backoffMaxMs: Math.min(maxPauseMs, longestPauseMs) };
    return persist(this.#parts, task, work, { pauses, isFatal: isOvertaken });
  }

  #backUpIfNeeded(isClosing: boolean): Promise<void> {
    return this.#backups.run(undefined, async () => {
      await this.#parts.log.whenOnChain();
      if (this.#latest === 'unknown') await this.#look();
      if (this.current !== undefined) this.#parts.onBackupBegun();
      if (this.#need() === 'none' && !(isClosing && this.#lacksRawChanges)) return;
      // A target that does not take the changes would only make the stores keep their snapshots.
      await this.#parts.log.drained();
      await this.#backUp();
    });
  }

  async #backUp(): Promise<void> {
    const { files, limits, log, rounds, runtime } = this.#parts;
    // The chain has lost files, and its last one may be among them. A new mark gives the backup a base that is there.
    if (this.current === undefined && log.tip?.fullBackup !== undefined) await rounds.complete('wanted');
    const base = log.tip as ChangeFileHeader;
    const name = fullBackupName(base.markSequence, drawId(runtime.random));
    const beganMs = runtime.clock.monotonicMs();
    this.#shelf.own.add(name);
    log.isBackingUp = true;
    try {
      this.#latest = await writeFullBackup(this.#parts, name, base);
      this.#shelf.add(this.#latest);
    } catch (error) {
      // The manifest may be there although its upload seemed to fail. Otherwise the parts go now, or with the next old files.
      this.#shelf.own.delete(name);
      await removeParts(files, name).catch(() => {});
      throw error;
    } finally {
      log.isBackingUp = false;
    }
    const nowMs = runtime.clock.monotonicMs();
    this.#restUntilMs = nowMs + Math.max(limits.leastPauseMs, pausePerDuration * (nowMs - beganMs));
    // A file names the backup, so that readers can tell if its manifest goes missing.
    log.noteFullBackup(name, base.chain);
    await rounds.complete('wanted');
  }

  #need(): Need {
    const { limits, log, runtime } = this.#parts;
    const { current } = this;
    if (current === undefined || current === 'unknown') return 'overdue';
    const changeBytes = this.#changeBytes(current);
    // Each opening and each close adds a file, also without a change.
    const fileCount = (log.tip as ChangeFileHeader).sequence - current.fromSequence;
    const weight = changeBytes + limits.bytesPerFile * fileCount;
    const bySize =
      runtime.clock.monotonicMs() < this.#restUntilMs ? 0 : weight / Math.max(current.bytes, limits.leastChangeBytes);
    const byAge = changeBytes === 0 && !this.#lacksRawChanges ? 0 : this.#periodsSince(current);
    if (Math.max(bySize, byAge) < 1) return 'none';
    return bySize >= 4 || byAge >= 2 ? 'overdue' : 'due';
  }

  /** Whether the archive has raw keys only in full backups, as in a chain that release 0.6 or earlier has written. */
  get #lacksRawChanges(): boolean {
    const { tip } = this.#parts.log;
    return tip?.hasRawKeys === true && tip.mark.coversRawKeys !== true;
  }

  #isSmall(): boolean {
    const { current } = this;
    return (
      typeof current === 'object' && current.bytes + this.#changeBytes(current) <= this.#parts.limits.smallBackupBytes
    );
  }

  #changeBytes({ base }: Manifest): number {
    return (this.#parts.log.tip as ChangeFileHeader).changeBytes - base.changeBytes;
  }

  get #periodMs(): number {
    return Math.min(this.#parts.limits.fullBackupEveryMs, this.#parts.log.keepMs);
  }

  /** A clock that is wrong in either direction brings a backup forward, and never puts one off. */
  #periodsSince({ from, steadyMs }: Manifest): number {
    const { log, runtime } = this.#parts;
    const runningMs = steadyMs === undefined ? 0 : (log.steadyMs ?? 0) - steadyMs;
    return Math.max(runningMs, Math.abs(runtime.clock.wallMs() - from.timeMs)) / this.#periodMs;
  }

  /** Finds the latest full backup that is whole. */
  async #look(): Promise<void> {
    const { log } = this.#parts;
    const before = this.#latest;
    const names = await this.#shelf.names();
    let latest: Manifest | undefined;
    for (const name of names.toReversed()) {
      const manifest = await this.#shelf.manifestOf(name);
      if (manifest !== undefined && manifest.chain !== log.tip?.chain) break;
      latest = await this.#shelf.whole(name);
      if (latest !== undefined) break;
    }
    // A backup that was completed meanwhile is later than all that were listed.
    if (this.#latest === before) {
      if (typeof before === 'object' && before.chain === log.tip?.chain && latest === undefined)
        this.#noteLoss(manifestFileOf(before.name));
      this.#latest = latest;
    }
    this.#changed.wake();
  }

  /** Looks for the files of changes between the current backup and the present. Without one of them, no later write could be restored. */
  async #checkChanges(): Promise<void> {
    const { files, log } = this.#parts;
    const { current } = this;
    if (typeof current !== 'object') return;
    const last = (log.tip as ChangeFileHeader).sequence;
    let expected = baseSequenceOf(current.name);
    for (const sequence of await files.sequences(expected)) if (sequence === expected) expected += 1;
    // Some servers list a new file late.
    if (expected > last || (await unlessDamaged(files.readChanges(expected))) !== undefined) return;
    this.#noteLoss(changeFileOf(expected));
    this.#cutOff = current.name;
  }

  #noteLoss(name: string): void {
    const { files, note } = this.#parts;
    note(`The archive ${files.url} has lost files, such as ${name}, so a new full backup begins`);
  }
}
