import { realpath } from 'node:fs/promises';
import { resolve } from 'node:path';
import { createSystemRuntime, silentLogger, untilAborted } from '@flotilla/runtime';
import { type SchedulerClient, SchedulerError } from '@flotilla/scheduler-client';
import { Subject } from 'rxjs';
import type { Database } from '../database.ts';
import { databaseOver } from '../database-over.ts';
import { SharedDirectory } from './shared-directory.ts';
import { type SchedulerCall, schedulerCalls } from './socket-message.ts';

/** Opens a directory that other processes may have open too. */
export async function openShared(path: string, timeoutMs: number, signal: AbortSignal | undefined): Promise<Database> {
  const runtime = createSystemRuntime({ logger: silentLogger });
  // A takeover has to find the same directory, though the working directory or a link may have changed by then.
  const fixed = await realpath(path).catch(() => resolve(path));
  const directory = await SharedDirectory.open(fixed, runtime, { signal, timeoutMs });
  const reach = { runtime, schedulerClient: schedulerOf(directory), localStore: directory };
  return databaseOver(reach, { timeoutMs, close: () => directory.close() });
}

/** The holder's scheduler, as far as clients use it. */
function schedulerOf(directory: SharedDirectory): SchedulerClient {
  const forwarded =
    <Result>(call: SchedulerCall) =>
    async (...args: readonly unknown[]): Promise<Result> => {
      const count = schedulerCalls[call];
      const signal = args[count] as AbortSignal | undefined;
      const answer = directory.askScheduler(call, args.slice(0, count));
      try {
        return (await (signal === undefined ? answer : untilAborted(answer, signal))) as Result;
      } catch (cause) {
        if (cause instanceof SchedulerError) throw cause;
        const code = signal?.aborted === true ? 'cancelled' : 'unavailable';
        throw new SchedulerError(code, `${call}: ${(cause as Error)?.message}`, { cause });
      }
    };
  const refused = () => Promise.reject(new SchedulerError('denied', 'only a store makes this call'));
  return {
    clusterId: directory.clusterId,
    isBootstrapped: forwarded('isBootstrapped'),
    allocateTimestamps: forwarded('allocateTimestamps'),
    getGcSafePoint: forwarded('getGcSafePoint'),
    updateGcSafePoint: forwarded('updateGcSafePoint'),
    getStore: forwarded('getStore'),
    getAllStores: forwarded('getAllStores'),
    getRegion: forwarded('getRegion'),
    getRegionById: forwarded('getRegionById'),
    scanRegions: forwarded('scanRegions'),
    bootstrap: refused,
    allocId: refused,
    putStore: refused,
    askSplit: refused,
    reportSplit: refused,
    storeHeartbeat: refused,
    regionHeartbeat: () => {},
    regionHeartbeatResponses: new Subject(),
    close: async () => {},
  };
}
