import { dataKey, type EngineReader } from '@flotilla/engine';
import { entriesPrefix, prefixEnd } from '@flotilla/region';
import { clusterKeyOf, queueCollectionPrefix } from '@flotilla/transaction';

/** Whether a store's `data` have a record of any queue. */
export async function hasQueueRecords(data: EngineReader): Promise<boolean> {
  const first = Buffer.concat([entriesPrefix, Buffer.from(queueCollectionPrefix)]);
  const start = dataKey('write', clusterKeyOf(first));
  const end = dataKey('write', clusterKeyOf(prefixEnd(first)));
  return (await data.scan({ start, end, limit: 1 })).length > 0;
}
