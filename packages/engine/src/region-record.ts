// Records of the kv database that belong to the store and its regions: protobuf behind a checksum, as in the raft database. They
// are written together with the data they speak of, in one batch.
import { types } from 'node:util';
import { metapb, raft_serverpb } from '@flotilla/protocol';
import { CorruptedRecordError, type RecordKind } from './corrupted-record-error.ts';
import type { EngineReader, WriteBatch } from './engine.ts';
import { applyStateKey, prepareBootstrapKey, regionStateKey, storeIdentKey } from './key-layout.ts';
import { openRecord, sealRecord } from './sealed-record.ts';

/** The reader that the records come from. */
export type RecordReader = Pick<EngineReader, 'getSync' | 'path'>;

/** The region's apply state; `undefined` when it has none. @throws {CorruptedRecordError} */
export function readApplyState(reader: RecordReader, regionId: number): raft_serverpb.RaftApplyState | undefined {
  const place = { kind: 'applyState', regionId } as const;
  return read(reader, applyStateKey(regionId), place, raft_serverpb.RaftApplyState.decode);
}

/** Adds the region's apply state. Invariant: in the same batch as the changes it counts. */
export function putApplyState(batch: WriteBatch, regionId: number, state: raft_serverpb.RaftApplyState): void {
  put(batch, applyStateKey(regionId), raft_serverpb.RaftApplyState.encode(state));
}

/** The region's state, normal or tombstone; `undefined` when the store never had it. @throws {CorruptedRecordError} */
export function readRegionState(reader: RecordReader, regionId: number): raft_serverpb.RegionLocalState | undefined {
  const place = { kind: 'regionState', regionId } as const;
  return read(reader, regionStateKey(regionId), place, raft_serverpb.RegionLocalState.decode);
}

/** Adds the state of a region under the region's id. */
export function putRegionState(
  batch: WriteBatch,
  regionId: number,
  state: Pick<raft_serverpb.RegionLocalState, 'state' | 'region'> & Partial<raft_serverpb.RegionLocalState>,
): void {
  put(batch, regionStateKey(regionId), raft_serverpb.RegionLocalState.encode({ merge: undefined, ...state }));
}

/** The store's cluster and id; `undefined` before the bootstrap. @throws {CorruptedRecordError} */
export function readStoreIdent(reader: RecordReader): raft_serverpb.StoreIdent | undefined {
  return read(reader, storeIdentKey, { kind: 'storeIdent', regionId: undefined }, raft_serverpb.StoreIdent.decode);
}

/** Adds the store's cluster and id. */
export function putStoreIdent(batch: WriteBatch, ident: raft_serverpb.StoreIdent): void {
  put(batch, storeIdentKey, raft_serverpb.StoreIdent.encode(ident));
}

/** The region that a bootstrap under way proposes; `undefined` when none is. @throws {CorruptedRecordError} */
export function readPrepareBootstrap(reader: RecordReader): metapb.Region | undefined {
  return read(reader, prepareBootstrapKey, { kind: 'preparedRegion', regionId: undefined }, metapb.Region.decode);
}

/** Adds the region that a bootstrap proposes. */
export function putPrepareBootstrap(batch: WriteBatch, region: metapb.Region): void {
  put(batch, prepareBootstrapKey, metapb.Region.encode(region));
}

interface Place {
  readonly kind: RecordKind;
  readonly regionId: number | undefined;
}

function read<Value>(
  reader: RecordReader,
  key: Uint8Array,
  place: Place,
  decode: (payload: Uint8Array) => Value,
): Value | undefined {
  const record = reader.getSync(key);
  if (record === undefined) return undefined;
  const payload = openRecord(key, record);
  if (types.isUint8Array(payload)) return decode(payload);
  throw new CorruptedRecordError(reader.path, { ...place, index: undefined, ...payload });
}

function put(batch: WriteBatch, key: Uint8Array, payload: Uint8Array): void {
  batch.put(key, sealRecord(key, payload));
}
