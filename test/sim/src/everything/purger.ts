import { createRawClient, type RawClient } from '@flotilla/client';
import { Deadline, type Random } from '@flotilla/runtime';
import type { TestCluster, TestNode } from '@flotilla/test-harness';
import { purge } from '@flotilla/transaction';
import { ViolationError } from '../violation-error.ts';
import { behindAuditor } from './collector.ts';
import type { Auditor } from './watchers.ts';

const patienceMs = 3_000;
const key = Buffer.from('erased');

/** Erases a key and purges, beside the workload and its faults. A purge may fail under faults, but after a success no raft log has the value. */
export class Purger {
  successes = 0;
  readonly #cluster: TestCluster;
  readonly #auditor: Auditor;
  readonly #raw: RawClient;
  #attempts = 0;

  constructor(cluster: TestCluster, auditor: Auditor) {
    this.#cluster = cluster;
    this.#auditor = auditor;
    this.#raw = createRawClient({ ...cluster.transactionClientOptions('eraser'), config: {} });
  }

  /** Makes one attempt, which a fault may thwart. @throws {ViolationError} */
  async attempt(random: Random): Promise<void> {
    using deadline = new Deadline(this.#cluster.clock, { timeoutMs: patienceMs });
    const erased = await this.#eraseAndPurge(random.integer(0, 200), deadline.signal).catch(() => undefined);
    if (erased !== undefined) this.#check(erased);
  }

  /** To be called after all faults, when a purge has to succeed. @throws {ViolationError} */
  async finish(): Promise<void> {
    const erased = await this.#eraseAndPurge(200).catch((error: Error) => {
      throw new ViolationError(`a purge has failed without a fault: ${error.message}`);
    });
    this.#check(erased);
    await this.#raw.close();
  }

  async #eraseAndPurge(lifetimeMs: number, signal?: AbortSignal): Promise<string> {
    this.#attempts += 1;
    const value = `<erased ${this.#attempts}>`;
    await this.#raw.put(key, Buffer.from(value), { signal });
    await this.#raw.delete(key, { signal });
    await purge(behindAuditor(`purger ${this.#attempts}`, this.#cluster, this.#auditor), { lifetimeMs, signal });
    return value;
  }

  #check(value: string): void {
    this.successes += 1;
    for (const node of this.#cluster.nodes) {
      if (holds(node, value)) throw new ViolationError(`${node.name} still has ${value} after a purge`);
    }
  }
}

function holds({ raftDisk }: TestNode, value: string): boolean {
  return [...raftDisk.pairs.entries()].some(([, stored]) => Buffer.from(stored).includes(value));
}
