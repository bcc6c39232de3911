import type { OperatorClient } from '@flotilla/scheduler-client';
import { withLostReplicas } from '../api/lost-replicas.ts';
import type { RegionDetail } from '../api/regions.ts';
import { readableSentence } from '../decision/readable-sentence.ts';
import { regionRow } from './region-row.ts';

/** One region in full, and why it is where it is. @throws {SchedulerError} with code `regionNotFound`. */
export async function readRegionDetail(
  operators: OperatorClient,
  regionId: number,
  silentStores: readonly number[],
): Promise<RegionDetail> {
  const [info, { history, considerations }] = await Promise.all([
    operators.getRegion(regionId),
    operators.explain({ regionId }),
  ]);
  const hex = (key: Uint8Array | undefined): string => Buffer.from(key ?? []).toString('hex');
  return {
    row: withLostReplicas(regionRow(info), silentStores),
    startKey: hex(info.region?.startKey),
    endKey: hex(info.region?.endKey),
    version: info.region?.regionEpoch?.version ?? 0,
    memberVersion: info.region?.regionEpoch?.confVer ?? 0,
    term: info.term,
    keyCount: info.approximateKeys,
    history: history.map(readableSentence),
    considerations: considerations.map(({ by, decision, notes }) => ({
      by,
      decision: readableSentence(decision),
      notes: notes.map(readableSentence),
    })),
  };
}
