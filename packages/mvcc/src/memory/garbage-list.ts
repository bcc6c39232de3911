// A block of a list has, before it is compressed, for each entry:
//
//   type (1), due (8), at (8), valueAt (8), previous (8), length (4) and bytes of the key
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { earlierOf, maxTimestamp, readTimestamp, writeTimestamp } from '@flotilla/txn-format';
import type { TransactionLimits } from '../limits.ts';
import type { Garbage } from '../records/garbage.ts';

const types = ['replaced', 'deleted', 'irregular'] as const;
const headerBytes = 37;
/** About what the objects of a block take. */
const blockOverheadBytes = 256;
const noBytes = Buffer.alloc(0);

interface Block {
  packed: Uint8Array;
  firstDue: bigint;
}

/** The entries of one block that are due. They stay listed until `strike` is called. */
export interface DueGarbage {
  readonly entries: readonly Garbage[];
  /** The blocks with due entries that follow. */
  readonly blocksLeft: number;
  strike(): void;
}

/** Gathers the entries of one block. */
class OpenBlock {
  bytes: Buffer = noBytes;
  length = 0;
  #firstDue = maxTimestamp;

  add({ at, clusterKey, due, type, valueAt }: Garbage, previous: bigint): void {
    const from = this.length;
    this.length += headerBytes + clusterKey.length;
    if (this.length > this.bytes.length) {
      const larger = Buffer.allocUnsafeSlow(2 * this.length);
      larger.set(this.bytes);
      this.bytes = larger;
    }
    const { bytes } = this;
    bytes[from] = types.indexOf(type);
    writeTimestamp(bytes, from + 1, due);
    writeTimestamp(bytes, from + 9, at);
    writeTimestamp(bytes, from + 17, valueAt);
    writeTimestamp(bytes, from + 25, previous);
    bytes.set(clusterKey, bytes.writeUInt32BE(clusterKey.length, from + 33));
    this.#firstDue = earlierOf(this.#firstDue, due);
  }

  /** Returns the block, and begins the next. */
  seal(): Block {
    // The result of zlib is a part of a larger buffer.
    const packed = new Uint8Array(deflateRawSync(this.bytes.subarray(0, this.length), { level: 1 }));
    const block = { packed, firstDue: this.#firstDue };
    this.length = 0;
    this.#firstDue = maxTimestamp;
    return block;
  }
}

function* entriesOf({ packed }: Block): Generator<Garbage> {
  const bytes = inflateRawSync(packed);
  for (let from = 0; from < bytes.length;) {
    const end = from + headerBytes + bytes.readUInt32BE(from + 33);
    yield {
      type: types[bytes[from] as number] as Garbage['type'],
      clusterKey: bytes.subarray(from + headerBytes, end),
      due: readTimestamp(bytes, from + 1),
      at: readTimestamp(bytes, from + 9),
      valueAt: readTimestamp(bytes, from + 17),
      previous: readTimestamp(bytes, from + 25),
    };
    from = end;
  }
}

/** Entries in the order in which they came, in compressed blocks. */
export class GarbageList {
  readonly #limits: Pick<TransactionLimits, 'garbageBlockBytes'>;
  readonly #blocks = new Set<Block>();
  #open = new OpenBlock();
  #sealedBytes = 0;

  constructor(limits: Pick<TransactionLimits, 'garbageBlockBytes'>) {
    this.#limits = limits;
  }

  get bytes(): number {
    return this.#sealedBytes + this.#open.bytes.length;
  }

  /** Lists an entry, with another link if one is given. */
  add(entry: Garbage, previous: bigint = entry.previous): void {
    this.#open.add(entry, previous);
    if (this.#open.length >= this.#limits.garbageBlockBytes) this.#seal();
  }

  /** Moves the entries of another list to the end of this one. */
  takeOver(other: GarbageList): void {
    this.#seal();
    other.#seal();
    for (const block of other.#blocks) this.#blocks.add(block);
    this.#sealedBytes += other.#sealedBytes;
    other.clear();
  }

  /** The entries that are due at a safe point. Ends early if the list is cleared. */
  *due(safePoint: bigint): Generator<DueGarbage> {
    this.#seal();
    this.#open = new OpenBlock();
    const blocks = [...this.#blocks].filter(({ firstDue }) => firstDue <= safePoint).reverse();
    for (let block = blocks.pop(); block !== undefined && this.#blocks.has(block); block = blocks.pop()) {
      const entries: Garbage[] = [];
      const rest = new OpenBlock();
      for (const entry of entriesOf(block)) {
        if (entry.due <= safePoint) entries.push(entry);
        else rest.add(entry, entry.previous);
      }
      yield { entries, blocksLeft: blocks.length, strike: this.#replace.bind(this, block, rest) };
    }
  }

  clear(): void {
    this.#blocks.clear();
    this.#open = new OpenBlock();
    this.#sealedBytes = 0;
  }

  #seal(): void {
    if (this.#open.length === 0) return;
    const block = this.#open.seal();
    this.#blocks.add(block);
    this.#sealedBytes += bytesOf(block);
  }

  #replace(block: Block, rest: OpenBlock): void {
    if (!this.#blocks.has(block)) return;
    this.#sealedBytes -= bytesOf(block);
    if (rest.length === 0) this.#blocks.delete(block);
    else this.#sealedBytes += bytesOf(Object.assign(block, rest.seal()));
  }
}

function bytesOf({ packed }: Block): number {
  return packed.length + blockOverheadBytes;
}
