// Responses that may be large are encoded in pieces, a step's work each. A stored record is an encoded `KeyValue`, and is not decoded.
import { types } from 'node:util';
import { etcdserverpb, mvccpb, Writer } from '@flotilla/protocol';
import { assert } from '@flotilla/runtime';
import type { MvccStore } from './mvcc-store.ts';
import { headerOf } from './range-read.ts';
import { type FoundKey, selectRange, weightOf } from './range-selection.ts';
import { type StepMeter, type Steps, stepWeight, weights } from './steps.ts';

const { RangeResponse } = etcdserverpb;

/** The numbers of the fields that hold pieces. */
export const field = {
  kvs: 2,
  prevKvs: 3,
  responses: 3,
  events: 11,
  operation: { range: 1, put: 2, delete: 3, transaction: 4 },
  answer: { deleteRange: 4, txn: 5 },
} as const;

/** A store as it is at one revision, for work in steps. */
export interface StoreReading {
  readonly store: MvccStore;
  readonly revision: number;
  readonly meter: StepMeter;
}

/** Records that are read only when their piece is needed. Its length is known from the index. */
export interface UnreadPiece {
  readonly length: number;
  readonly weight: number;
  read(): Uint8Array;
}

/** A part of an encoded response. */
export type Piece = Uint8Array | UnreadPiece;

/** The response to a checked range request. The first piece is its header. */
export function* rangePieces(reading: StoreReading, request: etcdserverpb.RangeRequest): Steps<Piece[]> {
  const { meter, revision, store } = reading;
  const { found, more, count } = yield* selectRange(store, request, revision);
  if (meter.spend(count * weights.visit)) yield;
  return [
    RangeResponse.encode(RangeResponse.create({ header: headerOf(revision) })),
    ...(yield* recordPieces(reading, field.kvs, found, request.keysOnly)),
    RangeResponse.encode(RangeResponse.create({ more, count: BigInt(count) })),
  ].filter(({ length }) => length > 0);
}

/** The records of keys, as a repeated field. */
export function* recordPieces(
  { meter, store }: Omit<StoreReading, 'revision'>,
  number: number,
  found: readonly FoundKey[],
  keysOnly: boolean,
): Steps<Piece[]> {
  const pieces: Piece[] = [];
  for (let end = 0; end < found.length;) {
    const start = end;
    let weight = 0;
    for (; end < found.length && weight < stepWeight; end += 1) weight += weightOf(found[end] as FoundKey, keysOnly);
    const keys = found.slice(start, end);
    pieces.push(keysOnly ? bareKeys(store, number, keys) : unreadRecords(store, number, keys, weight));
    if (meter.spend(keysOnly ? weight : keys.length * weights.visit)) yield;
  }
  return pieces;
}

function bareKeys(store: MvccStore, number: number, keys: readonly FoundKey[]): Uint8Array {
  return encodeRecords(
    number,
    keys.map(({ history, version }) => mvccpb.KeyValue.encode(store.bareKeyValueOf(history, version))),
  );
}

function unreadRecords(store: MvccStore, number: number, keys: readonly FoundKey[], weight: number): UnreadPiece {
  const versions = keys.map(({ version }) => version);
  const length = versions.reduce((sum, { bytes }) => sum + fieldBytes(bytes), 0);
  const read = (): Uint8Array => {
    const piece = encodeRecords(
      number,
      versions.map((version) => store.recordOf(version)),
    );
    assert(piece.length === length, 'records have the length that the index knows');
    return piece;
  };
  return { length, weight, read };
}

/** The bytes of the pieces together. */
export function lengthOf(pieces: readonly Piece[]): number {
  return pieces.reduce((sum, { length }) => sum + length, 0);
}

/** The pieces as one. */
export function* joinPieces(pieces: readonly Piece[], meter: StepMeter): Steps<Uint8Array> {
  const whole = Buffer.allocUnsafe(lengthOf(pieces));
  let end = 0;
  for (const piece of pieces) {
    const isRead = types.isUint8Array(piece);
    whole.set(isRead ? piece : piece.read(), end);
    end += piece.length;
    if (meter.spend(isRead ? weights.visit + piece.length / 4 : piece.weight)) yield;
  }
  return whole;
}

const writer = Writer.create();

function tagOf(number: number): number {
  return (number << 3) | 2;
}

/** The pieces of a message, as a field of another. */
export function nest<Part extends Piece>(number: number, pieces: readonly Part[]): (Part | Uint8Array)[] {
  return [writer.reset().uint32(tagOf(number)).uint64(lengthOf(pieces)).finish(), ...pieces];
}

/** The bytes of a record as a field: the tag, the length with seven bits in each byte, and the record. */
function fieldBytes(length: number): number {
  return 1 + Math.ceil((32 - Math.clz32(length | 1)) / 7) + length;
}

/** The records as a repeated field. */
function encodeRecords(number: number, records: readonly Uint8Array[]): Uint8Array {
  const piece = Buffer.allocUnsafe(records.reduce((sum, { length }) => sum + fieldBytes(length), 0));
  let end = 0;
  for (const record of records) {
    piece[end++] = tagOf(number);
    let rest = record.length;
    for (; rest >= 0x80; rest >>>= 7) piece[end++] = rest | 0x80;
    piece[end++] = rest;
    piece.set(record, end);
    end += record.length;
  }
  return piece;
}
