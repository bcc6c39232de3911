// The `RegionRecord` in which a region that begins in the middle of a collection keeps a copy of that collection's schema:
//
//   version of the region (8 bytes)   cluster id (8)   schema version (8)   indexes (1)   collection prefix
//
// The byte for the indexes is 0 without any, 3 if one has rows 5, and otherwise 1. Release 0.9 writes 2 for rows 4.
//
// With the cluster's id, the record counts as missing after a restore too.
//
// Release 0.4 writes 25 bytes without the prefix, and a misrouted request could make it write the schema of another collection. So such a
// record counts as missing, as a longer one does for 0.4. Either leader then reads the catalog, and replaces the record.
import type { RecordChanges } from '../records/record-changes.ts';
import { RegionRecord } from '../records/region-record.ts';
import type { RegionView } from '../region-storage.ts';

/** What a collection demands of its writers. */
export interface Schema {
  readonly version: bigint;
  /** Without indexes, a writer that keeps none passes too. */
  readonly hasIndexes: boolean;
  /** Whether an index has rows 5, so that the writes of release 0.9 have to be checked. */
  readonly hasCurrentRows: boolean;
}

const record = new RegionRecord({ family: 'default', suffix: Buffer.of(0, 0xff), versionAt: 0 });
const schemaVersionAt = 8;
const hasIndexesAt = 16;
const prefixAt = 17;

/** The recorded schema, if the record is for this collection and the region as it is. */
export function readSchema(view: RegionView, clusterId: number, prefix: string): Schema | undefined {
  const { content, state } = record.read(view);
  if (state !== 'current' || content.toString('latin1', prefixAt) !== prefix) return undefined;
  if (content.readDoubleBE() !== clusterId) return undefined;
  const indexes = content[hasIndexesAt];
  return {
    version: content.readBigUInt64BE(schemaVersionAt),
    hasIndexes: indexes !== 0,
    hasCurrentRows: indexes === 3,
  };
}

/** Adds the change that records a schema, unless the record says so already or the region has no room for one. */
export function recordSchema(
  changes: RecordChanges,
  view: RegionView,
  clusterId: number,
  prefix: string,
  schema: Schema,
): void {
  if (readSchema(view, clusterId, prefix)?.version === schema.version) return;
  const content = Buffer.allocUnsafe(prefixAt + prefix.length);
  content.writeDoubleBE(clusterId);
  content.writeBigUInt64BE(schema.version, schemaVersionAt);
  content[hasIndexesAt] = schema.hasCurrentRows ? 3 : Number(schema.hasIndexes);
  content.write(prefix, prefixAt, 'latin1');
  const change = record.changeTo(view, content);
  if (change !== undefined) changes.list.push(change);
}
