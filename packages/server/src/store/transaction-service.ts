import { flotillapb } from '@flotilla/protocol';
import type { GrpcService } from '@flotilla/rpc/server';
import { serveStoreCalls, type TinyKvServiceOptions } from './tinykv-service.ts';

/** The service `flotillapb.Transactions` of one store: what transactions have beyond TinyKV's calls. */
export function createTransactionService(options: TinyKvServiceOptions): GrpcService {
  return serveStoreCalls(flotillapb.Transactions, options);
}
