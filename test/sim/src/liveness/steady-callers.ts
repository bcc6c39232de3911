import { ClientError, createMachineClient, createRawClient } from '@flotilla/client';
import type { ClusterReach } from '@flotilla/client/routing';
import { BackendError, ClientChannel, MachineBackend, machineRange } from '@flotilla/coordination';
import { createTransactionClient, TransactionError } from '@flotilla/transaction';
import { ViolationError } from '../violation-error.ts';

/** Much longer than any gap that passes, so that no deadline frees a caller who is stuck. */
const timeoutMs = 60_000;
/** The pause between the calls of one caller. */
export const pauseMs = 400;

/** A caller for each kind of call, with the clients' default settings. */
export class SteadyCallers {
  /** By kind, when the latest call that succeeded had begun. */
  readonly servedAtMs = new Map<string, number>();
  /** By kind, the latest failure. */
  readonly failures = new Map<string, string>();
  successes = 0;
  /** Rejects with a violation; resolves after `close`. */
  readonly ended: Promise<unknown>;
  readonly #reach: ClusterReach;
  readonly #clients: readonly { close(): Promise<void> }[];
  readonly #closing = new AbortController();

  constructor(reach: ClusterReach) {
    this.#reach = reach;
    const { runtime } = reach;
    const config = { requestTimeoutMs: timeoutMs };
    const raw = createRawClient({ ...reach, config });
    const db = createTransactionClient({ ...reach, config: { timeoutMs } });
    const channel = new ClientChannel(
      createMachineClient({ ...reach, config, key: machineRange.start }),
      async () => {},
    );
    const coordination = new MachineBackend(channel, { name: 'steady', location: { type: 'here' }, runtime });
    this.#clients = [raw, db, coordination];
    const items = db.collection<number>('items');
    const key = Buffer.from('key');
    const now = (): number => runtime.clock.monotonicMs();
    const counter = { least: 0, most: 0 };
    const increment = async (): Promise<void> => {
      counter.most += 1;
      const { least } = counter;
      const value = await items.increment('counter');
      if (value <= least || value > counter.most) throw new ViolationError(`an increment gave ${value} after ${least}`);
      counter.least = Math.max(counter.least, value);
    };
    const calls: Record<string, () => Promise<unknown>> = {
      raw: () => raw.put(key, key),
      put: () => items.put('time', now()),
      counter: () => Promise.all([increment(), increment()]),
      async expiry() {
        await items.put('brief', 1, { ttlMs: 20 });
        await runtime.timers.sleep(50);
        await items.get('brief');
      },
      transaction: () =>
        db.transaction(async (tx) => {
          tx.put('twin', String(now()));
          tx.in(items).put('twin', ((await tx.in(items).get('twin')) ?? 0) + 1);
        }),
      coordination: () => coordination.put({ key, value: Buffer.from(String(now())) }),
    };
    const watches: Record<string, () => Promise<void>> = {
      watch: async () => {
        for await (const change of items.watch({ key: 'time' }, { signal: this.#closing.signal }))
          if (change.type === 'put') this.#note('watch', change.value);
      },
      'watch of coordination': async () => {
        for await (const update of coordination.watch({ key })) {
          const value = update.type === 'events' ? update.events.at(-1)?.kv.value : undefined;
          if (value !== undefined) this.#note('watch of coordination', Number(Buffer.from(value).toString()));
        }
      },
    };
    const all = Object.entries({ ...calls, ...watches });
    for (const [kind] of all) this.servedAtMs.set(kind, -1);
    this.ended = Promise.all(all.map(([kind, call]) => this.#repeat(kind, call, kind in calls)));
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.all([...this.#clients.map((client) => client.close()), this.ended]);
  }

  #note(kind: string, beganMs: number): void {
    this.servedAtMs.set(kind, beganMs);
    this.successes += 1;
  }

  async #repeat(kind: string, call: () => Promise<unknown>, isServedAtEnd: boolean): Promise<void> {
    const { clock, timers } = this.#reach.runtime;
    for (; !this.#closing.signal.aborted; await timers.sleep(pauseMs)) {
      const beganMs = clock.monotonicMs();
      try {
        await call();
        if (isServedAtEnd) this.#note(kind, beganMs);
      } catch (error) {
        const isFailure =
          error instanceof ClientError || error instanceof TransactionError || error instanceof BackendError;
        if (!isFailure && !this.#closing.signal.aborted) throw error;
        this.failures.set(kind, (error as Error).message);
      }
    }
  }
}
