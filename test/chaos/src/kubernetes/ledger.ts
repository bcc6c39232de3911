import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { waitUntil } from '@flotilla/test-harness';
import type { ControlPlane } from './control-plane.ts';

interface Entry {
  readonly metadata: { readonly name: string; readonly resourceVersion: string };
}
interface List {
  readonly metadata: { readonly resourceVersion: string };
  readonly items: readonly Entry[];
}

/** What the writer has felt. */
export interface Disturbance {
  /** The errors of its calls. */
  readonly failures: string[];
  /** The longest time for a write and the list after it. */
  slowestMs: number;
}

const path = '/api/v1/namespaces/default/configmaps';
const pauseMs = 50;

/** Creates objects one after another, and notes what a list right after each and a watch say of them. */
export class Ledger {
  readonly #plane: ControlPlane;
  readonly #acknowledged: string[] = [];
  readonly #watched: string[] = [];
  readonly #faults: string[] = [];
  readonly #writing: Promise<void>;
  #disturbance: Disturbance = { failures: [], slowestMs: 0 };
  #isWriting = true;
  #isWatching = true;

  private constructor(plane: ControlPlane, version: string) {
    this.#plane = plane;
    void this.#watch(version);
    this.#writing = this.#write();
  }

  static async begin(plane: ControlPlane): Promise<Ledger> {
    return new Ledger(plane, (await plane.call<List>('GET', path)).metadata.resourceVersion);
  }

  /** Writes that were acknowledged so far. */
  get length(): number {
    return this.#acknowledged.length;
  }

  /** What the writer has felt since this was last called. */
  takeDisturbance(): Disturbance {
    const taken = this.#disturbance;
    this.#disturbance = { failures: [], slowestMs: 0 };
    return taken;
  }

  /** Stops, and returns everything that was wrong. */
  async close(): Promise<readonly string[]> {
    this.#isWriting = false;
    await this.#writing;
    const stored = (await this.#plane.call<List>('GET', path)).items.map(({ metadata }) => metadata.name);
    const unwatched = () => stored.filter((name) => !this.#watched.includes(name));
    await waitUntil('the watch to catch up', () => unwatched().length === 0).catch(() => {});
    this.#isWatching = false;
    return [
      ...this.#faults,
      ...this.#acknowledged.filter((name) => !stored.includes(name)).map((name) => `${name} is lost`),
      ...unwatched().map((name) => `the watch has missed ${name}`),
    ];
  }

  async #write(): Promise<void> {
    for (let count = 0; this.#isWriting; count += 1) {
      const name = `entry-${count}`;
      const startMs = performance.now();
      try {
        await this.#plane.call('POST', path, {
          metadata: { name, labels: { name } },
          data: { text: 'x'.repeat(5_000) },
        });
        this.#acknowledged.push(name);
        // The API server answers this from its cache, once the store's progress shows that the cache is current.
        const { items } = await this.#plane.call<List>('GET', `${path}?labelSelector=name%3D${name}`);
        if (items.length !== 1) this.#faults.push(`a list after the creation of ${name} lacks it`);
      } catch (error) {
        // A call may fail while there is no leader, and may have taken effect all the same.
        this.#disturbance.failures.push((error as Error).message);
      }
      this.#disturbance.slowestMs = Math.max(this.#disturbance.slowestMs, performance.now() - startMs);
      await sleep(pauseMs);
    }
  }

  async #watch(first: string): Promise<void> {
    let version = BigInt(first);
    while (this.#isWatching) {
      try {
        const input = await this.#plane.open('GET', `${path}?watch=1&resourceVersion=${version}`);
        for await (const line of createInterface({ input })) {
          const { type, object } = JSON.parse(line) as { type: string; object: Entry };
          if (type !== 'ADDED') return void this.#faults.push(`the watch was told ${line.slice(0, 300)}`);
          const { name, resourceVersion } = object.metadata;
          if (BigInt(resourceVersion) <= version) this.#faults.push(`the watch got ${name} twice, or out of order`);
          version = BigInt(resourceVersion);
          this.#watched.push(name);
        }
      } catch {
        await sleep(pauseMs);
      }
    }
  }
}
