import type { Clock, Random } from '@flotilla/runtime';
import { type Queue, type QueueCalls, type TransactionClient, TransactionError } from '@flotilla/transaction';
import { farMs, type JobLedger, type Task, timeoutMs } from './job-ledger.ts';

/** The queue of this profile's clients. */
export const queueName = 'tasks';

/** A client that adds, replaces, removes and retries jobs, and tells the ledger. */
export class JobProducer {
  readonly client: TransactionClient<Uint8Array> & QueueCalls;
  readonly queue: Queue<Task>;
  readonly #name: string;
  readonly #ledger: JobLedger;
  readonly #random: Random;
  /** Jobs with an id of their own, which are added again, and other jobs, which are removed. */
  readonly #named: Task[] = [];
  readonly #removable: { readonly name: string; readonly id: string }[] = [];
  /** The tasks that were last given the id of this producer's row. */
  #rowTasks: string[] = [];
  readonly #clock: Clock;
  #tasks = 0;

  constructor(name: string, client: JobProducer['client'], ledger: JobLedger, random: Random, clock: Clock) {
    this.client = client;
    this.queue = client.queue(queueName);
    this.#name = name;
    this.#ledger = ledger;
    this.#random = random;
    this.#clock = clock;
  }

  /** Makes one call. A fault may fail it. */
  async act(): Promise<void> {
    const dice = this.#random.fraction();
    try {
      if (dice < 0.25) await this.#addOne();
      else if (dice < 0.4) await this.#replace();
      else if (dice < 0.55) await this.#addNamed();
      else if (dice < 0.7) await this.#addMany();
      else if (dice < 0.85) await this.#addWithData();
      else if (dice < 0.95) await this.#remove();
      else await this.#retry();
    } catch (error) {
      if (!(error instanceof TransactionError) || error.code === 'invalidArgument') throw error;
    }
  }

  /** Adds a job that does nothing but take its time. */
  addPlain(ms: number): Promise<string> {
    const task = this.#plainTask(ms);
    return this.#adding([task], 0, () => this.queue.add(task));
  }

  async #addOne(): Promise<void> {
    const task = this.#drawTask();
    const delayMs = this.#pick([0, 0, 300, 2_500, 2_500, farMs, 5 * farMs]);
    const options = this.#pick([{ delayMs }, { at: new Date(Math.ceil(this.#clock.wallMs()) + delayMs) }]);
    this.#removable.push({
      name: task.name,
      id: await this.#adding([task], delayMs, () => this.queue.add(task, options)),
    });
  }

  async #addNamed(): Promise<void> {
    if (this.#named.length === 0 || this.#random.fraction() < 0.5) this.#named.push(this.#drawTask());
    const task = this.#pick(this.#named);
    const ifExists = this.#pick(['ignore', 'reject'] as const);
    const mustBeRejected = ifExists === 'reject' && this.#ledger.isAdded(task.name);
    await this.#adding([task], 0, () => this.queue.add(task, { id: task.name, ifExists }));
    if (mustBeRejected) this.#ledger.complaints.push(`job ${task.name} was not rejected as a duplicate`);
  }

  /** Whatever becomes of the earlier tasks of the row, the last one has to run. */
  async #replace(): Promise<void> {
    const task = this.#plainTask(this.#pick([5, 400, 3_000]));
    const delayMs = this.#pick([0, 0, 300]);
    const options = { id: `row of ${this.#name}`, ifExists: 'replace', delayMs } as const;
    const supersede = (): void => {
      for (const name of this.#rowTasks) this.#ledger.replacing(name);
      this.#rowTasks = [task.name];
    };
    await this.#adding([task], delayMs, () => this.queue.add(task, options)).then(supersede, (error: unknown) => {
      if ((error as TransactionError).code === 'outcomeUnknown') supersede();
      throw error;
    });
  }

  /** Quick jobs, which workers prefetch, or long ones, which move to the pages of leases. */
  async #addMany(): Promise<void> {
    const length = this.#pick([3, 10, 24, 80]);
    const tasks = Array.from({ length }, (_, at) => this.#plainTask(length === 24 ? 2_000 + 20 * at : 0));
    const ids = await this.#adding(tasks, 0, () => this.queue.addMany(tasks.map((value) => ({ value }))));
    const at = this.#random.integer(0, tasks.length);
    this.#removable.push({ name: (tasks[at] as Task).name, id: ids[at] as string });
    // At once, while the job may still share its keys with the others.
    if (this.#random.fraction() < 0.5) await this.#remove();
  }

  async #addWithData(): Promise<void> {
    const task = this.#drawTask();
    const isGivenUp = this.#random.fraction() < 0.3;
    await this.#adding([task], 0, () =>
      this.client.transaction(async (tx) => {
        tx.in(this.queue).add(task);
        tx.in(this.client.collection('orders')).put('latest', task.name);
        if (isGivenUp) throw new TransactionError('cancelled', 'the producer has changed its mind');
      }),
    );
  }

  async #remove(): Promise<void> {
    const job = this.#removable.pop();
    if (job !== undefined) this.#ledger.removing(job.name)(await this.queue.remove(job.id));
  }

  async #retry(): Promise<void> {
    const job = (await this.queue.failed()).find(({ value }) => value.quirk !== 'killsWorker');
    if (job === undefined) return;
    this.#ledger.retrying(job.value.name);
    await this.queue.retry(job.id);
  }

  async #adding<Result>(tasks: readonly Task[], delayMs: number, call: () => Promise<Result>): Promise<Result> {
    const ends = tasks.map((task) => this.#ledger.adding(task, delayMs));
    try {
      const result = await call();
      for (const end of ends) end('added');
      return result;
    } catch (error) {
      for (const end of ends) end((error as TransactionError).code === 'outcomeUnknown' ? 'unknown' : 'refused');
      throw error;
    }
  }

  #plainTask(ms: number): Task {
    return { ...this.#drawTask(), ms, throws: 0, quirk: undefined };
  }

  #drawTask(): Task {
    this.#tasks += 1;
    const quirks = [
      'killsWorker',
      'blocksWorker',
      'blocksWorker',
      'closesWorker',
      'postpones',
      'failsForGood',
      'overruns',
    ] as const;
    const quirk = this.#random.fraction() < 0.3 ? this.#pick(quirks) : undefined;
    const ms = this.#pick([0, 5, 100, 400, 3_000]);
    return {
      name: `${this.#name}-${this.#tasks}`,
      ms: quirk === 'overruns' ? timeoutMs + 200 : quirk === 'blocksWorker' ? timeoutMs - 200 : ms,
      throws: this.#pick([0, 0, 0, 1, 2, 1_000]),
      quirk,
      padding: 'x'.repeat(this.#pick([0, 0, 0, 600])),
    };
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#random.integer(0, items.length)] as Item;
  }
}
