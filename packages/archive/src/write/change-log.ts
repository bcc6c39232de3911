// The changes of a database are one stream of blocks and marks, which this file cuts into files and uploads, one after the other.
//
// Invariants:
// - Everything that was committed up to a mark stands before the mark, within the mark's chain or in a full backup of that chain.
// - The timestamps of a chain's marks rise. Their times are what the clock showed, and never fall within an era: where the clock has made a
//   step, a new file begins, and with it a new era.
// - The ledger's position is never ahead of what the archive has. A new writer may repeat changes, and readers expect that.
import { assert } from '@flotilla/runtime';
import { hasWritten, type KnownArchive, type Position } from '../archive-record.ts';
import { BackupError, isBackupError } from '../backup-error.ts';
import {
  type Block,
  type ChangeFileHeader,
  encodeChangeFile,
  formatOf,
  type Mark,
  sizeOf,
} from '../format/file-content.ts';
import { changeFileOf } from '../format/file-names.ts';
import { drawId, type Ownership, steadyMsOf } from './archive-ownership.ts';
import { persist } from './persist.ts';
import type { SessionParts } from './session-parts.ts';
import { Wakeup } from './wakeup.ts';

/** Why a mark is written although nothing has changed. */
export type MarkReason = 'chainStart' | 'wanted' | 'closing';

/** A mark in the archive, and the file that has it. */
export interface StoredMark {
  readonly mark: Mark;
  readonly header: ChangeFileHeader;
}

interface MarkItem {
  readonly position: Position;
  /** An `idle` mark tells until when nothing had changed, and is not worth a file by itself. */
  readonly reason: MarkReason | 'changes' | 'idle';
  /** The monotonic time of the mark, and whether the wall clock has made a step since the mark before. */
  readonly takenMs: number;
  followsStep?: boolean;
  isAwaited?: boolean;
  stored?: StoredMark;
}

type Item = MarkItem | { readonly block: Block; readonly bytes: number };

/** Another writer has a file where this one's next belongs. The session ends, and the next one finds out whose file that is. */
export class OvertakenError extends Error {}

/** Whether a failure is an `OvertakenError`. */
export function isOvertaken(error: unknown): boolean {
  return error instanceof OvertakenError;
}

/** A writer that has not heard of the archive for this long looks for later files first: its next number may have been used and removed. */
const trustMs = 60_000;
/** Writers that were deposed or killed may each have one file on its way. */
const maxNextIds = 8;
const markBytes = 512;
/** The wall clock has made a step if it differs from the monotonic clock by more than this, and this share of the time that has passed. */
const stepMs = 200;
const driftShare = 0.001;

/** The stream of one session. */
export class ChangeLog {
  /** The `keep` that is in force. Until the archive is acquired it is not known, and no time counts as too old. */
  keepMs: number = Number.POSITIVE_INFINITY;
  /** Whether a full backup is being read, which may have raw keys that no file tells of yet. */
  isBackingUp = false;
  readonly #parts: SessionParts;
  readonly #changed: Wakeup;
  /** The items stay here until their file is stored. */
  readonly #queue: Item[] = [];
  #queuedBytes = 0;
  #hasUnmarkedBlocks = false;
  /** The latest position, if nothing has changed between the last mark and it. */
  #idle: MarkItem | undefined;
  #lastMark: MarkItem | undefined;
  #known: KnownArchive | undefined;
  #tip: ChangeFileHeader | undefined;
  #isOnChain = false;
  #hasRawKeys = false;
  #fullBackup: { readonly name: string; readonly chain: number } | undefined;
  #intendedSequence = 0;
  #contactMs = Number.NEGATIVE_INFINITY;
  /** The monotonic time up to which the archive is known to have all changes. */
  #coveredAtMs: number | undefined;
  /** The archive's `steadyMs` less the monotonic time. */
  #steadyOffsetMs: number | undefined;
  /** The monotonic time until which changes wait for further ones, unless somebody waits for them. */
  #holdUntilMs = Number.NEGATIVE_INFINITY;

  /** `assumed` is what the ledger says of the archive. Changes can gather before `run` has the ownership that confirms it. */
  constructor(parts: SessionParts, assumed: KnownArchive | undefined) {
    this.#parts = parts;
    this.#changed = new Wakeup(parts.runtime.timers);
    this.#known = assumed;
  }

  /** The last file, once the changes of this session follow it. */
  get tip(): ChangeFileHeader | undefined {
    return this.#isOnChain ? this.#tip : undefined;
  }

  /** The monotonic time up to which the archive is known to have all changes; `undefined` until a round has shown that. */
  get coveredAtMs(): number | undefined {
    return this.#coveredAtMs;
  }

  /** For how long the archive's writers have been running in all. */
  get steadyMs(): number | undefined {
    const offsetMs = this.#steadyOffsetMs;
    return offsetMs === undefined ? undefined : Math.floor(offsetMs + this.#parts.runtime.clock.monotonicMs());
  }

  /** Whether changes are waiting for their upload. */
  get hasChanges(): boolean {
    return this.#queue.length > 0;
  }

  /** Whether blocks were added that no round has ended with a mark yet. */
  get hasUnmarkedBlocks(): boolean {
    return this.#hasUnmarkedBlocks;
  }

  /** Resolves once there is a `tip`. */
  async whenOnChain(): Promise<ChangeFileHeader> {
    await this.#changed.until(this.#parts.signal, () => this.tip !== undefined);
    return this.tip as ChangeFileHeader;
  }

  /** Resolves when there is room for more. */
  async add(block: Block): Promise<void> {
    const { limits, signal } = this.#parts;
    this.#enqueue({ block, bytes: sizeOf(block) });
    this.#hasUnmarkedBlocks = true;
    if (block.type === 'raw') this.#hasRawKeys ||= block.raw.changes.some(({ isDeleted }) => !isDeleted);
    await this.#changed.until(signal, () => this.#queuedBytes < Math.max(limits.queueBytes, limits.fileBytes));
  }

  /**
   * Ends a round, whose mark was taken at a monotonic time. The returned function waits until the archive has the round, and tells where its
   * mark is if it has one.
   */
  endRound(position: Position, takenMs: number, reason?: MarkReason): () => Promise<StoredMark | undefined> {
    if (reason === undefined && !this.#hasUnmarkedBlocks) {
      this.#idle = { position, takenMs, reason: 'idle' };
      this.noteQuiet(takenMs);
      return () => this.drained().then(() => undefined);
    }
    const item: MarkItem = { position, takenMs, reason: reason ?? 'changes' };
    this.#enqueue(item);
    this.#hasUnmarkedBlocks = false;
    return () => this.#whenStored(item).then(() => item.stored);
  }

  /** Notes that nothing has changed since the last round, up to a monotonic time. */
  noteQuiet(atMs: number): void {
    if (this.#queue.length === 0) this.#coveredAtMs = atMs;
  }

  /** The next file tells that the database has raw keys. */
  noteRawKeys(): void {
    this.#hasRawKeys = true;
  }

  /** The next file of the backup's chain names the backup. */
  noteFullBackup(name: string, chain: number): void {
    this.#fullBackup = { name, chain };
  }

  /** Resolves once the rounds that have ended are in the archive, and there is a `tip`. */
  async drained(): Promise<void> {
    const last = this.#queue.findLast(endsFile);
    if (last !== undefined) await this.#whenStored(last);
    await this.whenOnChain();
  }

  /** Notes in the ledger how far the archive is complete, so that the next writer needs no history from before. */
  async savePosition(): Promise<void> {
    if (this.#known === undefined) return;
    const position = (this.#queue.length === 0 && this.#idle?.position) || this.#known.position;
    this.#known = { ...this.#known, position, steadyMs: this.steadyMs ?? this.#known.steadyMs };
    await this.#parts.ledger.saveArchive(this.#known);
  }

  /** Makes sure that this is still the archive's writer. @throws {OvertakenError}, or what the target or the ledger fails with. */
  async confirm(): Promise<void> {
    await this.#checkNoLaterFile();
    await this.#parts.ledger.save();
  }

  /** Uploads until the session ends. @throws {OvertakenError}; {BackupError} `invalidSetting` for a target that cannot keep a second writer out. */
  async run({ tip, known }: Ownership): Promise<never> {
    const { runtime, signal } = this.#parts;
    this.#known = known;
    this.keepMs = known.keepMs;
    this.#tip = tip;
    this.#isOnChain = known.position !== undefined && tip !== undefined;
    this.#intendedSequence = known.sequence;
    this.#contactMs = runtime.clock.monotonicMs();
    this.#steadyOffsetMs = steadyMsOf({ tip, known }) - this.#contactMs;
    this.#changed.wake();
    while (true) {
      await this.#changed.until(signal, () => this.#nextFile().count > 0);
      const { count, isDue } = this.#nextFile();
      const holdMs = isDue ? 0 : this.#holdUntilMs - runtime.clock.monotonicMs();
      if (holdMs > 0) await this.#changed.wait(signal, holdMs);
      else await this.#store(this.#queue.slice(0, count));
    }
  }

  #whenStored(item: MarkItem): Promise<void> {
    item.isAwaited = true;
    this.#changed.wake();
    return this.#changed.until(this.#parts.signal, () => item.stored !== undefined);
  }

  #enqueue(item: Item): void {
    const idle = this.#idle;
    this.#idle = undefined;
    if (idle !== undefined) this.#enqueue(idle);
    if ('reason' in item) {
      item.followsStep = this.#lastMark !== undefined && isStepBetween(this.#lastMark, item);
      this.#lastMark = item;
    }
    this.#queue.push(item);
    this.#queuedBytes += bytesOf(item);
    this.#changed.wake();
  }

  /** A file ends with a round, unless it is full, or a new chain or era follows. It is due if it need not wait for the interval. */
  #nextFile(): { readonly count: number; readonly isDue: boolean } {
    let count = 0;
    let marked = 0;
    let bytes = 0;
    let isDue = false;
    for (const [at, item] of this.#queue.entries()) {
      if (at > 0 && startsChain(item)) return { count: at, isDue: true };
      if (marked > 0 && followsStep(item)) return { count: marked, isDue: true };
      bytes += bytesOf(item);
      if (bytes >= this.#parts.limits.fileBytes) return { count: at + 1, isDue: true };
      if ('reason' in item) marked = at + 1;
      if (!endsFile(item)) continue;
      count = at + 1;
      isDue ||= item.isAwaited === true || item.reason !== 'changes';
    }
    return { count, isDue };
  }

  async #store(items: readonly Item[]): Promise<void> {
    const { files, intervalMs, ledger, limits, progress, runtime } = this.#parts;
    // Rounds come no more often than their own pause allows.
    if (intervalMs > limits.roundMs) this.#holdUntilMs = runtime.clock.monotonicMs() + intervalMs;
    const { blocks, header, marks } = this.#compose(items);
    const name = changeFileOf(header.sequence);
    const sealed = await files.seal(name, encodeChangeFile({ header, blocks }), formatOf(blocks));
    const before = this.#known as KnownArchive;
    this.#known = { ...before, nextIds: [...before.nextIds, header.id].slice(-maxNextIds) };
    await this.#persist(() => ledger.saveArchive(this.#known as KnownArchive));
    this.#intendedSequence = header.sequence;
    await this.#persist(async () => {
      if (!this.#isTrusting) await this.#checkNoLaterFile();
      if (!(await files.create(name, sealed))) throw new OvertakenError();
    });
    if (header.chain === header.sequence && (await this.#persist(() => files.overwrites(name, sealed)))) {
      const text = `the server of ${files.url} ignores conditional writes (If-None-Match), so it cannot keep a second database out`;
      throw new BackupError('invalidSetting', text);
    }
    this.#contactMs = runtime.clock.monotonicMs();
    progress.advance();
    this.#known = this.#knownAfter(header, marks);
    // From here on a new or restored database counts as the archive's writer, also after a crash.
    if (!hasWritten(before)) await this.#persist(() => ledger.saveArchive(this.#known as KnownArchive));
    this.#noteStored(items, header, marks);
  }

  #knownAfter({ id, sequence, steadyMs }: ChangeFileHeader, marks: ReadonlyMap<MarkItem, Mark>): KnownArchive {
    const { archiveId, position: earlier, takenWithKeepMs, url } = this.#known as KnownArchive;
    const position = [...marks.keys()].at(-1)?.position ?? earlier;
    const isSameKeep = takenWithKeepMs === this.keepMs;
    return {
      archiveId,
      url,
      sequence,
      fileId: id,
      nextIds: [],
      position,
      steadyMs,
      keepMs: this.keepMs,
      directory: this.#parts.ledger.directory,
      ...(isSameKeep && { takenWithKeepMs }),
    };
  }

  #noteStored(items: readonly Item[], header: ChangeFileHeader, marks: ReadonlyMap<MarkItem, Mark>): void {
    this.#tip = header;
    this.#isOnChain = true;
    this.#queue.splice(0, items.length);
    for (const item of items) this.#queuedBytes -= bytesOf(item);
    for (const [item, mark] of marks) item.stored = { mark, header };
    const covered = (this.#queue.length === 0 && this.#idle) || [...marks.keys()].at(-1);
    this.#coveredAtMs = covered?.takenMs ?? this.#coveredAtMs;
    this.#changed.wake();
  }

  #compose(items: readonly Item[]) {
    const known = this.#known as KnownArchive;
    const sequence = known.sequence + 1;
    const isChainStart = startsChain(items[0] as Item);
    const before = isChainStart ? undefined : this.tip;
    assert(isChainStart || before !== undefined, 'a file begins a chain or follows one');
    const blocks: Block[] = [];
    const marks = new Map<MarkItem, Mark>();
    let mark = before?.mark;
    let era = this.#tip?.era;
    let changeBytes = 0;
    const hasRawKeys = this.#hasRawKeys || before?.hasRawKeys === true;
    for (const item of items) {
      if ('block' in item) {
        // A chain that has never had a raw key needs no word that there is none, and so stays readable for earlier releases.
        if (item.block.type === 'raw' && !hasRawKeys && !this.isBackingUp) continue;
        blocks.push(item.block);
        changeBytes += item.bytes;
        continue;
      }
      // An earlier writer may have come further than the ledger says.
      if (mark === undefined || item.position.mark.timestamp > mark.timestamp) {
        const { timeMs } = item.position.mark;
        const earliestMs = (mark ?? this.#tip?.mark)?.timeMs ?? 0;
        const isFirst = blocks.every(({ type }) => type !== 'mark');
        const isStep = isFirst && earliestMs > 0 && (item.followsStep === true || timeMs < earliestMs - stepMs);
        if (isStep) era = { sequence, fromMs: timeMs };
        mark = { ...item.position.mark, timeMs: isStep ? timeMs : Math.max(timeMs, earliestMs) };
        blocks.push({ type: 'mark', mark });
      }
      marks.set(item, mark);
    }
    assert(mark !== undefined, 'a chain begins with a mark');
    const chain = before?.chain ?? sequence;
    const last = items.at(-1) as Item;
    const { answersKnocks, isUnused } = this.#parts;
    const header: ChangeFileHeader = {
      archiveId: known.archiveId,
      id: drawId(this.#parts.runtime.random),
      previousId: known.fileId,
      sequence,
      clusterId: this.#parts.ledger.clusterId,
      chain,
      chainStartMs: before?.chainStartMs ?? (marks.get(items[0] as MarkItem) as Mark).timeMs,
      markBefore: before?.mark,
      mark,
      markSequence: mark === before?.mark ? before.markSequence : sequence,
      changeFiles: (before?.changeFiles ?? 0) + Math.sign(changeBytes),
      changeBytes: (before?.changeBytes ?? 0) + changeBytes,
      fullBackup: this.#fullBackup?.chain === chain ? this.#fullBackup.name : before?.fullBackup,
      hasRawKeys,
      isClosed: 'reason' in last && last.reason === 'closing',
      era,
      steadyMs: this.steadyMs,
      answersKnocks,
      isFresh: (isChainStart ? isUnused() : before?.isFresh) || undefined,
      keepMs: this.keepMs,
    };
    return { header, blocks, marks };
  }

  get #isTrusting(): boolean {
    return this.#parts.runtime.clock.monotonicMs() - this.#contactMs < Math.min(trustMs, this.keepMs / 2);
  }

  async #checkNoLaterFile(): Promise<void> {
    for await (const sequences of this.#parts.files.sequencePages(this.#intendedSequence + 1)) {
      // This writer may have gone on while the names were on their way.
      if (sequences.some((sequence) => sequence > this.#intendedSequence)) throw new OvertakenError();
    }
  }

  /** Repeats a step until it succeeds. The queue waits meanwhile. */
  #persist<Result>(step: () => Promise<Result>): Promise<Result> {
    return persist(this.#parts, 'upload', step, {
      isFatal: (error) => isOvertaken(error) || isBackupError(error, 'invalidSetting'),
    });
  }
}

function bytesOf(item: Item): number {
  return 'block' in item ? item.bytes : markBytes;
}

function endsFile(item: Item): item is MarkItem {
  return 'reason' in item && item.reason !== 'idle';
}

function startsChain(item: Item): boolean {
  return 'reason' in item && item.reason === 'chainStart';
}

function followsStep(item: Item): boolean {
  return 'reason' in item && item.followsStep === true;
}

function isStepBetween(earlier: MarkItem, later: MarkItem): boolean {
  const passedMs = later.takenMs - earlier.takenMs;
  const shownMs = later.position.mark.timeMs - earlier.position.mark.timeMs;
  return Math.abs(shownMs - passedMs) > stepMs + passedMs * driftShare;
}
