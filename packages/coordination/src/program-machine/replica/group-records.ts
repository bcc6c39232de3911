// The records of one group, format 1. Each key follows the first key of the group's range, and numbers are big-endian.
//
//   g                            GroupRecord
//   h  id                        Head: where the instance's snapshot lies
//   j  id  position (6)          LoggedCommand: the journal, which has the commands behind the snapshot
//   s  id  slot (1)  number (3)  a piece of a Snapshot. The slot that the head does not name takes the next snapshot.
//   x  id                        Forget: the snapshot is that of a deleted instance, and has only receipts
//
// Invariants:
// - The records follow from the log alone. No code of the program decides about them, so a node without the definition keeps them too.
// - Every command in a journal is of the group's version.
// - The group's time and sequence are the highest of its record and its journals.
import { machinepb } from '@flotilla/protocol';
import type { MachineBatch, MachineReader } from '@flotilla/raftstore';
import { assert, type Clock } from '@flotilla/runtime';
import { limits } from '../limits.ts';

const { Forget, GroupRecord, Head, LoggedCommand } = machinepb;
const format = 1;
const positionBytes = 6;
const noHead = Head.create();

/** The journal of an instance that has commands behind its snapshot. */
export interface Journal {
  head: machinepb.Head;
  /** The size of each command's record. */
  sizes: number[];
  bytes: number;
  /** When this replica saw the journal begin, by the monotonic clock. */
  sinceMs: number;
}

/** All that is stored of an instance. */
export interface StoredInstance {
  readonly version: number;
  readonly snapshot: Uint8Array;
  readonly commands: readonly Uint8Array[];
}

/** Reads and changes the records of a group. */
export class GroupRecords {
  readonly journals = new Map<string, Journal>();
  /** The deleted instances, with the times of their snapshots. */
  readonly deleted = new Map<string, number>();
  readonly #start: Uint8Array;
  readonly #reader: MachineReader;
  readonly #clock: Clock;
  #group = GroupRecord.create({ format });

  constructor(start: Uint8Array, reader: MachineReader, clock: Clock) {
    this.#start = start;
    this.#reader = reader;
    this.#clock = clock;
  }

  get group(): machinepb.GroupRecord {
    return this.#group;
  }

  async load(): Promise<void> {
    const record = this.#reader.getSync(this.#key('g'));
    if (record !== undefined) this.#group = GroupRecord.decode(record);
    assert(this.#group.format === format, "a machine's records have a known format", { format: this.#group.format });
    for await (const pairs of this.#reader.iterate({ start: this.#key('j'), end: this.#key('k') })) {
      for (const { value } of pairs) {
        const command = LoggedCommand.decode(value);
        this.#count(command, this.#journalOf(command.request?.id ?? ''), value.length);
      }
    }
    for await (const pairs of this.#reader.iterate({ start: this.#key('x'), end: this.#key('y') })) {
      for (const { id, time } of pairs.map(({ value }) => Forget.decode(value))) this.deleted.set(id, time);
    }
  }

  /** How many commands an instance with a journal has had; `undefined` for any other. */
  positionOf(id: string): number | undefined {
    const journal = this.journals.get(id);
    return journal && journal.head.position + journal.sizes.length;
  }

  /** Whether receipts from this time of the group may be gone. */
  isForgotten(time: number): boolean {
    return time < this.#group.time - limits.receiptMs;
  }

  /** `undefined` if records are missing, as after a repair that has accepted a loss. */
  read(id: string): StoredInstance | undefined {
    const journal = this.journals.get(id);
    const { pieces: length, position, slot, version } = journal?.head ?? this.#headOf(id);
    const pieces = Array.from({ length }, (_, number) => this.#reader.getSync(this.#pieceKey(id, slot, number)));
    const commands = journal?.sizes.map((_, at) => this.#reader.getSync(this.#journalKey(id, position + at))) ?? [];
    const isThere = (record: Uint8Array | undefined): record is Uint8Array => record !== undefined;
    if (!pieces.every(isThere) || !commands.every(isThere)) return undefined;
    return { version, snapshot: Buffer.concat(pieces), commands };
  }

  /** Lets the time advance, and sets the version and the number of groups unless they are set. */
  touch({ groups = 0, time = 0, version = 0 }: Partial<machinepb.GroupRecord>, batch: MachineBatch): void {
    const group = this.#group;
    const first = { groups: group.groups || groups, version: group.version || version };
    this.#save({ ...first, time: Math.max(group.time, time) }, batch);
  }

  /** Takes effect only while no instance has a journal. Returns whether it has. */
  upgrade(version: number, batch: MachineBatch): boolean {
    if (this.journals.size > 0 || version <= this.#group.version) return false;
    this.#save({ version }, batch);
    return true;
  }

  /** Adds a command to the journal of its instance, and returns it as it is stored. */
  append(id: string, logged: machinepb.LoggedCommand, batch: MachineBatch): machinepb.LoggedCommand {
    const { sequence, time } = this.#group;
    const command = { ...logged, time: Math.max(time, logged.time), sequence: sequence + 1 };
    const journal = this.#journalOf(id);
    const record = LoggedCommand.encode(command);
    batch.put(this.#journalKey(id, journal.head.position + journal.sizes.length), record);
    this.#count(command, journal, record.length);
    return command;
  }

  /** Stores a piece of a snapshot. The last one puts that snapshot in the place of the commands that it holds. Returns whether the piece fits. */
  storePiece(piece: machinepb.SnapshotPiece, batch: MachineBatch): boolean {
    const { bytes, data, id, isDeleted, isLast, number, position } = piece;
    const journal = this.journals.get(id);
    const held = position - (journal?.head.position ?? 0);
    if (journal === undefined || held < 1 || held > journal.sizes.length) return false;
    const { head: former } = journal;
    const slot = 1 - former.slot;
    batch.put(this.#pieceKey(id, slot, number), data);
    if (!isLast) return true;
    // A leader may have left the pieces of a larger snapshot unfinished.
    this.#deletePieces(id, slot, number + 1, batch);
    this.#deletePieces(id, former.slot, 0, batch);
    for (let at = former.position; at < position; at += 1) batch.delete(this.#journalKey(id, at));
    const head = { position, version: this.#group.version, slot, pieces: number + 1, bytes };
    batch.put(this.#key('h', id), Head.encode(head));
    this.#noteDeletion(id, isDeleted, batch);
    this.#save({}, batch);
    this.journals.delete(id);
    const sizes = journal.sizes.slice(held);
    if (sizes.length === 0) return true;
    const left = sizes.reduce((sum, size) => sum + size);
    this.journals.set(id, { head, sizes, bytes: left, sinceMs: this.#clock.monotonicMs() });
    return true;
  }

  /** Removes a deleted instance whose receipts have expired. Returns whether it has. */
  forget({ id, time }: machinepb.Forget, batch: MachineBatch): boolean {
    this.touch({ time }, batch);
    const deletedAt = this.deleted.get(id);
    if (deletedAt === undefined || this.journals.has(id) || !this.isForgotten(deletedAt)) return false;
    this.#deletePieces(id, this.#headOf(id).slot, 0, batch);
    batch.delete(this.#key('h', id));
    this.#noteDeletion(id, false, batch);
    return true;
  }

  #noteDeletion(id: string, isDeleted: boolean, batch: MachineBatch): void {
    const { time } = this.#group;
    const wasDeleted = this.deleted.delete(id);
    if (isDeleted) {
      this.deleted.set(id, time);
      batch.put(this.#key('x', id), Forget.encode({ id, time }));
    } else if (wasDeleted) batch.delete(this.#key('x', id));
  }

  #count({ sequence, time }: machinepb.LoggedCommand, journal: Journal, bytes: number): void {
    journal.sizes.push(bytes);
    journal.bytes += bytes;
    if (sequence > this.#group.sequence) {
      this.#group = { ...this.#group, sequence, time: Math.max(time, this.#group.time) };
    }
  }

  #save(change: Partial<machinepb.GroupRecord>, batch: MachineBatch): void {
    this.#group = { ...this.#group, ...change };
    batch.put(this.#key('g'), GroupRecord.encode(this.#group));
  }

  #deletePieces(id: string, slot: number, first: number, batch: MachineBatch): void {
    for (let number = first; ; number += 1) {
      const key = this.#pieceKey(id, slot, number);
      if (this.#reader.getSync(key) === undefined) return;
      batch.delete(key);
    }
  }

  #journalOf(id: string): Journal {
    return this.journals.getOrInsertComputed(id, () => ({
      head: this.#headOf(id),
      sizes: [],
      bytes: 0,
      sinceMs: this.#clock.monotonicMs(),
    }));
  }

  #headOf(id: string): machinepb.Head {
    const record = this.#reader.getSync(this.#key('h', id));
    return record === undefined ? noHead : Head.decode(record);
  }

  #journalKey(id: string, position: number): Uint8Array {
    const key = this.#key('j', id, positionBytes);
    key.writeUIntBE(position, key.length - positionBytes, positionBytes);
    return key;
  }

  #pieceKey(id: string, slot: number, number: number): Uint8Array {
    const key = this.#key('s', id, 4);
    key.writeUInt32BE((slot << 24) | number, key.length - 4);
    return key;
  }

  /** The caller fills the last `moreBytes`. */
  #key(letter: string, id = '', moreBytes = 0): Buffer {
    const text = letter + id;
    const key = Buffer.allocUnsafe(this.#start.length + Buffer.byteLength(text) + moreBytes);
    key.set(this.#start);
    key.write(text, this.#start.length);
    return key;
  }
}
