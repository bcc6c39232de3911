import type { OrdersLedger } from './ledger.ts';
import type { Inputs, OrdersRequest } from './requests.ts';

/** The order-entry application on one database. Each of the five transactions resolves when it has committed. */
export type OrderEntry = { [Type in keyof Inputs]: (input: Inputs[Type]) => Promise<unknown> } & {
  /** How often the body of a transaction has begun, repetitions included. */
  readonly runs: number;
  /** Makes the indexes and the initial rows in an empty database. */
  load(): Promise<void>;
  /** Reads everything from one snapshot; see `findInconsistencies`. */
  check(ledger?: OrdersLedger): Promise<string[]>;
};

/** Runs the transaction of a request, and notes its outcome in the ledger. Resolves with the error if the transaction has one. */
export async function serveRequest(
  application: OrderEntry,
  request: OrdersRequest,
  ledger: OrdersLedger,
): Promise<(Error & { readonly code?: string }) | undefined> {
  try {
    // The compiler does not see that the type of a request chooses the method for that very request.
    await application[request.type](request as never);
    ledger.note(request, 'acknowledged');
    return undefined;
  } catch (thrown) {
    const error = thrown as Error & { readonly code?: string };
    ledger.note(request, error.code === 'outcomeUnknown' ? 'unknown' : 'failed');
    return error;
  }
}
