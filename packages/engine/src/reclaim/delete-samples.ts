import type { OperationBatch } from '../write-batch.ts';
import type { Pile } from './delete-piles.ts';

/** Bytes that LevelDB stores with each version of a key. */
const entryOverheadBytes = 12;
/** Values that are read at once. A value may have several mebibytes. */
const valuesPerRead = 16;

/**
 * Estimates the bytes of keys that are about to be deleted, from the present values of some of them. The first and the last key are always
 * among the samples, so that the piles reach both ends of a range that is deleted in order.
 */
export async function sampleDeletes(
  keys: readonly Uint8Array[],
  read: (keys: Uint8Array[]) => Promise<(Uint8Array | undefined)[]>,
): Promise<Pile[]> {
  // The strides are primes, because transactions delete their kinds of records by turns.
  const stride = keys.length <= 16 ? 1 : keys.length <= 256 ? 7 : 61;
  const samples = keys.filter((_, position) => position % stride === 0 || position === keys.length - 1);
  const piles: Pile[] = [];
  for (let from = 0; from < samples.length; from += valuesPerRead) {
    // Copies, since a key may be a view of a large buffer.
    const part = samples.slice(from, from + valuesPerRead).map((key) => new Uint8Array(key));
    const values = await read(part);
    for (const [position, key] of part.entries()) {
      const value = values[position];
      const tombstoneBytes = key.length + entryOverheadBytes;
      const deadBytes = tombstoneBytes + (value === undefined ? 0 : tombstoneBytes + value.length);
      const bytes = Math.round((deadBytes * keys.length) / samples.length);
      piles.push({ first: key, last: key, bytes, freshBytes: bytes });
    }
  }
  return piles;
}

/** The bytes of keys and values in the piles of so many deletes: those of the deleted entries, and the keys of the tombstones. */
export function payloadOf(piles: readonly Pile[], deletes: number): number {
  return piles.reduce((sum, { bytes }) => sum + bytes, 0) - 2 * entryOverheadBytes * deletes;
}

/** The keys that a batch deletes, added to `keys`. */
export function collectDeletedKeys({ operations }: OperationBatch, keys: Uint8Array[]): void {
  for (let position = 0; position < operations.length; position += 2) {
    if (operations[position + 1] === undefined) keys.push(operations[position] as Uint8Array);
  }
}
