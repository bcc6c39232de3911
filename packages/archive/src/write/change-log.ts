// The changes of a database are one stream of blocks and marks, which this file cuts into files and uploads, one after the other.
//
// Invariants:
// - Everything that was committed up to a mark stands before the mark, within the mark's chain or in a full backup of that chain.
// - The marks of a chain rise, and the times of all marks of an archive never fall.
// - The ledger's position is never ahead of what the archive has. A new writer may repeat changes, and readers expect that.
import { assert } from '@flotilla/runtime';
import type { KnownArchive, Position } from '../archive-record.ts';
import { BackupError } from '../backup-error.ts';
import { type Block, type ChangeFileHeader, encodeChangeFile, type Mark, sizeOf } from '../format/file-content.ts';
import { changeFileOf } from '../format/file-names.ts';
import { type Claim, drawId } from './archive-claim.ts';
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

/** The stream of one session. */
export class ChangeLog {
  readonly #parts: SessionParts;
  readonly #changed: Wakeup;
  /** The items stay here until their file is stored. */
  readonly #queue: Item[] = [];
  #queuedBytes = 0;
  #hasUnmarkedBlocks = false;
  /** The latest position, if nothing has changed between the last mark and it. */
  #idle: Position | undefined;
  #known: KnownArchive | undefined;
  #head: ChangeFileHeader | undefined;
  #isOnChain = false;
  #hasRawKeys = false;
  #fullBackup: { readonly name: string; readonly chain: number } | undefined;
  #intendedSequence = 0;
  #contactMs = Number.NEGATIVE_INFINITY;
  #coveredMs: number | undefined;

  /** `assumed` is what the ledger says of the archive. Changes can gather before `run` has the claim that confirms it. */
  constructor(parts: SessionParts, assumed: KnownArchive | undefined) {
    this.#parts = parts;
    this.#changed = new Wakeup(parts.runtime.timers);
    this.#known = assumed;
    this.#coveredMs = assumed?.position?.mark.timeMs;
  }

  /** The last file, once the changes of this session follow it. */
  get head(): ChangeFileHeader | undefined {
    return this.#isOnChain ? this.#head : undefined;
  }

  /** The Unix time up to which the archive is known to have all changes. */
  get coveredMs(): number | undefined {
    return this.#coveredMs;
  }

  /** Whether the archive is known to lack the note that the database has raw keys. */
  get lacksRawNote(): boolean {
    return this.head?.hasRawKeys === false && !this.#hasRawKeys;
  }

  /** Resolves when there is room for more. */
  async add(block: Block): Promise<void> {
    const { limits, signal } = this.#parts;
    this.#enqueue({ block, bytes: sizeOf(block) });
    this.#hasUnmarkedBlocks = true;
    await this.#changed.until(signal, () => this.#queuedBytes < Math.max(limits.queueBytes, limits.fileBytes));
  }

  /** Ends a round. The returned function waits until the archive has the round, and tells where its mark is if it has one. */
  endRound(position: Position, reason?: MarkReason): () => Promise<StoredMark | undefined> {
    if (reason === undefined && !this.#hasUnmarkedBlocks) {
      this.#idle = position;
      this.noteQuiet(position.mark.timeMs);
      return () => this.drained().then(() => undefined);
    }
    const item: MarkItem = { position, reason: reason ?? 'changes' };
    this.#enqueue(item);
    this.#hasUnmarkedBlocks = false;
    return () => this.#changed.until(this.#parts.signal, () => item.stored !== undefined).then(() => item.stored);
  }

  /** Notes that nothing has changed since the last round, up to a Unix time. */
  noteQuiet(timeMs: number): void {
    if (this.#queue.length === 0) this.#coveredMs = timeMs;
  }

  /** The next file tells that the database has raw keys. */
  noteRawKeys(): void {
    this.#hasRawKeys = true;
  }

  /** The next file of the backup's chain names the backup. */
  noteFullBackup(name: string, chain: number): void {
    this.#fullBackup = { name, chain };
  }

  /** Resolves once the rounds that have ended are in the archive, and there is a `head`. */
  async drained(): Promise<void> {
    const last = this.#queue.findLast(endsFile);
    await this.#changed.until(
      this.#parts.signal,
      () => this.#isOnChain && (last === undefined || last.stored !== undefined),
    );
  }

  /** Notes in the ledger how far the archive is complete, so that the next writer needs no history from before. */
  async savePosition(): Promise<void> {
    if (this.#known === undefined) return;
    if (this.#queue.length === 0 && this.#idle !== undefined) this.#known = { ...this.#known, position: this.#idle };
    await this.#parts.ledger.saveArchive(this.#known);
  }

  /** Makes sure that this is still the archive's writer. @throws {OvertakenError}, or what the target or the ledger fails with. */
  async confirm(): Promise<void> {
    await this.#checkNoLaterFile();
    await this.#parts.ledger.save();
  }

  /** Uploads until the session ends. @throws {OvertakenError}; {BackupError} `invalidSetting` for a target that cannot keep a second writer out. */
  async run({ head, known }: Claim): Promise<never> {
    const { runtime, signal } = this.#parts;
    this.#known = known;
    this.#head = head;
    this.#isOnChain = known.position !== undefined && head !== undefined;
    this.#intendedSequence = known.sequence;
    this.#contactMs = runtime.clock.monotonicMs();
    this.#changed.wake();
    while (true) {
      await this.#changed.until(signal, () => this.#itemsOfNextFile() > 0);
      await this.#store(this.#queue.slice(0, this.#itemsOfNextFile()));
    }
  }

  #enqueue(item: Item): void {
    const idle = this.#idle;
    this.#idle = undefined;
    if (idle !== undefined) this.#enqueue({ position: idle, reason: 'idle' });
    this.#queue.push(item);
    this.#queuedBytes += bytesOf(item);
    this.#changed.wake();
  }

  /** A file ends with a round, unless it is full or a new chain follows. */
  #itemsOfNextFile(): number {
    let count = 0;
    let bytes = 0;
    for (const [at, item] of this.#queue.entries()) {
      if (at > 0 && startsChain(item)) return at;
      bytes += bytesOf(item);
      if (bytes >= this.#parts.limits.fileBytes) return at + 1;
      if (endsFile(item)) count = at + 1;
    }
    return count;
  }

  async #store(items: readonly Item[]): Promise<void> {
    const { files, ledger, progress } = this.#parts;
    const { blocks, header, marks } = this.#compose(items);
    const name = changeFileOf(header.sequence);
    const sealed = await files.seal(name, encodeChangeFile({ header, blocks }));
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
    this.#contactMs = this.#parts.runtime.clock.monotonicMs();
    progress.advance();
    this.#noteStored(items, header, marks);
  }

  #noteStored(items: readonly Item[], header: ChangeFileHeader, marks: ReadonlyMap<MarkItem, Mark>): void {
    const { archiveId, position: earlier, url } = this.#known as KnownArchive;
    const position = [...marks.keys()].at(-1)?.position ?? earlier;
    this.#known = { archiveId, url, sequence: header.sequence, fileId: header.id, nextIds: [], position };
    this.#head = header;
    this.#isOnChain = true;
    this.#queue.splice(0, items.length);
    for (const item of items) this.#queuedBytes -= bytesOf(item);
    for (const [item, mark] of marks) item.stored = { mark, header };
    this.#coveredMs = ((this.#queue.length === 0 && this.#idle) || position)?.mark.timeMs;
    this.#changed.wake();
  }

  #compose(items: readonly Item[]) {
    const known = this.#known as KnownArchive;
    const sequence = known.sequence + 1;
    const isChainStart = startsChain(items[0] as Item);
    const before = isChainStart ? undefined : this.head;
    assert(isChainStart || before !== undefined, 'a file begins a chain or follows one');
    const blocks: Block[] = [];
    const marks = new Map<MarkItem, Mark>();
    let mark = before?.mark;
    let changeBytes = 0;
    for (const item of items) {
      if ('block' in item) {
        blocks.push(item.block);
        changeBytes += item.bytes;
        continue;
      }
      // An earlier writer may have come further than the ledger says, and another machine's clock may have been ahead.
      if (mark === undefined || item.position.mark.timestamp > mark.timestamp) {
        const earliestMs = (mark ?? this.#head?.mark)?.timeMs ?? 0;
        mark = { ...item.position.mark, timeMs: Math.max(item.position.mark.timeMs, earliestMs) };
        blocks.push({ type: 'mark', mark });
      }
      marks.set(item, mark);
    }
    assert(mark !== undefined, 'a chain begins with a mark');
    const chain = before?.chain ?? sequence;
    const last = items.at(-1) as Item;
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
      hasRawKeys: this.#hasRawKeys || before?.hasRawKeys === true,
      isClosed: 'reason' in last && last.reason === 'closing',
    };
    return { header, blocks, marks };
  }

  get #isTrusting(): boolean {
    const { keepMs, runtime } = this.#parts;
    return runtime.clock.monotonicMs() - this.#contactMs < Math.min(trustMs, keepMs / 2);
  }

  async #checkNoLaterFile(): Promise<void> {
    for await (const sequences of this.#parts.files.sequencePages(this.#intendedSequence + 1)) {
      // This writer may have gone on while the names were on their way.
      if (sequences.some((sequence) => sequence > this.#intendedSequence)) throw new OvertakenError();
    }
  }

  /** Repeats a step until it succeeds. The queue waits meanwhile. */
  #persist<Result>(step: () => Promise<Result>): Promise<Result> {
    return persist(this.#parts, 'upload', step, { isFatal: isOvertaken });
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
