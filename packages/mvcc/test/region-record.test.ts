// The bytes in these tests are those that release 0.4 writes and reads.

import type { StoredFamily } from '@flotilla/engine';
import { keyText } from '@flotilla/region';
import { clusterKeyOf } from '@flotilla/txn-format';
import { expect, test } from 'vitest';
import { Latches } from '../src/latches.ts';
import { defaultTransactionLimits as limits } from '../src/limits.ts';
import { SavedTombstoneRuns } from '../src/memory/saved-tombstone-runs.ts';
import { RecordChanges } from '../src/records/record-changes.ts';
import { readSafePoint, recordSafePoint } from '../src/records/safe-point-record.ts';
import type { RecordChange, RegionView } from '../src/region-storage.ts';

const startKey = clusterKeyOf(Buffer.from('a'));
const recordOf = (family: StoredFamily, ...fields: string[]): RecordChange => {
  return { family, key: startKey, value: Buffer.from(fields.join(''), 'hex') };
};

function viewOf(version: number, record?: RecordChange): RegionView {
  const get: RegionView['get'] = (family, key) =>
    family === record?.family && keyText(key) === keyText(record.key) ? record.value : undefined;
  return { regionId: 1, term: 1, version, startKey, endKey: Buffer.of(), get };
}

test("the safe point's record holds for one version of the region, and one without a version for none", () => {
  const record = recordOf('default', '000000000000001e', '0000000000000007');
  expect(recordSafePoint(viewOf(7), 30n)).toEqual(record);
  expect(readSafePoint(viewOf(7, record))).toEqual({ safePoint: 30n, isCurrent: true });
  expect(readSafePoint(viewOf(8, record))).toEqual({ safePoint: 30n, isCurrent: false });
  expect(readSafePoint(viewOf(7, recordOf('default', '000000000000001e')))).toEqual({
    safePoint: 30n,
    isCurrent: false,
  });
});

test('the record of tombstone runs holds for one version of the region', () => {
  const run = { from: 'b', to: 'c', since: 30n, keys: 256 };
  const record = recordOf('history', '0000000000000007', '000000000000001e', '4070000000000000', '000162', '000163');
  const savedIn = (view: RegionView) => new SavedTombstoneRuns(view, new Latches(), limits);
  const changes = new RecordChanges();
  savedIn(viewOf(7)).replace([run], changes);
  expect(changes.list).toEqual([record]);
  expect(savedIn(viewOf(7, record))).toMatchObject({ runs: [run], formerRuns: undefined });
  expect(savedIn(viewOf(8, record))).toMatchObject({ runs: [], formerRuns: [run] });
});
