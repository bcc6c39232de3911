import { kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { nextTurn, type Timers } from '@flotilla/runtime';
import { type PlacedKey, type RegionRequests, without } from './region-requests.ts';
import { eachBatch } from './side-by-side.ts';

/** A key that is still locked although its transaction is committed. */
export interface CommittedKey extends PlacedKey {
  readonly start: bigint;
  readonly commit: bigint;
}

/** A transaction with more keys goes alone, so that the locks of small ones do not wait behind its requests. */
const maxGatheredKeys = 64;

const request = { name: 'commit', method: tinykvpb.TinyKv.kvCommit, build };

/** Ends the locks of committed transactions. The transactions of one turn of the event loop share one request to each region. */
export class SecondaryCommits {
  readonly #requests: RegionRequests;
  readonly #timers: Timers;
  readonly #timeoutMs: number;
  readonly #gathered: CommittedKey[] = [];
  #sending: Promise<void> | undefined;

  /** `timeoutMs` is for each request. */
  constructor(requests: RegionRequests, timers: Timers, timeoutMs: number) {
    this.#requests = requests;
    this.#timers = timers;
    this.#timeoutMs = timeoutMs;
  }

  /** Commits the keys of one transaction. After a failure, a client that meets a lock resolves that lock. */
  commit(keys: readonly CommittedKey[]): Promise<void> {
    if (keys.length > maxGatheredKeys) return this.#send(keys);
    this.#gathered.push(...keys);
    this.#sending ??= nextTurn(this.#timers).then(() => {
      this.#sending = undefined;
      return this.#send(this.#gathered.splice(0));
    });
    return this.#sending;
  }

  async #send(keys: readonly CommittedKey[]): Promise<void> {
    const batches = await this.#requests.batchByRegion(keys, ({ key }) => key.length);
    await eachBatch(batches, (batch) => this.#sendBatch(batch));
  }

  async #sendBatch(batch: readonly CommittedKey[]): Promise<void> {
    for (let open = batch; open.length > 0;) {
      const { items, response } = await this.#requests.group(open, request, { timeoutMs: this.#timeoutMs });
      open = without(open, items);
      if (response.error === undefined || isOfOneTransaction(items)) continue;
      // The error may be due to one of the transactions.
      const starts = [...new Set(items.map(({ start }) => start))];
      await Promise.all(starts.map((start) => this.#sendBatch(items.filter((item) => item.start === start))));
    }
  }
}

function build(items: readonly CommittedKey[], context: kvrpcpb.Context): kvrpcpb.CommitRequest {
  const { create } = kvrpcpb.CommitRequest;
  const keys = items.map(({ key }) => key);
  const [{ commit: commitVersion, start: startVersion }] = items as [CommittedKey];
  if (isOfOneTransaction(items)) return create({ context, keys, startVersion, commitVersion });
  const startVersions = items.map(({ start }) => start);
  return create({ context, keys, startVersions, commitVersions: items.map(({ commit }) => commit) });
}

function isOfOneTransaction(items: readonly CommittedKey[]): boolean {
  return items.every(({ start }) => start === items[0]?.start);
}
