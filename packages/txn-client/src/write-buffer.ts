import { keyText } from '@flotilla/region';
import type { TransactionConfig } from './config.ts';
import { KeptBytes } from './kept-bytes.ts';
import type { ByteRange } from './range-scan.ts';
import { SortedNames } from './sorted-names.ts';
import { TransactionError } from './transaction-error.ts';

/** The change that a transaction is going to make to a key; a deletion has no value. */
export interface BufferedWrite {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
  /** The key's `keyText`, if the writer has that already. */
  readonly name?: string;
}

/** A transaction keeps so many keys in Buffer's pool, which saves short ones a copy. Each may keep 64 KiB alive. */
export const pooledKeys = 16;

type Limits = Pick<TransactionConfig, 'maxKeyBytes' | 'maxValueBytes' | 'maxTransactionBytes' | 'maxTransactionKeys'>;

/** The writes of a transaction before its commit, with the limits on them. */
export class WriteBuffer {
  readonly #limits: Limits;
  readonly #writes = new Map<string, BufferedWrite>();
  /** Made at the first scan. */
  #sorted: SortedNames | undefined;
  /** Made when it is first asked for. */
  #journal: string[] | undefined;
  #bytes = 0;
  /** Made for the first write beyond the `pooledKeys`. */
  #kept: KeptBytes | undefined;

  constructor(limits: Limits) {
    this.#limits = limits;
  }

  get size(): number {
    return this.#writes.size;
  }

  /** The last write of a key. */
  get(key: Uint8Array): BufferedWrite | undefined {
    return this.#writes.size === 0 ? undefined : this.#writes.get(keyText(key));
  }

  /** The writes by the `keyText` of their keys. */
  get byKey(): ReadonlyMap<string, BufferedWrite> {
    return this.#writes;
  }

  /** The `keyText` of written keys. It only grows, so that a reader who keeps its place finds the keys that were written since. */
  get journal(): readonly string[] {
    this.#journal ??= [...this.#writes.keys()];
    return this.#journal;
  }

  /**
   * Takes a write, in the place of an earlier one of the same key. `knownName` is the key's `keyText`, if the caller has that.
   *
   * @throws {TransactionError} with code `invalidArgument` or `transactionTooLarge`; the write is left out then.
   */
  set(key: Uint8Array, value: Uint8Array | undefined, knownName?: string): void {
    const { maxTransactionBytes, maxTransactionKeys } = this.#limits;
    checkWriteSize(key, value, this.#limits);
    const name = knownName ?? keyText(key);
    const before = this.#writes.get(name);
    const write = this.#writes.size < pooledKeys ? { key, value } : this.#keep(key, value);
    const bytes = this.#bytes + sizeOf(write) - (before === undefined ? 0 : sizeOf(before));
    if (bytes > maxTransactionBytes || (before === undefined && this.#writes.size >= maxTransactionKeys)) {
      throw tooManyWrites(this.#limits);
    }
    this.#bytes = bytes;
    this.#writes.set(name, write);
    this.#journal?.push(name);
    if (before === undefined) this.#sorted?.add(name);
  }

  /** For writes that are still being made. @throws {TransactionError} with code `transactionTooLarge` unless so many more keys and bytes fit. */
  checkRoom(keys: number, bytes: number): void {
    const { maxTransactionBytes, maxTransactionKeys } = this.#limits;
    if (this.#writes.size + keys > maxTransactionKeys || this.#bytes + bytes > maxTransactionBytes)
      throw tooManyWrites(this.#limits);
  }

  /** Takes back the write of the key with this `keyText`. No scan may be under way. */
  forget(name: string): void {
    const write = this.#writes.get(name);
    if (write === undefined) return;
    this.#bytes -= sizeOf(write);
    this.#writes.delete(name);
    this.#sorted = undefined;
  }

  /** Writes of a range in its order. */
  *within({ end, isReverse, start }: ByteRange): Generator<BufferedWrite> {
    this.#sorted ??= new SortedNames(this.#writes.keys());
    for (const name of this.#sorted.within(keyText(start), end && keyText(end), isReverse)) {
      yield this.#writes.get(name) as BufferedWrite;
    }
  }

  #keep(key: Uint8Array, value: Uint8Array | undefined): BufferedWrite {
    this.#kept ??= new KeptBytes();
    return { key: this.#kept.keep(key, this.#bytes), value: value && this.#kept.keep(value, this.#bytes) };
  }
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
