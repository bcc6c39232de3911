import { etcdserverpb, type mvccpb } from '@flotilla/protocol';
import type { Call } from '@flotilla/rpc/server';
import { EtcdError, grpcCode } from '../etcd-error.ts';
import type { MachineAccess } from '../machine/machine-access.ts';
import type { MachineCalls } from '../machine/machine-calls.ts';

const { RangeRequest, TxnRequest, RequestOp, Compare, PutRequest, DeleteRangeRequest } = etcdserverpb;
const { CompareCompareTarget: Target, RangeRequestSortOrder: Order, RangeRequestSortTarget: SortTarget } = etcdserverpb;

/** Seconds of a lease that is granted to a contender who brings none. Source: etcd. */
const defaultTtl = 60n;

/** A contender's key, which holds the place in line for as long as it exists. */
export interface Place {
  readonly key: Uint8Array;
  readonly createRevision: bigint;
  readonly lease: bigint;
  readonly header: etcdserverpb.ResponseHeader;
  /** The existing key and value; `undefined` if the key was just created. */
  readonly existing: mvccpb.KeyValue | undefined;
}

/**
 * Lines of contenders, kept as etcd's recipes keep them: under the line's name and a slash each has a key named after its lease, and
 * the one whose key was made first has the turn. Recipes in clients and this server share one line.
 */
export class Contention {
  readonly #calls: MachineCalls;
  readonly #machine: MachineAccess;

  constructor(calls: MachineCalls, machine: MachineAccess) {
    this.#calls = calls;
    this.#machine = machine;
  }

  /** Takes a place in the line, or finds the one that the lease has already. */
  async enter(call: Call, name: Uint8Array, wantedLease: bigint, value: Uint8Array): Promise<Place> {
    const lease = wantedLease === 0n ? await this.#grantLease(call) : wantedLease;
    const key = Buffer.concat([prefixOf(name), Buffer.from(BigInt.asUintN(64, lease).toString(16))]);
    const answer = await this.#calls.command(
      call,
      {
        txn: TxnRequest.create({
          compare: [Compare.create({ key, target: Target.CREATE, createRevision: 0n })],
          success: [RequestOp.create({ requestPut: PutRequest.create({ key, value, lease }) })],
          failure: [RequestOp.create({ requestRange: RangeRequest.create({ key }) })],
        }),
      },
      'txn',
    );
    const header = this.#calls.headerOf(answer);
    const existing = answer.responses[0]?.responseRange?.kvs[0];
    return { key, createRevision: existing?.createRevision ?? header.revision, lease, header, existing };
  }

  /** Resolves when all contenders ahead have left. A caller loses its place if it disconnects or its key is deleted. */
  async awaitTurn(call: Call, name: Uint8Array, place: Place): Promise<etcdserverpb.ResponseHeader> {
    try {
      for (;;) {
        const ahead = await this.#calls.query(
          call,
          {
            range: RangeRequest.create({
              ...prefixRange(name),
              limit: 1n,
              sortOrder: Order.DESCEND,
              sortTarget: SortTarget.CREATE,
              maxCreateRevision: place.createRevision - 1n,
            }),
          },
          'range',
        );
        const [last] = ahead.kvs;
        if (last === undefined) return await this.#checkPlace(call, place);
        await this.awaitChange(call, { key: last.key, rangeEnd: none }, (ahead.header?.revision ?? 0n) + 1n, 'delete');
      }
    } catch (error) {
      // Whoever has gone cannot leave by himself any more.
      await this.leave({ ...call, signal: new AbortController().signal }, place).catch(() => {});
      throw error;
    }
  }

  /** Gives the place up, unless the key is another's by now. */
  async leave(call: Call, place: Pick<Place, 'key' | 'createRevision'>): Promise<etcdserverpb.ResponseHeader> {
    const { key, createRevision } = place;
    const txn = TxnRequest.create({
      compare: [Compare.create({ key, target: Target.CREATE, createRevision })],
      success: [RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key }) })],
    });
    return this.#calls.headerOf(await this.#calls.command(call, { txn }, 'txn'));
  }

  /** The contender who has the turn, and the revision at which that is so. */
  async first(call: Call, name: Uint8Array): Promise<etcdserverpb.RangeResponse> {
    const range = RangeRequest.create({
      ...prefixRange(name),
      limit: 1n,
      sortOrder: Order.ASCEND,
      sortTarget: SortTarget.CREATE,
    });
    return this.#calls.query(call, { range }, 'range');
  }

  /** The first change of a range since a revision. @throws {EtcdError} when the caller has gone, or the history is compacted. */
  async awaitChange(
    call: Call,
    range: Pick<etcdserverpb.RangeRequest, 'key' | 'rangeEnd'>,
    startRevision: bigint,
    kind: 'delete' | 'any',
  ): Promise<mvccpb.Event> {
    const { WatchCreateRequest, WatchResponse, WatchCreateRequestFilterType: Filter } = etcdserverpb;
    const filters = kind === 'delete' ? [Filter.NOPUT] : [];
    for (let start = startRevision; !call.signal.aborted;) {
      const request = WatchCreateRequest.create({ ...range, startRevision: start, filters, progressNotify: true });
      const stream = this.#machine.follow(WatchCreateRequest.encode(request));
      const end = (): void => stream.close();
      call.signal.addEventListener('abort', end, { once: true });
      try {
        for (let piece = await stream.next(); piece !== undefined; piece = await stream.next()) {
          const { events, canceled, header } = WatchResponse.decode(piece);
          const [event] = events;
          if (event !== undefined) return event;
          if (canceled)
            throw new EtcdError(grpcCode.outOfRange, 'etcdserver: mvcc: required revision has been compacted');
          start = (header?.revision ?? start - 1n) + 1n;
        }
      } finally {
        call.signal.removeEventListener('abort', end);
        stream.close();
      }
    }
    throw new EtcdError(grpcCode.cancelled, 'context canceled');
  }

  async #grantLease(call: Call): Promise<bigint> {
    const { ID } = await this.#calls.command(call, { leaseGrant: { TTL: defaultTtl, ID: 0n } }, 'leaseGrant');
    return ID;
  }

  /** Checks that the contender's key still exists: its lease may have expired during the wait. */
  async #checkPlace(call: Call, place: Place): Promise<etcdserverpb.ResponseHeader> {
    const answer = await this.#calls.query(call, { range: RangeRequest.create({ key: place.key }) }, 'range');
    if (answer.kvs[0]?.createRevision !== place.createRevision) {
      throw new EtcdError(grpcCode.unknown, 'mutex: session is expired');
    }
    return this.#calls.headerOf(answer);
  }
}

const none = new Uint8Array(0);
const slash = 0x2f;

/** The key prefix of a line of contenders. */
function prefixOf(name: Uint8Array): Buffer {
  return Buffer.concat([name, Uint8Array.of(slash)]);
}

/** All keys of a line. */
export function prefixRange(name: Uint8Array): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
  return { key: prefixOf(name), rangeEnd: Buffer.concat([name, Uint8Array.of(slash + 1)]) };
}
