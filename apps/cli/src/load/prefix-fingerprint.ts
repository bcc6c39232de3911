import { createHash } from 'node:crypto';
import type { TextInput } from './text-input.ts';

/**
 * SHA-256 over the first bytes of an input. It verifies that the part before a checkpoint is unchanged. The rest may change, so
 * that a bad line can be corrected before the load is resumed.
 */
export class PrefixFingerprint {
  readonly #hash = createHash('sha256');
  readonly #chunks: AsyncIterator<Uint8Array>;
  #chunk: Uint8Array = new Uint8Array(0);
  #offset = 0;

  constructor(input: TextInput) {
    this.#chunks = input.read(0)[Symbol.asyncIterator]();
  }

  /**
   * The fingerprint of the first `offset` bytes, in hexadecimal; `undefined` when the input is shorter. Offsets must not go
   * back: each byte is read once.
   */
  async advanceTo(offset: number): Promise<string | undefined> {
    while (this.#offset < offset) {
      if (this.#chunk.length === 0) {
        const next = await this.#chunks.next();
        if (next.done === true) return undefined;
        this.#chunk = next.value;
      }
      const taken = this.#chunk.subarray(0, offset - this.#offset);
      this.#hash.update(taken);
      this.#chunk = this.#chunk.subarray(taken.length);
      this.#offset += taken.length;
    }
    return this.#hash.copy().digest('hex');
  }
}
