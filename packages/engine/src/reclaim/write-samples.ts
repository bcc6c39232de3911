import { keyText } from '@flotilla/region';
import { firstWhere } from '@flotilla/runtime';
import { hasEnd } from '../byte-order.ts';
import type { KeyRange } from '../key-range.ts';
import type { OperationBatch } from '../write-batch.ts';

const sampleBytes = 8_192;
/** Enough for two of the largest write buffers. */
const maxSamples = 16_384;
const maxKeyBytes = 512;
/** What LevelDB's log and the value's checksum add to an operation. */
const framingBytes = 8;

/** The key at every so many written bytes. LevelDB's estimates lack its write buffer, which holds the latest writes. */
export class WriteSamples {
  /** A ring, in which sample number N has the place N modulo `maxSamples`. */
  readonly #keys: string[] = [];
  #count = 0;
  #bytesUntilNext = sampleBytes;

  add({ byteLength, count, operations }: OperationBatch): void {
    const bytes = byteLength + count * framingBytes;
    if (bytes < this.#bytesUntilNext) {
      this.#bytesUntilNext -= bytes;
      return;
    }
    for (let at = 0; at < operations.length; at += 2) {
      const key = operations[at] as Uint8Array;
      this.#bytesUntilNext -= key.length + (operations[at + 1]?.length ?? 0) + framingBytes;
      if (this.#bytesUntilNext > 0) continue;
      const text = keyText(key.subarray(0, maxKeyBytes));
      while (this.#bytesUntilNext <= 0) {
        this.#keys[this.#count % maxSamples] = text;
        this.#count += 1;
        this.#bytesUntilNext += sampleBytes + offsetOf(this.#count) - offsetOf(this.#count - 1);
      }
    }
  }

  /** A function that tells how many of the latest `bytes` were written to a range. */
  latest(bytes: number): (range: KeyRange) => number {
    const length = Math.min(this.#keys.length, Math.round(bytes / sampleBytes));
    const keys = Array.from(
      { length },
      (_, back) => this.#keys[(this.#count - 1 - back) % maxSamples] as string,
    ).sort();
    const before = (key: Uint8Array): number => {
      const text = keyText(key);
      return firstWhere(0, length, (at) => (keys[at] as string) >= text);
    };
    return ({ end, start }) => sampleBytes * Math.max(0, (hasEnd(end) ? before(end) : length) - before(start));
  }
}

/** Where a sample lies within its bytes. The golden ratio spreads these places, so that a load with a rhythm does not hide one kind of write. */
function offsetOf(sample: number): number {
  return Math.floor(((sample * 0.618_033_988_75) % 1) * sampleBytes);
}
