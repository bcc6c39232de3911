import { keyText } from '@flotilla/region';
import type { BytePair } from '@flotilla/txn-client';

/** An entry as an update has left it; `pair` is `undefined` after a deletion. */
export interface LeftEntry {
  readonly pair: BytePair | undefined;
}

/** One update's place among those of its key. */
export interface UpdatePlace {
  /** What the update before this one has left, if this one may begin from that. */
  inherit(): LeftEntry | undefined;
  /** To be called just before a write is sent. The returned function takes the result of a write that has succeeded. */
  beginWrite(): (left: LeftEntry) => void;
  leave(): void;
}

interface Line {
  /** The updates that have joined, and those that have not left yet. */
  joined: number;
  present: number;
  /** The last result, and how many updates had joined when its write was sent. */
  last: (LeftEntry & { readonly joined: number }) | undefined;
}

/**
 * Lets an update that has waited for another one of the same client begin from that one's result, in the place of a read.
 *
 * An update inherits only from a write that was sent after the update was called. So the entry had that state at some moment of the call,
 * as if it had been read. Whether the entry still has that state is the condition of the update's own write.
 */
export class UpdateLines {
  readonly #lines = new Map<string, Line>();

  join(key: Uint8Array): UpdatePlace {
    const name = keyText(key);
    const line = this.#lines.getOrInsertComputed(name, () => ({ joined: 0, present: 0, last: undefined }));
    line.present += 1;
    line.joined += 1;
    const number = line.joined;
    return {
      inherit: () => {
        const { last } = line;
        line.last = undefined;
        return last !== undefined && number <= last.joined ? last : undefined;
      },
      beginWrite: () => {
        const { joined } = line;
        return ({ pair }) => {
          line.last = { pair, joined };
        };
      },
      leave: () => {
        line.present -= 1;
        if (line.present === 0) this.#lines.delete(name);
      },
    };
  }
}
