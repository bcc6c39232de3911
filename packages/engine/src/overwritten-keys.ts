// LevelDB keeps every value of a key until a compaction meets them, which takes several write buffers. An iterator steps over each of
// these values, and backwards each step is a search. So a scan seeks past a key that has been overwritten very often.
import { keyText } from '@flotilla/region';
import { firstWhere } from '@flotilla/runtime';
import { hasEnd } from './byte-order.ts';
import type { IterateOptions } from './engine.ts';
import type { OperationBatch } from './write-batch.ts';

/** A key counts as overwritten at this many samples. */
const samplesPerKey = 8;
/** At the default, a generation has a million operations. That is about as many as fill the write buffers of one compaction. */
const samplesPerGeneration = 8_192;

/** The keys with very many recent puts, by a sample of all operations. No read depends on which keys these are, only its cost. */
export class OverwrittenKeys {
  readonly #stride: number;
  readonly #enough: number;
  #untilSample: number;
  #samplesLeft = samplesPerGeneration;
  /** The sampled puts of this generation, by the `keyText` of their keys. */
  #puts = new Map<string, number>();
  /** The `keyText` of the keys that have had enough samples in this generation or the one before, in ascending order. */
  #names: string[] = [];

  /** `overwrites` is about how many puts make a key count; `Infinity` for no key. */
  constructor(overwrites: number) {
    this.#enough = Math.min(overwrites, samplesPerKey);
    // By default a prime, because transactions write their kinds of records by turns.
    this.#stride = Math.max(1, Math.floor(overwrites / samplesPerKey) - 1);
    this.#untilSample = this.#stride;
  }

  /** Takes note of a batch that is written. */
  note({ operations }: OperationBatch): void {
    let position = 2 * (this.#untilSample - 1);
    for (; position < operations.length; position += 2 * this.#stride) {
      this.#sample(keyText(operations[position] as Uint8Array), operations[position + 1] !== undefined);
    }
    this.#untilSample = (position - operations.length) / 2 + 1;
  }

  /** The first such key that a read of the range would meet. */
  firstIn({ end, reverse, start }: IterateOptions): Uint8Array | undefined {
    if (this.#names.length === 0) return undefined;
    const from = this.#placeOf(keyText(start));
    const to = hasEnd(end) ? this.#placeOf(keyText(end)) : this.#names.length;
    return from < to ? Buffer.from(this.#names[reverse === true ? to - 1 : from] as string, 'latin1') : undefined;
  }

  #sample(name: string, isPut: boolean): void {
    // No seek gets past the values of a key that is deleted again and again, as a lock is.
    const puts = isPut ? (this.#puts.get(name) ?? 0) + 1 : 0;
    this.#puts.set(name, puts);
    const place = puts === this.#enough ? this.#placeOf(name) : undefined;
    if (place !== undefined && this.#names[place] !== name) this.#names.splice(place, 0, name);
    this.#samplesLeft -= 1;
    if (this.#samplesLeft > 0) return;
    this.#names = this.#names.filter((one) => (this.#puts.get(one) ?? 0) >= this.#enough);
    this.#puts = new Map();
    this.#samplesLeft = samplesPerGeneration;
  }

  #placeOf(name: string): number {
    return firstWhere(0, this.#names.length, (at) => (this.#names[at] as string) >= name);
  }
}
