import { randomBytes, randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Database } from 'flotilla';

const entries = 20_000;
const owners = 2_000;
const entriesPerBatch = 500;
/** The load is made in beats of a fifth of a second. */
const beatMs = 200;
const expiryMs = 60_000;

interface Order {
  readonly owner: number;
  readonly note: string;
}

/** What a load has done so far. */
export interface LoadCounts {
  calls: number;
  failedCalls: number;
  changesSeen: number;
  jobsDone: number;
}

/**
 * The light load of a small service, on 20,000 indexed entries of 500 bytes that do not compress. Each second it makes 60 overwrites, 40 gets,
 * 5 lookups, 10 jobs and 10 entries that expire, under one watch.
 */
export class SteadyLoad {
  readonly counts: LoadCounts = { calls: 0, failedCalls: 0, changesSeen: 0, jobsDone: 0 };
  readonly #db: Database;
  readonly #speed: number;
  #sessions = 0;

  /** With a `speed` above 1, so many beats of calls are made at once. */
  constructor(db: Database, speed: number) {
    this.#db = db;
    this.#speed = speed;
  }

  async fill(): Promise<void> {
    const orders = this.#db.collection<Order>('orders');
    await orders.createIndex('owner', { on: 'owner' });
    for (let first = 0; first < entries; first += entriesPerBatch) {
      await this.#db.transaction(async (tx) => {
        for (let at = first; at < first + entriesPerBatch; at += 1) await tx.in(orders).put(`order-${at}`, drawOrder());
      });
    }
  }

  /** Resolves once the signal has aborted. A call that fails is counted, and a watch that fails ends the load. */
  async run(signal: AbortSignal): Promise<void> {
    const worker = this.#db.queue('jobs').work(
      () => {
        this.counts.jobsDone += 1;
      },
      { concurrency: 2 * this.#speed },
    );
    try {
      await Promise.all([this.#watch(signal), this.#call(signal)]);
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      await worker.close();
    }
  }

  async #watch(signal: AbortSignal): Promise<void> {
    for await (const _change of this.#db.collection('orders').watch({ signal })) this.counts.changesSeen += 1;
  }

  async #call(signal: AbortSignal): Promise<void> {
    const orders = this.#db.collection<Order>('orders');
    const sessions = this.#db.collection<string>('sessions');
    const jobs = this.#db.queue<string>('jobs');
    const times = (count: number, call: () => Promise<unknown>) => Array.from({ length: count * this.#speed }, call);
    for (let dueMs = performance.now(); !signal.aborted; dueMs += beatMs) {
      await sleep(Math.max(0, dueMs - performance.now()));
      const outcomes = await Promise.allSettled([
        ...times(12, () => orders.put(drawKey(), drawOrder())),
        ...times(8, () => orders.get(drawKey())),
        ...times(1, () => orders.by('owner').get(randomInt(owners))),
        ...times(2, () => jobs.add(drawKey())),
        ...times(2, () => sessions.put(this.#nextSession(), drawKey(), { ttlMs: Math.ceil(expiryMs / this.#speed) })),
      ]);
      this.counts.calls += outcomes.length;
      this.counts.failedCalls += outcomes.filter(({ status }) => status === 'rejected').length;
    }
  }

  #nextSession(): string {
    this.#sessions += 1;
    return `session-${this.#sessions}`;
  }
}

function drawKey(): string {
  return `order-${randomInt(entries)}`;
}

function drawOrder(): Order {
  return { owner: randomInt(owners), note: randomBytes(357).toString('base64') };
}
