import { types } from 'node:util';
import { coordinationpb, etcdserverpb } from '@flotilla/protocol';
import type { MachineSubscription } from '@flotilla/raftstore';
import { leaseIdPieces, leaseKeyPieces } from './lease-pieces.ts';
import { MachineError } from './machine-error.ts';
import type { MvccStore } from './mvcc-store.ts';
import { checkQuery } from './query-run.ts';
import { checkReadRevision, headerOf } from './range-read.ts';
import { field, lengthOf, nest, type Piece, rangePieces, type StoreReading } from './response-pieces.ts';
import { StepMeter, type Steps, type Turns } from './steps.ts';
import { planTransaction, type TransactionPlan } from './transaction-run.ts';

const { TxnResponse } = etcdserverpb;
/** Clients of etcd take no larger message. */
const maxAnswerBytes = 2 ** 31;

/**
 * The answer to a range, a read-only transaction or a list about leases, read at one revision in steps between which the replica goes on.
 *
 * The keys are selected first, which gives the length that gRPC sends before a message. Values are read only when their piece is asked for:
 * an answer that is held whole costs more in garbage collection than in reading.
 */
export class LargeAnswer implements MachineSubscription {
  readonly needsNoLeader = true;
  readonly #store: MvccStore;
  readonly #query: coordinationpb.Query;
  readonly #turns: Turns;
  readonly #open: Set<LargeAnswer>;
  /** The last one first. */
  #pieces: Piece[] | undefined;
  /** The oldest revision that is read. */
  #pinned = 0n;
  #bytes = 0;
  #isClosed = false;

  /** The answer is a member of `open` while it has pieces to give. */
  constructor(store: MvccStore, query: coordinationpb.Query, turns: Turns, open: Set<LargeAnswer>) {
    this.#open = open;
    this.#store = store;
    this.#query = query;
    this.#turns = turns;
  }

  async next(): Promise<Uint8Array | undefined> {
    if (this.#pieces !== undefined) return this.#nextPiece();
    this.#pieces = [];
    const answer = await this.#read();
    return this.#isClosed ? undefined : coordinationpb.Answer.encode(answer);
  }

  close(): void {
    this.#isClosed = true;
    this.#pieces = [];
    this.#open.delete(this);
  }

  /** Reads the remaining values if a purge could take them, so that a slow reader holds no history back. */
  *beforePurge(): Steps<void> {
    if (this.#pinned >= this.#store.compactRevision) return;
    for (let position = 0; this.#pieces !== undefined && position < this.#pieces.length; position += 1) {
      const piece = this.#pieces[position] as Piece;
      if (types.isUint8Array(piece)) continue;
      this.#pieces[position] = piece.read();
      yield;
    }
    this.#open.delete(this);
  }

  async #nextPiece(): Promise<Uint8Array | undefined> {
    const coming = this.#pieces?.at(-1);
    if (coming !== undefined && !types.isUint8Array(coming)) await this.#turns.next();
    const piece = this.#pieces?.pop();
    return piece === undefined || types.isUint8Array(piece) ? piece : piece.read();
  }

  /** A compaction beyond the revision ends the selection, since changes that it needs may be purged. */
  async #read(): Promise<coordinationpb.Answer> {
    try {
      await this.#turns.next();
      const pieces = await this.#turns.run(this.#select(), () => {
        if (this.#isClosed) throw new MachineError('InvalidArgument', { detail: 'nobody waits for the answer' });
        checkReadRevision(this.#store, this.#pinned);
      });
      return coordinationpb.Answer.create({ pieces });
    } catch (error) {
      if (error instanceof MachineError) return error.toAnswer();
      throw error;
    }
  }

  *#select(): Steps<coordinationpb.AnswerPieces> {
    const pieces = yield* this.#answer();
    this.#pieces = pieces.reverse();
    this.#open.add(this);
    return { count: pieces.length, bytes: lengthOf(pieces) };
  }

  *#answer(): Steps<Piece[]> {
    const store = this.#store;
    const { leaseLeases, leaseTimeToLive, range, txn } = this.#query;
    checkQuery(store, this.#query);
    const reading = { store, revision: store.revision, meter: new StepMeter() };
    this.#pinned = BigInt(store.revision);
    if (range !== undefined) return yield* this.#range(reading, range);
    if (txn !== undefined) return yield* this.#transaction(reading, yield* planTransaction(reading, txn));
    if (leaseLeases !== undefined) return yield* leaseIdPieces(store);
    if (leaseTimeToLive?.keys === true) return yield* leaseKeyPieces(store, leaseTimeToLive.ID);
    throw new MachineError('InvalidArgument', {
      detail: 'only ranges, transactions and lists about leases are answered in pieces',
    });
  }

  *#transaction(reading: StoreReading, { succeeded, operations }: TransactionPlan): Steps<Piece[]> {
    let pieces: Piece[] = [TxnResponse.encode(TxnResponse.create({ header: headerOf(reading.revision), succeeded }))];
    for (const operation of operations) {
      if (operation.type !== 'range' && operation.type !== 'transaction') continue;
      const response = yield* operation.type === 'range'
        ? this.#range(reading, operation.request)
        : this.#transaction(reading, operation.plan);
      pieces = pieces.concat(nest(field.responses, nest(field.operation[operation.type], response)));
    }
    return pieces;
  }

  *#range(reading: StoreReading, request: etcdserverpb.RangeRequest): Steps<Piece[]> {
    checkReadRevision(this.#store, request.revision);
    if (request.revision > 0n && request.revision < this.#pinned) this.#pinned = request.revision;
    const pieces = yield* rangePieces(reading, request);
    this.#bytes += lengthOf(pieces);
    if (this.#bytes <= maxAnswerBytes) return pieces;
    throw new MachineError('InvalidArgument', { detail: 'the answer is larger than 2 GiB; read it in pages' });
  }
}
