import { ClientError } from '@flotilla/client';
import type { Random } from '@flotilla/runtime';
import type { HistoryRecorder, SimulatedClient } from '@flotilla/test-harness';
import type { FaultContext } from '../fault-context.ts';
import { keyBytes } from './balancing-plan.ts';

/** A client that fills its range of keys until regions split, then deletes most keys so that regions merge, and begins again. */
export class TideClient {
  readonly #number: number;
  readonly #context: FaultContext;
  readonly #history: HistoryRecorder;
  readonly #client: SimulatedClient;
  readonly #random: Random;
  readonly #keys: string[] = [];
  #puts = 0;

  constructor(number: number, context: FaultContext, history: HistoryRecorder) {
    this.#number = number;
    this.#context = context;
    this.#history = history;
    const patience = { requestTimeoutMs: 180_000, attemptTimeoutMs: 45_000, retryInitialMs: 2_000, retryMaxMs: 15_000 };
    this.#client = context.cluster.createClient(`tide ${number}`, patience);
    this.#random = context.cluster.world.random.fork(`tide client ${number}`);
  }

  /** Works until the faults end. The last tide still ebbs, so that every seed has regions to merge. */
  async work(): Promise<void> {
    const { isOver } = this.#context;
    const keys = this.#keys;
    while (!isOver()) {
      const most = this.#random.integer(14, 24);
      while (keys.length < most && !isOver()) await this.#put();
      while (keys.length > most / 4) {
        const [key = ''] = keys.splice(this.#random.integer(0, keys.length), 1);
        // Without the read, the deletion would hide a write that was lost.
        await this.#operate('get', key, null, () => this.#client.get(key));
        await this.#operate('delete', key, null, () => this.#client.delete(key));
        if (!isOver()) await this.#pause();
      }
    }
    await this.#client.close();
  }

  async #put(): Promise<void> {
    this.#puts += 1;
    const key = `${this.#number}/${this.#random.integer(100, 1_000)}`.padEnd(keyBytes, '.');
    const value = `${this.#puts}`.padEnd(keyBytes, '.');
    this.#keys.push(key);
    await this.#operate('put', key, value, () => this.#client.put(key, value));
    await this.#pause();
  }

  #pause(): Promise<void> {
    return this.#client.runtime.timers.sleep(this.#random.fraction() * 2 * this.#context.plan.meanPauseMs);
  }

  async #operate(op: string, key: string, input: string | null, send: () => Promise<unknown>): Promise<void> {
    const call = this.#history.invoke(this.#number, op, key, input);
    let outcome = 'ok';
    try {
      const output = await send();
      call.ok(typeof output === 'string' ? output : null);
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      outcome = error.code;
      if (error.code === 'outcomeUnknown') call.info();
      else call.fail();
    }
    this.#context.trace.note(`client ${this.#number}: ${op} ${key} → ${outcome}`);
  }
}
