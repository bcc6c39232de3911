import { flotillapb, type MethodDefinition } from '@flotilla/protocol';
import { type GrpcService, serveUnary } from '@flotilla/rpc/server';
import { createBackupCalls } from './backup-calls.ts';
import { callContextOf, type TinyKvServiceOptions } from './tinykv-service.ts';

/** The service `flotillapb.Backups` of one store. */
export function createBackupService(options: TinyKvServiceOptions): GrpcService {
  const context = callContextOf(options);
  const calls = createBackupCalls(options.store, options.runtime);
  const methods = Object.values(flotillapb.Backups) as MethodDefinition<unknown, unknown>[];
  return {
    methods: methods.map((method) =>
      serveUnary(method, context, (request) => calls.call(method.path, request) as Promise<unknown>),
    ),
    drain: () => calls.close(),
  };
}
