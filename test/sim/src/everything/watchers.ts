import type { ChangeWithPrevious } from '@flotilla/transaction';
import type { Caller, Client } from './caller.ts';
import type { History, Report, Watch } from './history.ts';
import type { CollectionName, Item } from './query.ts';
import { allItems } from './read-calls.ts';

/** Watches the items until it is stopped. Now and then it ends its watch, and resumes in any client. */
export class Watcher {
  /** The version up to which the watcher has all changes; `undefined` while it gets the present entries. */
  version: string | undefined;
  readonly ended: Promise<void>;
  readonly #stopping = new AbortController();

  constructor(callers: readonly Caller[]) {
    const [{ random, scene }] = callers as [Caller];
    const run = async (): Promise<void> => {
      while (!this.#stopping.signal.aborted) await this.#watch(callers[random.integer(0, callers.length)] as Caller);
    };
    this.ended = run().catch(
      (error: Error) => void scene.history.complaints.push(`a watch has ended with ${error.stack}`),
    );
  }

  stop(): Promise<void> {
    this.#stopping.abort();
    return this.ended;
  }

  async #watch({ client, items, random, scene: { history } }: Caller): Promise<void> {
    const [after, previous] = [this.version, random.fraction() < 0.5];
    const watch: Watch = {
      client: client.name,
      ranges: [allItems],
      after,
      hasPrevious: previous,
      began: history.now(),
      reports: [],
    };
    history.watches.push(watch);
    const options = {
      previous: previous as true,
      signal: this.#stopping.signal,
      ...(after === undefined ? { initial: true } : { after }),
    };
    let [latest, left] = [after, random.integer(5, 200)];
    for await (const change of items.watch({}, options)) {
      const { type, version } = change;
      // The changes of one transaction share a version, so a watch can only be resumed between two versions.
      if (latest !== undefined && version !== latest && left <= 0) return;
      watch.reports.push(reportOf('items', change, history));
      left -= 1;
      latest = type === 'reset' || (latest === undefined && type !== 'current') ? undefined : version;
      this.version = latest;
    }
  }
}

/** Reads the changes of all collections from the database into the history. It has to keep ahead of the garbage collection. */
export class Auditor {
  readonly #client: Client;
  readonly #history: History;
  readonly #versions = new Map<CollectionName, string>();

  constructor(client: Client, history: History) {
    this.#client = client;
    this.#history = history;
  }

  /** The version up to which the history has all changes. */
  get version(): string {
    return [...this.#versions.values()].sort()[0] as string;
  }

  /** Reads up to the present. The first call finds the collections empty. One that is aborted leaves out the collection that it was at. */
  async catchUp(signal?: AbortSignal): Promise<void> {
    for (const name of ['items', 'counters', 'aside'] as const) {
      const reports: Report[] = [];
      const after = this.#versions.get(name);
      for await (const change of this.#client.database.collection<Item>(name).watch({}, { after, signal })) {
        if (change.type === 'reset') throw new Error(`the changes of ${name} after ${after} are gone`);
        if (change.type !== 'current') {
          reports.push(reportOf(name, change, this.#history));
          continue;
        }
        this.#history.changes.push(...reports);
        this.#versions.set(name, change.version);
        break;
      }
    }
  }
}

/** A change or a mark, as the history keeps it. */
export function reportOf(
  name: CollectionName,
  change: Partial<Pick<ChangeWithPrevious<Item>, 'key' | 'value' | 'previous'>> & Pick<Report, 'type' | 'version'>,
  history: History,
): Report {
  const { key, previous, type, value, version } = change;
  return { at: history.now(), type, place: key === undefined ? undefined : `${name}/${key}`, value, previous, version };
}
