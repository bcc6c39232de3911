import type { kvrpcpb } from '@flotilla/protocol';
import { bytesOfPair } from '../key-error.ts';

/** Keeps the answers of a batch of reads within a size. The first answer always has room, so that every batch makes progress. */
export class AnswerRoom {
  readonly #maxBytes: number;
  #bytes: number | undefined;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Counts the answer to a get, if there is room for it. */
  takesGet(key: Uint8Array, { error, followed, value }: kvrpcpb.GetResponse): boolean {
    return this.#takes(bytesOfPair({ error, key, value }) + bytesOfPairs(followed?.pairs));
  }

  /** Counts the answer to a scan, if there is room for it. */
  takesScan({ followed, pairs }: kvrpcpb.ScanResponse): boolean {
    return this.#takes(bytesOfPairs(pairs) + bytesOfPairs(followed?.pairs));
  }

  #takes(bytes: number): boolean {
    if (this.#bytes !== undefined && this.#bytes + bytes > this.#maxBytes) return false;
    this.#bytes = (this.#bytes ?? 0) + bytes;
    return true;
  }
}

function bytesOfPairs(pairs: readonly kvrpcpb.KvPair[] | undefined): number {
  return pairs?.reduce((sum, pair) => sum + bytesOfPair(pair), 0) ?? 0;
}
