import { type GrpcService, undecoded } from '@flotilla/rpc/server';
import { callContextOf, serveTransactions, type TinyKvServiceOptions } from './tinykv-service.ts';
import { additionalTransactionMethods } from './transaction-calls.ts';

/** The service `flotillapb.Transactions` of one store: what transactions have beyond TinyKV's calls. */
export function createTransactionService(options: TinyKvServiceOptions): GrpcService {
  const methods = additionalTransactionMethods;
  const definition = Object.entries(methods).map(([name, method]) => [name, undecoded(method)]);
  return {
    definition: Object.fromEntries(definition),
    implementation: serveTransactions(methods, options, callContextOf(options)),
  };
}
