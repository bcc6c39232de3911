import { metapb } from '@flotilla/protocol';
import type { Runtime, TimerHandle } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';

type StoreLookup = Pick<SchedulerClient, 'getStore' | 'getAllStores'>;

/** How long a lookup waits for the scheduler before it settles for the last known address. */
const patienceMs = 100;

/**
 * The addresses of the other stores, remembered for times without a scheduler.
 *
 * Followers of a region do not talk to each other until their leader is lost, and the scheduler may be lost with it. So all addresses are
 * fetched ahead of need. An outdated address is harmless: a store ends a connection that carries messages for another store.
 */
export class StoreAddresses {
  readonly #scheduler: StoreLookup;
  readonly #runtime: Runtime;
  readonly #known = new Map<number, string | undefined>();
  readonly #closing = new AbortController();
  #nextRefresh: TimerHandle | undefined;

  constructor(scheduler: StoreLookup, runtime: Runtime) {
    this.#scheduler = scheduler;
    this.#runtime = runtime;
  }

  /** The addresses as they were last heard of. */
  readonly known = (): string[] => [...this.#known.values()].filter((address) => address !== undefined);

  /** Fetches all addresses. Never rejects. */
  readonly refresh = async (): Promise<void> => {
    try {
      for (const store of await this.#scheduler.getAllStores(this.#closing.signal)) {
        this.#remember(store.id, store.state === metapb.StoreState.Tombstone ? undefined : store.address);
      }
    } catch (error) {
      this.#runtime.logger.debug('the addresses of the stores could not be refreshed', { error });
    }
  };

  /** Fetches all addresses now, and again every `intervalMs` until `close`. Never rejects. */
  async follow(intervalMs: number): Promise<void> {
    await this.refresh();
    if (this.#closing.signal.aborted) return;
    this.#nextRefresh = this.#runtime.timers.after(intervalMs, () => void this.follow(intervalMs));
  }

  /** The address that the scheduler names, or the last known one if the scheduler fails or is slow. */
  resolve(storeId: number, signal: AbortSignal): Promise<string | undefined> {
    const known = this.#known.get(storeId);
    const current = this.#scheduler.getStore(storeId, signal).then((store) => this.#remember(storeId, store?.address));
    if (known === undefined) return current;
    return new Promise((resolve) => {
      const timer = this.#runtime.timers.after(patienceMs, () => resolve(known));
      void current.then(resolve, () => resolve(known)).finally(() => timer.cancel());
    });
  }

  close(): void {
    this.#closing.abort();
    this.#nextRefresh?.cancel();
  }

  #remember(storeId: number, reported: string | undefined): string | undefined {
    // The address is empty if another store has taken it over.
    const address = reported || undefined;
    this.#known.set(storeId, address);
    return address;
  }
}
