import { ClosedError } from '@flotilla/client';
import { untilAborted } from '@flotilla/runtime';
import { type SchedulerClient, SchedulerError } from '@flotilla/scheduler-client';
import { Subject } from 'rxjs';
import { type SchedulerCall, schedulerCalls } from './question.ts';
import type { SharedDirectory } from './shared-directory.ts';

/** The holder's scheduler, as far as clients use it. */
export function schedulerOf(directory: SharedDirectory): SchedulerClient {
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
        // Callers repeat what is unavailable, and would keep the process of a closed database alive.
        const failure = cause instanceof ClosedError ? 'closed' : 'unavailable';
        const code = signal?.aborted === true ? 'cancelled' : failure;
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
    getLeadHistory: forwarded('getLeadHistory'),
    getVersionLifetime: forwarded('getVersionLifetime'),
    changeVersionLifetime: forwarded('changeVersionLifetime'),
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
