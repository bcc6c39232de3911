import { type CloseOptions, whenAborted } from '@flotilla/runtime';
import { ClosableIterator } from '../closable-iterator.ts';
import { callerError } from '../coordination-error.ts';
import type { InstanceFeed } from './instance-feed.ts';
import type { ServiceList, ServiceQuery } from './service-info.ts';

/**
 * A stream of full lists of one service. The first comes as soon as there is one; each further one when the list has changed since the last
 * that was read, however often it did. Ends with `return`, `close` or the caller's signal; rejects with a `CoordinationError` for a
 * permanent failure.
 */
export interface ServiceWatch extends AsyncIterableIterator<ServiceList>, AsyncDisposable {
  close(options?: CloseOptions): Promise<void>;
}

interface Reader {
  resolve(result: IteratorResult<ServiceList>): void;
  reject(error: unknown): void;
}

/** The dependencies of a watch. */
export interface FeedWatchOptions {
  readonly feed: InstanceFeed;
  readonly query: ServiceQuery;
  readonly signal: AbortSignal | undefined;
  /** Called once, when the watch has ended. */
  readonly onEnd: () => void;
}

/** The watch of a feed: nothing waits in it but its readers, since a list is made when one is read. */
export class FeedWatch extends ClosableIterator<ServiceList> implements ServiceWatch {
  readonly #options: FeedWatchOptions;
  readonly #readers: Reader[] = [];
  readonly #unsubscribe: () => void;
  /** The number of refusals before this watch began, which it ignores. */
  readonly #refusals: number;
  #delivered: ServiceList | undefined;
  #isEnded = false;

  constructor(options: FeedWatchOptions) {
    super();
    this.#options = options;
    this.#refusals = options.feed.refusals;
    this.#unsubscribe = options.feed.subscribe(() => this.#serve());
    options.feed.hurry();
    whenAborted(options.signal, this.#end);
  }

  get isEnded(): boolean {
    return this.#isEnded;
  }

  next(): Promise<IteratorResult<ServiceList>> {
    return new Promise((resolve, reject) => {
      this.#readers.push({ resolve, reject });
      this.#serve();
    });
  }

  async close(): Promise<void> {
    this.#end();
  }

  readonly #end = (): void => {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#unsubscribe();
    this.#options.signal?.removeEventListener('abort', this.#end);
    for (const reader of this.#readers.splice(0)) reader.resolve({ done: true, value: undefined });
    this.#options.onEnd();
  };

  #serve(): void {
    const { feed, query } = this.#options;
    while (this.#readers.length > 0) {
      if (this.#isEnded) {
        this.#readers.shift()?.resolve({ done: true, value: undefined });
        continue;
      }
      const failure = feed.fatal ?? (feed.refusals > this.#refusals ? feed.lastFailure : undefined);
      if (failure !== undefined) {
        this.#readers.shift()?.reject(callerError(failure, 'watching a service'));
        this.#end();
        continue;
      }
      if (!feed.hasList) return;
      const list = feed.list(query);
      if (this.#delivered !== undefined && isSameList(this.#delivered, list)) return;
      this.#delivered = list;
      this.#readers.shift()?.resolve({ done: false, value: list });
    }
  }
}

/** Whether a reader would see no difference; the revision alone is none. */
function isSameList(left: ServiceList, right: ServiceList): boolean {
  return (
    left.isStale === right.isStale &&
    left.isProtected === right.isProtected &&
    left.retained.size === right.retained.size &&
    [...left.retained].every((id) => right.retained.has(id)) &&
    left.instances.length === right.instances.length &&
    left.instances.every((instance, index) => instance === right.instances[index])
  );
}
