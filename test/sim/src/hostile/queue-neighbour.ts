import type { TestCluster } from '@flotilla/test-harness';
import { type Queue, type QueueWorker, surveyQueues, TransactionError } from '@flotilla/transaction';
import { ViolationError } from '../violation-error.ts';
import { secret } from './secrets.ts';

interface Mail {
  readonly number: number;
  readonly email: string;
}

const name = 'mails';
const limitMs = 30_000;

/** An honest producer and worker of a queue whose jobs hold secrets. */
export class QueueNeighbour {
  readonly counts = { 'added jobs': 0 };
  readonly #cluster: TestCluster;
  readonly #client: ReturnType<TestCluster['createTransactionClient']>;
  readonly #queue: Queue<Mail>;
  readonly #worker: QueueWorker;
  /** The numbers of the acknowledged jobs, and of those that have run. */
  readonly #added: number[] = [];
  readonly #done = new Set<number>();
  #tries = 0;

  constructor(cluster: TestCluster) {
    this.#cluster = cluster;
    this.#client = cluster.createTransactionClient('queue user');
    this.#queue = this.#client.queue(name);
    const handler = async ({ value }: { readonly value: Mail }) => void this.#done.add(value.number);
    this.#worker = this.#queue.work(handler, { leaseMs: 5_000, attempts: 100, onError: () => {} });
  }

  async add(): Promise<void> {
    this.#tries += 1;
    const number = this.#tries;
    try {
      await this.#queue.add({ number, email: secret }, { timeoutMs: 3_000 });
      this.#added.push(number);
      this.counts['added jobs'] += 1;
    } catch (error) {
      if (!(error instanceof TransactionError) || error.code === 'invalidArgument') throw error;
    }
  }

  /** Every job runs. The survey that a node makes for its metrics counts this queue, and has only numbers for any other. */
  async judge(): Promise<void> {
    const { clock, world } = this.#cluster;
    const endMs = world.nowMs + limitMs;
    while (!this.#added.every((number) => this.#done.has(number))) {
      if (world.nowMs > endMs) throw new ViolationError("queues: an honest user's job does not run");
      await clock.timers.sleep(200);
    }
    await this.#worker.close();
    for (const { name: surveyed, ...stats } of await surveyQueues(this.#client, { timeoutMs: 5_000 })) {
      const isSound = 'error' in stats ? surveyed !== name : Object.values(stats).every(Number.isFinite);
      if (!isSound) throw new ViolationError(`queues: the survey of ${surveyed} gives ${JSON.stringify(stats)}`);
    }
    await this.#client.close();
  }
}
