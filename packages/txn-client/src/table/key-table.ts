import { keyOfText, keyText } from '@flotilla/region';
import type { TransactionConfig } from '../input/config.ts';
import { TransactionError } from '../input/transaction-error.ts';
import type { BytePair } from './byte-pair.ts';
import type { ByteRange } from './byte-range.ts';
import { KeptBytes } from './kept-bytes.ts';
import type { PatchedKey } from './patched-key.ts';
import { SortedNames } from './sorted-names.ts';

/** The change that a transaction is going to make to a key; a deletion has no value. */
export interface BufferedWrite {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
  /** The key's `keyText`, if the writer has that already. */
  readonly name?: string;
}

/** How far a scan has come. The scan keeps this up to date, since a caller may commit without ending the scan. */
export interface ScanProgress {
  readonly range: ByteRange;
  /** The last key that the caller was given. */
  last: Uint8Array | undefined;
  isWhole: boolean;
}

/** Takes note of what a reader reads. */
export interface ReadNotes {
  /** `name` is the key's `keyText`. */
  addKey(name: string): unknown;
  addScan(scan: ScanProgress): void;
}

/** All that a transaction has done with one key. */
export class Slot {
  /** The key's `keyText`. A key that is only read is kept in no other form. */
  readonly name: string;
  /** `overwritten` if the caller has put or deleted the key after its last read. The prewrite then finds any change. */
  read: 'no' | 'yes' | 'overwritten' = 'no';
  /** The entry as the snapshot has it. The commit needs it to remove the entry's rows from indexes. */
  found: BytePair | undefined;
  /** A put or a deletion, or a preview of `patches`. It is replaced and never changed, so that a read can keep it. */
  write: Required<BufferedWrite> | undefined;
  /** The patches that are not part of a put yet. */
  patches: PatchedKey | undefined;
  /** Whether the key's newest value is patched. This stays set when the commit turns the patches into a put. */
  isPatched = false;
  /** The key, if it is locked for update or may be. */
  lockedKey: Uint8Array | undefined;
  /** The state that is assumed in the place of a read. */
  presumed: { readonly pair: BytePair | undefined } | undefined;
  /** Whether the slot is in its table's list of those that the commit may name. */
  isListed = false;

  constructor(name: string) {
    this.name = name;
  }

  get key(): Uint8Array {
    return this.write?.key ?? this.patches?.key ?? this.lockedKey ?? this.found?.key ?? keyOfText(this.name);
  }
}

/** A transaction keeps so many writes in Buffer's pool, which saves short ones a copy. Each may keep 64 KiB alive. */
export const pooledKeys = 16;

const maxFoundEntries = 256;
const maxFoundBytes = 1024 * 1024;

type Limits = Pick<TransactionConfig, 'maxKeyBytes' | 'maxValueBytes' | 'maxTransactionBytes' | 'maxTransactionKeys'>;

/** A transaction before its commit: one slot for each key that it has read, written, patched or locked, and its scans. It enforces the limits on writes. */
export class KeyTable implements ReadNotes {
  readonly scans: ScanProgress[] = [];
  /** The number of keys that have a write. */
  size = 0;
  /** Whether reads beyond the limits have found entries that are not kept. */
  hasFoundOthers = false;
  readonly #limits: Limits;
  readonly #slots = new Map<string, Slot>();
  /** The slots that have had a write, a patch or a lock, in the order of the first. */
  readonly #listed: Slot[] = [];
  /** Made at the first scan. */
  #sorted: SortedNames | undefined;
  /** Made when it is first asked for. */
  #journal: string[] | undefined;
  #bytes = 0;
  #readKeys = 0;
  #foundEntries = 0;
  #foundBytes = 0;
  /** Made for the first write beyond the `pooledKeys`. */
  #kept: KeptBytes | undefined;

  constructor(limits: Limits) {
    this.#limits = limits;
  }

  /** The slot of the key with this `keyText`, if it has one. */
  find(name: string): Slot | undefined {
    return this.#slots.get(name);
  }

  /** The slot of a key that the commit may have to name. */
  list(name: string): Slot {
    const slot = this.#slots.getOrInsertComputed(name, newSlot);
    if (!slot.isListed) this.#listed.push(slot);
    slot.isListed = true;
    return slot;
  }

  /** The slots of `list` for which a condition holds. */
  listed(isWanted: (slot: Slot) => unknown): Slot[] {
    return this.#listed.filter(isWanted);
  }

  /** Grows with each further key that is read, and with each scan. */
  get readCount(): number {
    return this.#readKeys + this.scans.length;
  }

  addKey(name: string): void {
    const slot = this.#slots.getOrInsertComputed(name, newSlot);
    if (slot.read === 'no') this.#readKeys += 1;
    slot.read = 'yes';
  }

  addScan(scan: ScanProgress): void {
    this.scans.push(scan);
  }

  /** The keys that were read, with those that were then overwritten or without. */
  readKeys(withOverwritten: boolean): Uint8Array[] {
    const keys: Uint8Array[] = [];
    for (const slot of this.#slots.values())
      if (slot.read === 'yes' || (withOverwritten && slot.read === 'overwritten')) keys.push(slot.key);
    return keys;
  }

  /** Keeps an entry of the snapshot, as long as those are few. With `isReplaced` the caller bounds their number. */
  addFound(name: string, pair: BytePair, isReplaced = false): void {
    if (!isReplaced) {
      const bytes = this.#foundBytes + pair.value.length;
      const isFull = this.#foundEntries === maxFoundEntries || bytes > maxFoundBytes;
      this.hasFoundOthers ||= isFull;
      if (isFull) return;
      this.#foundEntries += 1;
      this.#foundBytes = bytes;
    }
    this.#slots.getOrInsertComputed(name, newSlot).found = pair;
  }

  /** The last write of a key. */
  get(key: Uint8Array): BufferedWrite | undefined {
    return this.size === 0 ? undefined : this.writeOf(keyText(key));
  }

  /** The last write of the key with this `keyText`. */
  writeOf(name: string): Required<BufferedWrite> | undefined {
    return this.#slots.get(name)?.write;
  }

  /** The last write of each key. */
  writes(): Required<BufferedWrite>[] {
    const writes: Required<BufferedWrite>[] = [];
    for (const { write } of this.#listed) if (write !== undefined) writes.push(write);
    return writes;
  }

  /** The `keyText` of written keys. It only grows, so that a reader who keeps its place finds the keys that were written since. */
  get journal(): readonly string[] {
    this.#journal ??= this.writes().map(({ name }) => name);
    return this.#journal;
  }

  /**
   * Takes a write, in the place of an earlier one of the same key. `knownName` is the key's `keyText`, if the caller has that.
   *
   * @throws {TransactionError} with code `invalidArgument` or `transactionTooLarge`; the write is left out then.
   */
  set(key: Uint8Array, value: Uint8Array | undefined, knownName?: string): Slot {
    const { maxTransactionBytes, maxTransactionKeys } = this.#limits;
    checkWriteSize(key, value, this.#limits);
    const name = knownName ?? keyText(key);
    const before = this.writeOf(name);
    const bytes = this.#bytes + key.length + (value?.length ?? 0) - (before === undefined ? 0 : sizeOf(before));
    if (bytes > maxTransactionBytes || (before === undefined && this.size >= maxTransactionKeys))
      throw tooManyWrites(this.#limits);
    const slot = this.list(name);
    slot.write = this.size < pooledKeys ? { key, value, name } : this.#keep(key, value, name);
    this.#bytes = bytes;
    this.#journal?.push(name);
    if (before !== undefined) return slot;
    this.size += 1;
    this.#sorted?.add(name);
    return slot;
  }

  /** For writes that are still being made. @throws {TransactionError} with code `transactionTooLarge` unless so many more keys and bytes fit. */
  checkRoom(keys: number, bytes: number): void {
    const { maxTransactionBytes, maxTransactionKeys } = this.#limits;
    if (this.size + keys > maxTransactionKeys || this.#bytes + bytes > maxTransactionBytes)
      throw tooManyWrites(this.#limits);
  }

  /** Takes back the write of the key with this `keyText`. No scan may be under way. */
  forget(name: string): void {
    const slot = this.#slots.get(name);
    if (slot?.write === undefined) return;
    this.#bytes -= sizeOf(slot.write);
    this.size -= 1;
    slot.write = this.#sorted = undefined;
  }

  /** Writes of a range in its order. */
  *within({ end, isReverse, start }: ByteRange): Generator<BufferedWrite> {
    this.#sorted ??= new SortedNames(this.writes().map(({ name }) => name));
    for (const name of this.#sorted.within(keyText(start), end && keyText(end), isReverse))
      yield this.writeOf(name) as BufferedWrite;
  }

  #keep(key: Uint8Array, value: Uint8Array | undefined, name: string): Required<BufferedWrite> {
    this.#kept ??= new KeptBytes();
    return { key: this.#kept.keep(key, this.#bytes), value: value && this.#kept.keep(value, this.#bytes), name };
  }
}

/** Sorts slots by their keys. */
export function inKeyOrder(slots: Slot[]): Slot[] {
  return slots.sort((one, other) => (one.name < other.name ? -1 : 1));
}

function newSlot(name: string): Slot {
  return new Slot(name);
}

/** The error of a write for which its transaction has no room. */
export function tooManyWrites({ maxTransactionBytes, maxTransactionKeys }: Limits): TransactionError {
  const limits = `${maxTransactionKeys} keys and ${maxTransactionBytes} bytes`;
  const text = `a transaction writes at most ${limits}, with its patched values and the rows of indexes; write in several transactions`;
  return new TransactionError('transactionTooLarge', text);
}

/** As `checkKeySize`, and for a value above the limit. */
export function checkWriteSize(key: Uint8Array, value: Uint8Array | undefined, limits: Limits): void {
  checkKeySize(key, limits);
  if (value === undefined || value.length <= limits.maxValueBytes) return;
  throw new TransactionError('invalidArgument', `value: ${value.length} bytes, the limit is ${limits.maxValueBytes}`);
}

/** @throws {TransactionError} with code `invalidArgument` for an empty key or one above the limit. */
export function checkKeySize(key: Uint8Array, { maxKeyBytes }: Pick<TransactionConfig, 'maxKeyBytes'>): void {
  if (key.length === 0) throw new TransactionError('invalidArgument', 'key: empty, at least 1 byte is needed');
  if (key.length <= maxKeyBytes) return;
  throw new TransactionError('invalidArgument', `key: ${key.length} bytes, the limit is ${maxKeyBytes}`);
}

function sizeOf({ key, value }: BufferedWrite): number {
  return key.length + (value?.length ?? 0);
}
