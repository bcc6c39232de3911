import { coordinationpb, etcdserverpb, mvccpb, Writer } from '@flotilla/protocol';
import type { MachineSubscription } from '@flotilla/raftstore';
import { MachineError } from './machine-error.ts';
import type { MvccStore } from './mvcc-store.ts';
import { checkQuery } from './query-run.ts';
import { checkReadRevision, headerOf } from './range-read.ts';
import { selectRange, stepWeight, weightOf } from './range-selection.ts';
import type { Steps, Turns } from './steps.ts';
import { planTransaction, type TransactionPlan } from './transaction-run.ts';

const { RangeResponse, TxnResponse } = etcdserverpb;
/** Clients of etcd take no larger message. */
const maxAnswerBytes = 2 ** 31;
/** The numbers of the fields that are encoded here. */
const field = { kvs: 2, responses: 3, responseRange: 1, responseTxn: 4 } as const;

/**
 * The answer to a range or a read-only transaction, read at one revision in steps between which the replica goes on. A stored record is
 * an encoded `KeyValue`, and is copied once, into its piece.
 *
 * All pieces are made before the first is given out: gRPC sends a message's length first, and a slow reader must not hold history back.
 */
export class LargeAnswer implements MachineSubscription {
  readonly #store: MvccStore;
  readonly #query: coordinationpb.Query;
  readonly #turns: Turns;
  /** The last one first. */
  #pieces: Uint8Array[] | undefined;
  /** The revision of the range that is being read. */
  #pinned = 0n;
  #bytes = 0;
  #isClosed = false;

  constructor(store: MvccStore, query: coordinationpb.Query, turns: Turns) {
    this.#store = store;
    this.#query = query;
    this.#turns = turns;
  }

  async next(): Promise<Uint8Array | undefined> {
    if (this.#pieces !== undefined) return this.#pieces.pop();
    this.#pieces = [];
    const answer = await this.#read();
    return this.#isClosed ? undefined : coordinationpb.Answer.encode(answer);
  }

  close(): void {
    this.#isClosed = true;
    this.#pieces = [];
  }

  /** A compaction beyond the revision ends the read, since records that it needs may be purged. */
  async #read(): Promise<coordinationpb.Answer> {
    try {
      await this.#turns.next();
      const pieces = await this.#turns.run(this.#answer(), () => {
        if (this.#isClosed) throw new MachineError('InvalidArgument', { detail: 'nobody waits for the answer' });
        checkReadRevision(this.#store, this.#pinned);
      });
      this.#pieces = pieces.reverse();
      return coordinationpb.Answer.create({ pieces: { count: pieces.length } });
    } catch (error) {
      if (error instanceof MachineError) return error.toAnswer();
      throw error;
    }
  }

  *#answer(): Steps<Uint8Array[]> {
    const store = this.#store;
    const { range, txn } = this.#query;
    checkQuery(store, this.#query);
    if (range !== undefined) return yield* this.#range(range, store.revision);
    if (txn !== undefined) return yield* this.#transaction(planTransaction(store, txn), store.revision);
    throw new MachineError('InvalidArgument', { detail: 'only ranges and transactions are answered in pieces' });
  }

  *#transaction({ succeeded, operations }: TransactionPlan, revision: number): Steps<Uint8Array[]> {
    let pieces = [TxnResponse.encode(TxnResponse.create({ header: headerOf(revision), succeeded }))];
    for (const operation of operations) {
      yield;
      if (operation.type === 'range') {
        const response = yield* this.#range(operation.request, revision);
        pieces = pieces.concat(nest(field.responses, nest(field.responseRange, response)));
      } else if (operation.type === 'transaction') {
        const response = yield* this.#transaction(operation.plan, revision);
        pieces = pieces.concat(nest(field.responses, nest(field.responseTxn, response)));
      }
    }
    return pieces;
  }

  *#range(request: etcdserverpb.RangeRequest, revision: number): Steps<Uint8Array[]> {
    const store = this.#store;
    this.#pinned = request.revision > 0n ? request.revision : BigInt(revision);
    checkReadRevision(store, this.#pinned);
    const { found, more, count } = yield* selectRange(store, request, revision);
    const pieces = [RangeResponse.encode(RangeResponse.create({ header: headerOf(revision) }))];
    let records: Uint8Array[] = [];
    let weight = 0;
    for (const key of found) {
      const { history, version } = key;
      records.push(
        request.keysOnly ? mvccpb.KeyValue.encode(store.bareKeyValueOf(history, version)) : store.recordOf(version),
      );
      weight += weightOf(key, request.keysOnly);
      if (weight < stepWeight) continue;
      pieces.push(this.#pieceOf(records));
      records = [];
      weight = 0;
      yield;
    }
    pieces.push(this.#pieceOf(records), RangeResponse.encode(RangeResponse.create({ more, count: BigInt(count) })));
    return pieces.filter(({ length }) => length > 0);
  }

  #pieceOf(records: readonly Uint8Array[]): Uint8Array {
    const piece = encodeRecords(records);
    this.#bytes += piece.length;
    if (this.#bytes <= maxAnswerBytes) return piece;
    throw new MachineError('InvalidArgument', { detail: 'the answer is larger than 2 GiB; read it in pages' });
  }
}

const writer = Writer.create();

function tagOf(number: number): number {
  return (number << 3) | 2;
}

/** The pieces of a message, as a field of another. */
function nest(number: number, pieces: readonly Uint8Array[]): Uint8Array[] {
  const length = pieces.reduce((sum, piece) => sum + piece.length, 0);
  return [writer.reset().uint32(tagOf(number)).uint64(length).finish(), ...pieces];
}

/** The records as the keys of a `RangeResponse`. */
function encodeRecords(records: readonly Uint8Array[]): Uint8Array {
  // Beside each record: the tag, and a length of at most 5 bytes.
  const piece = Buffer.allocUnsafe(records.reduce((sum, { length }) => sum + 6 + length, 0));
  let end = 0;
  for (const record of records) {
    piece[end++] = tagOf(field.kvs);
    let rest = record.length;
    for (; rest >= 0x80; rest >>>= 7) piece[end++] = rest | 0x80;
    piece[end++] = rest;
    piece.set(record, end);
    end += record.length;
  }
  return piece.subarray(0, end);
}
