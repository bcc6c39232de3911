// Responses that may be large are encoded in pieces, a step's work each. A stored record is an encoded `KeyValue`, and is not decoded.
import { etcdserverpb, mvccpb, Writer } from '@flotilla/protocol';
import type { MvccStore } from './mvcc-store.ts';
import { headerOf } from './range-read.ts';
import { type FoundKey, selectRange, weightOf } from './range-selection.ts';
import { type StepMeter, type Steps, weights } from './steps.ts';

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
  /** Hears of each piece of records, and may throw to give the work up. */
  readonly onPiece?: (bytes: number) => void;
}

/** The response to a checked range request. The first piece is its header. */
export function* rangePieces(reading: StoreReading, request: etcdserverpb.RangeRequest): Steps<Uint8Array[]> {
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
  { meter, onPiece, store }: Omit<StoreReading, 'revision'>,
  number: number,
  found: readonly FoundKey[],
  keysOnly: boolean,
): Steps<Uint8Array[]> {
  const pieces: Uint8Array[] = [];
  let records: Uint8Array[] = [];
  for (const key of found) {
    const { history, version } = key;
    records.push(keysOnly ? mvccpb.KeyValue.encode(store.bareKeyValueOf(history, version)) : store.recordOf(version));
    const isFull = meter.spend(weightOf(key, keysOnly));
    if (!isFull && key !== found.at(-1)) continue;
    const piece = encodeRecords(number, records);
    onPiece?.(piece.length);
    pieces.push(piece);
    records = [];
    if (isFull) yield;
  }
  return pieces;
}

/** The pieces as one. */
export function* joinPieces(pieces: readonly Uint8Array[], meter: StepMeter): Steps<Uint8Array> {
  const whole = Buffer.allocUnsafe(pieces.reduce((sum, { length }) => sum + length, 0));
  let end = 0;
  for (const piece of pieces) {
    whole.set(piece, end);
    end += piece.length;
    if (meter.spend(weights.visit + piece.length / 4)) yield;
  }
  return whole;
}

const writer = Writer.create();

function tagOf(number: number): number {
  return (number << 3) | 2;
}

/** The pieces of a message, as a field of another. */
export function nest(number: number, pieces: readonly Uint8Array[]): Uint8Array[] {
  const length = pieces.reduce((sum, piece) => sum + piece.length, 0);
  return [writer.reset().uint32(tagOf(number)).uint64(length).finish(), ...pieces];
}

/** The records as a repeated field. */
function encodeRecords(number: number, records: readonly Uint8Array[]): Uint8Array {
  // Beside each record: the tag, and a length of at most 5 bytes.
  const piece = Buffer.allocUnsafe(records.reduce((sum, { length }) => sum + 6 + length, 0));
  let end = 0;
  for (const record of records) {
    piece[end++] = tagOf(number);
    let rest = record.length;
    for (; rest >= 0x80; rest >>>= 7) piece[end++] = rest | 0x80;
    piece[end++] = rest;
    piece.set(record, end);
    end += record.length;
  }
  return piece.subarray(0, end);
}
