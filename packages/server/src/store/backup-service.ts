import { flotillapb, type MethodDefinition } from '@flotilla/protocol';
import { type GrpcService, serveUnary, undecoded } from '@flotilla/rpc/server';
import { createBackupCalls } from './backup-calls.ts';
import { callContextOf, type TinyKvServiceOptions } from './tinykv-service.ts';

/** The service `flotillapb.Backups` of one store. */
export function createBackupService(options: TinyKvServiceOptions): GrpcService {
  const context = callContextOf(options);
  const calls = createBackupCalls(options.store, options.runtime);
  const served = Object.entries(flotillapb.Backups).map(([name, method]) => {
    const known = method as MethodDefinition<unknown, unknown>;
    return { name, method: known, handler: (request: unknown) => calls.call(known.path, request) as Promise<unknown> };
  });
  return {
    definition: Object.fromEntries(served.map(({ method, name }) => [name, undecoded(method)])),
    implementation: Object.fromEntries(
      served.map(({ handler, method, name }) => [name, serveUnary(method, context, handler)]),
    ),
    drain: () => calls.close(),
  };
}
