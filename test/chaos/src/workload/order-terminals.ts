import { drawRequest, FlotillaOrderEntry, OrdersLedger, serveRequest } from '@flotilla/orders';
import type { Runtime } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import { createTransactionClient, TransactionError } from '@flotilla/transaction';
import { type OrdersRecord, wallMs } from './message.ts';

/** So few rows that most transactions which begin together meet. They still lie in several of the run's small regions. */
const size = { warehouses: 2, districts: 2, customers: 5, items: 30 };
/** The terminals begin their transactions together, at this interval. */
const beatMs = 2_000;
const auditPauseMs = 15_000;
/** One client soon gives up, and so has unknown outcomes. The other has the defaults. */
const tempers = [{ config: { timeoutMs: 2_000, requestTimeoutMs: 500 }, routing: { attemptTimeoutMs: 300 } }, {}];

/** The terminals of the order-entry application in two clients, and an auditor who checks the consistency conditions while they work. */
export class OrderTerminals {
  readonly #runtime: Runtime;
  readonly #onOddity: (text: string) => void;
  readonly #clients: readonly { close(): Promise<void> }[];
  readonly #applications: readonly FlotillaOrderEntry[];
  readonly #ledger = new OrdersLedger();
  readonly #faults = new Set<string>();
  #working: Promise<unknown> = Promise.resolve();

  constructor(schedulerClient: SchedulerClient, runtime: Runtime, onOddity: (text: string) => void) {
    const clients = tempers.map((temper) => createTransactionClient({ schedulerClient, runtime, ...temper }));
    this.#runtime = runtime;
    this.#onOddity = onOddity;
    this.#clients = clients;
    this.#applications = clients.map((client) => new FlotillaOrderEntry(client, size));
  }

  /** Loads the initial rows, for which no fault may have begun. The terminals then work until `stopping` aborts. */
  async start(terminals: number, stopping: AbortSignal): Promise<void> {
    await this.#patient.load();
    const pause = (ms: number) => this.#runtime.timers.sleep(ms, stopping).catch(() => {});
    const work = async (terminal: number): Promise<void> => {
      const random = this.#runtime.random.fork(`terminal ${terminal}`);
      // The terminals of a warehouse take the clients in turn.
      const application = this.#applications[Math.floor(terminal / size.warehouses) % tempers.length]!;
      for (; !stopping.aborted; await pause(beatMs - (wallMs() % beatMs))) {
        const error = await serveRequest(application, drawRequest(random, terminal, size), this.#ledger);
        if (error !== undefined) this.#reportIfOdd(error);
      }
    };
    const audit = async (): Promise<void> => {
      for (await pause(auditPauseMs); !stopping.aborted; await pause(auditPauseMs)) await this.#check(undefined);
    };
    this.#working = Promise.all([audit(), ...Array.from({ length: terminals }, (_, terminal) => work(terminal))]);
  }

  /** Waits for the last transactions. With `limitMs` the data are then held against all that the terminals were told. */
  async finish(limitMs: number | undefined): Promise<OrdersRecord> {
    await this.#working;
    const deadlineMs = wallMs() + (limitMs ?? 0);
    while (limitMs !== undefined && !(await this.#check(this.#ledger))) {
      if (wallMs() > deadlineMs) {
        this.#faults.add(`the tables could not be read within ${limitMs / 1_000} s`);
        break;
      }
      await this.#runtime.timers.sleep(beatMs);
    }
    for (const client of this.#clients) await client.close();
    return { ...this.#ledger.counts, faults: [...this.#faults] };
  }

  get #patient(): FlotillaOrderEntry {
    return this.#applications.at(-1)!;
  }

  /** Says whether everything could be read. */
  async #check(ledger: OrdersLedger | undefined): Promise<boolean> {
    try {
      for (const fault of await this.#patient.check(ledger)) this.#faults.add(fault);
      return true;
    } catch (error) {
      this.#reportIfOdd(error as Error);
      return false;
    }
  }

  /** No fault excuses a missing row, or a request that is called invalid. */
  #reportIfOdd(error: Error): void {
    if (!(error instanceof TransactionError) || error.code === 'invalidArgument')
      this.#onOddity(`order entry ended with ${error.stack}`);
  }
}
