import { flotillapb } from '@flotilla/protocol';
import type { GrpcService } from '@flotilla/rpc/server';
import { serveStoreCalls, type TinyKvServiceOptions } from './tinykv-service.ts';

/** The service `flotillapb.RawBatch` of one store. */
export function createRawBatchService(options: TinyKvServiceOptions): GrpcService {
  return serveStoreCalls(flotillapb.RawBatch, options);
}
