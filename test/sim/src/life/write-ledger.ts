import { machineRange } from '@flotilla/coordination';
import { isKeyInRegion, type KeyRange } from '@flotilla/region';
import type { Random } from '@flotilla/runtime';
import { clusterKeyOf } from '@flotilla/transaction';
import { ViolationError } from '../violation-error.ts';
import { type LifeClient, type Space, spaces } from './life-driver.ts';

const keysPerSpace: Readonly<Record<Space, number>> = { plain: 12, transaction: 3, coordination: 2 };

interface Entry {
  readonly space: Space;
  readonly key: string;
  /** Every value that was sent, and `undefined` for the time before the first. */
  readonly sent: (string | undefined)[];
  /** Values whose outcome is unknown, which may take effect at any time. */
  readonly unknown: Set<string | undefined>;
  /** The latest acknowledged value; several after a loss that was announced. */
  expected: readonly (string | undefined)[];
}

/** Writes keys of every space, and knows which values each key may have. */
export class WriteLedger {
  acknowledged = 0;
  readonly #client: LifeClient;
  readonly #entries: readonly Entry[];
  readonly #latest = new Map<Space, bigint>();
  /** Rises with each loss. A write from before a loss proves nothing, even if its answer comes afterwards. */
  #era = 0;
  #serial = 0;

  constructor(client: LifeClient) {
    this.#client = client;
    this.#entries = spaces.flatMap((space) =>
      Array.from({ length: keysPerSpace[space] }, (_, number) => {
        const key = `${String.fromCharCode(97 + 2 * number)}/life`;
        return { space, key, sent: [undefined], unknown: new Set(), expected: [undefined] };
      }),
    );
  }

  /** Writes one key, of any space unless one is given. Resolves with the error of a write that failed. */
  async write(random: Random, space?: Space): Promise<Error | undefined> {
    const entries = this.#entries.filter((entry) => entry.space === (space ?? entry.space));
    const entry = entries[random.integer(0, entries.length)]!;
    this.#serial += 1;
    const value = String(this.#serial).padEnd(40, '.');
    const era = this.#era;
    const before = this.#latest.get(entry.space) ?? -1n;
    entry.sent.push(value);
    entry.unknown.add(value);
    const outcome = await this.#client.put(entry.space, entry.key, value).catch((error: Error) => error);
    if (outcome instanceof Error) return outcome;
    if (outcome !== undefined && outcome <= before)
      throw new ViolationError(`the numbers of ${entry.space} have fallen from ${before} to ${outcome}`);
    if (outcome !== undefined) this.#latest.set(entry.space, outcome);
    this.acknowledged += 1;
    if (era !== this.#era) return undefined;
    entry.unknown.delete(value);
    entry.expected = [value];
    return undefined;
  }

  /** Reads every key, while nothing is written. Rejects with the client's error, or with a `ViolationError`. */
  async check(when: string): Promise<void> {
    for (const { expected, key, space, unknown } of this.#entries) {
      const found = await this.#client.get(space, key);
      if (!expected.includes(found) && !unknown.has(found))
        throw new ViolationError(`${when}, the ${space} key ${key} is ${found} instead of ${expected.join(' or ')}`);
    }
  }

  /** Allows the keys in the ranges any value that they have ever had. */
  excuse(ranges: readonly KeyRange[]): void {
    this.#era += 1;
    for (const entry of this.#entries) {
      if (ranges.some((range) => isKeyInRegion(placeOf(entry), range))) entry.expected = [...entry.sent];
    }
  }

  /** Runs a backup. Resolves with a function that sets the ledger back to some moment of the backup. */
  async duringBackup(backUp: () => Promise<void>): Promise<() => void> {
    const before = this.#entries.map(({ expected, sent, unknown }) => ({
      values: [...expected, ...unknown],
      count: sent.length,
    }));
    await backUp();
    const saved = before.map(({ count, values }, at) => [...values, ...this.#entries[at]!.sent.slice(count)]);
    return () => {
      this.#era += 1;
      for (const [at, entry] of this.#entries.entries()) entry.expected = saved[at]!;
    };
  }
}

/** Where a key lies among the regions. */
function placeOf({ key, space }: Entry): Uint8Array {
  if (space === 'coordination') return machineRange.start;
  return space === 'plain' ? Buffer.from(`r${key}`) : clusterKeyOf(Buffer.from(key));
}
