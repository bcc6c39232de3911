import { drawRequest, type OrderEntry, OrdersLedger, type OrdersSize, serveRequest } from '@flotilla/orders';
import type { Random } from '@flotilla/runtime';

/** What the terminals of the orders suite do on one database. */
export interface Job {
  /** How often the body of a transaction has begun, repetitions included. */
  readonly runs: number;
  /** Makes the initial rows in an empty database. */
  load(): Promise<void>;
  /** Runs a terminal's next transaction. Resolves with its kind and the cause if it has failed. */
  transact(random: Random, terminal: number): Promise<string | undefined>;
  /** Names the consistency conditions that are broken. */
  check(): Promise<string[]>;
}

/** The order-entry application, with the mix of its five transactions. */
export function ordersJob(application: OrderEntry, size: OrdersSize): Job {
  const ledger = new OrdersLedger();
  return {
    get runs() {
      return application.runs;
    },
    load: () => application.load(),
    async transact(random, terminal) {
      const request = drawRequest(random, terminal, size);
      const error = await serveRequest(application, request, ledger);
      return error && `${request.type} ${error.code ?? error.message}`;
    },
    check: () => application.check(ledger),
  };
}
