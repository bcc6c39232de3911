import { oneOf } from '../draws.ts';
import { type Caller, itemAt } from './caller.ts';
import type { Watch } from './history.ts';
import type { CollectionName, Item } from './query.ts';
import { reportOf } from './watchers.ts';

/** Follows the counters and the items outside a gap with `changes`, until it is stopped. After any item it may resume in any client. */
export class Follower {
  /** The version up to which the follower has all changes; `undefined` while it gets the present entries. */
  version: string | undefined;
  readonly #ended: Promise<void>;
  readonly #stopping = new AbortController();
  readonly #gap: readonly [start: string, end: string];
  #cursor: string | undefined;

  constructor(callers: readonly Caller[]) {
    const [first] = callers as [Caller];
    const key = first.drawKey();
    this.#gap = [key, first.scene.plan.keys.length > 1 ? `${key}~` : key];
    const run = async (): Promise<void> => {
      while (!this.#stopping.signal.aborted) await this.#follow(oneOf(first.random, callers));
    };
    this.#ended = run().catch(
      (error: Error) => void first.scene.history.complaints.push(`a feed has ended with ${error.stack}`),
    );
  }

  stop(): Promise<void> {
    this.#stopping.abort();
    return this.#ended;
  }

  async #follow({ client, items, random, scene: { history } }: Caller): Promise<void> {
    const [gapStart, gapEnd] = this.#gap;
    const previous = random.fraction() < 0.5;
    const watch: Watch = {
      client: client.name,
      ranges: [
        { type: 'range', start: 'counters/', end: 'counters/~' },
        { type: 'range', start: 'items/', end: itemAt(gapStart) },
        { type: 'range', start: itemAt(gapEnd), end: 'items/~' },
      ],
      after: this.version,
      hasPrevious: previous,
      began: history.now(),
      reports: [],
    };
    history.watches.push(watch);
    const feed = client.database.changes(
      [
        { collection: items, start: gapEnd },
        { collection: client.database.collection<Item>('counters') },
        { collection: items, end: gapStart },
      ],
      {
        after: this.version === undefined ? undefined : this.#cursor,
        initial: true,
        previous,
        progressMs: oneOf(random, [100, 100, 1_000]),
        signal: this.#stopping.signal,
      },
    );
    let left = oneOf(random, [2, 10, 100]);
    for await (const { changes, cursor, partial, reset } of feed) {
      const version = versionOf(cursor);
      const mark = (type: 'reset' | 'current' | 'cursor') =>
        watch.reports.push(reportOf('items', { type, version }, history));
      if (reset) mark('reset');
      for (const change of changes) watch.reports.push(reportOf(change.collection as CollectionName, change, history));
      if (!partial) mark(changes.length === 0 ? 'current' : 'cursor');
      if (!partial && changes.some((change) => change.version !== version))
        history.complaints.push(`feed: an item of ${client.name} has changes of another commit than ${version}`);
      [this.#cursor, this.version] = [cursor, partial ? undefined : version];
      left -= 1;
      if (left <= 0 && !partial) return;
    }
  }
}

/** The version that a cursor holds. */
function versionOf(cursor: string): string {
  return Buffer.from(cursor, 'base64url').toString('hex', 10, 26);
}
