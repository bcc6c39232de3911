import { unreachable } from '@flotilla/runtime';
import type { SchedulerClient } from '../scheduler-client.ts';
import { timestampCallsOf } from '../timestamp-calls.ts';
import type { SchedulerAnswer, SchedulerCall } from './message.ts';

/** Makes a call on the thread's own client. */
export async function performCall(
  client: SchedulerClient,
  call: Exclude<SchedulerCall, { type: 'roster' | 'getLeadHistory' }>,
  signal: AbortSignal,
): Promise<SchedulerAnswer> {
  switch (call.type) {
    case 'bootstrap':
      return client.bootstrap(call.store, call.region, signal);
    case 'isBootstrapped':
      return client.isBootstrapped(signal);
    case 'allocId':
      return client.allocId(signal, call.storeAddress);
    case 'allocateTimestamps':
      return timestampCallsOf(client).allocateTimestamps(call.count, signal);
    case 'getGcSafePoint':
      return timestampCallsOf(client).getGcSafePoint(signal);
    case 'updateGcSafePoint':
      return timestampCallsOf(client).updateGcSafePoint(call.safePoint, signal);
    case 'getVersionLifetime':
      return client.getVersionLifetime?.(signal) ?? 0;
    case 'changeVersionLifetime':
      return client.changeVersionLifetime?.(call.lifetimeMs, signal);
    case 'putStore':
      return client.putStore(call.store, signal);
    case 'getStore':
      return client.getStore(call.storeId, signal);
    case 'getAllStores':
      return client.getAllStores(signal);
    case 'getRegion':
      return client.getRegion(call.key, signal);
    case 'getRegionById':
      return client.getRegionById(call.regionId, signal);
    case 'scanRegions':
      return client.scanRegions(call.startKey, call.endKey, call.limit, signal);
    case 'askSplit':
      return client.askSplit(call.region, call.count, signal);
    case 'reportSplit':
      return client.reportSplit(call.regions, signal);
    case 'storeHeartbeat':
      return client.storeHeartbeat(call.stats, signal);
    default:
      return unreachable(call, 'call to the scheduler');
  }
}
