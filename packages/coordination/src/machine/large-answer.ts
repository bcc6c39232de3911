import { coordinationpb, etcdserverpb } from '@flotilla/protocol';
import type { MachineSubscription } from '@flotilla/raftstore';
import { MachineError } from './machine-error.ts';
import type { MvccStore } from './mvcc-store.ts';
import { checkQuery } from './query-run.ts';
import { checkReadRevision, headerOf } from './range-read.ts';
import { field, nest, rangePieces, type StoreReading } from './response-pieces.ts';
import { StepMeter, type Steps, type Turns } from './steps.ts';
import { planTransaction, type TransactionPlan } from './transaction-run.ts';

const { TxnResponse } = etcdserverpb;
/** Clients of etcd take no larger message. */
const maxAnswerBytes = 2 ** 31;

/**
 * The answer to a range or a read-only transaction, read at one revision in steps between which the replica goes on.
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
    const reading = {
      store,
      revision: store.revision,
      meter: new StepMeter(),
      onPiece: (bytes: number) => this.#count(bytes),
    };
    this.#pinned = BigInt(store.revision);
    if (range !== undefined) return yield* this.#range(reading, range);
    if (txn !== undefined) return yield* this.#transaction(reading, yield* planTransaction(reading, txn));
    throw new MachineError('InvalidArgument', { detail: 'only ranges and transactions are answered in pieces' });
  }

  *#transaction(reading: StoreReading, { succeeded, operations }: TransactionPlan): Steps<Uint8Array[]> {
    let pieces = [TxnResponse.encode(TxnResponse.create({ header: headerOf(reading.revision), succeeded }))];
    for (const operation of operations) {
      if (operation.type !== 'range' && operation.type !== 'transaction') continue;
      const response = yield* operation.type === 'range'
        ? this.#range(reading, operation.request)
        : this.#transaction(reading, operation.plan);
      pieces = pieces.concat(nest(field.responses, nest(field.operation[operation.type], response)));
    }
    return pieces;
  }

  #range(reading: StoreReading, request: etcdserverpb.RangeRequest): Steps<Uint8Array[]> {
    this.#pinned = request.revision > 0n ? request.revision : BigInt(reading.revision);
    checkReadRevision(this.#store, this.#pinned);
    return rangePieces(reading, request);
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes <= maxAnswerBytes) return;
    throw new MachineError('InvalidArgument', { detail: 'the answer is larger than 2 GiB; read it in pages' });
  }
}
