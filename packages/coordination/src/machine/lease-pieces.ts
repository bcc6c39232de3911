// The long lists among the answers about leases, in pieces. Each list is copied in its first step, and so is of one moment.
import { etcdserverpb } from '@flotilla/protocol';
import { keyOf } from './key-index.ts';
import type { MvccStore } from './mvcc-store.ts';
import { headerOf } from './range-read.ts';
import { sortInSteps } from './sort-in-steps.ts';
import { type Steps, stepWeight, weights } from './steps.ts';

const { LeaseLeasesResponse: Leases, LeaseTimeToLiveResponse: TimeToLive } = etcdserverpb;

/** The ids or keys that one step encodes. */
export const listedPerStep: number = stepWeight / weights.encoding;

/** The response that lists all leases. The first piece is its header. */
export function* leaseIdPieces(store: MvccStore): Steps<Uint8Array[]> {
  const firstPiece = Leases.encode(Leases.create({ header: headerOf(store.revision) }));
  const ids = Array.from(store.leases.all(), ({ id }) => id);
  return yield* listPieces(firstPiece, ids, (some) =>
    Leases.encode(Leases.create({ leases: some.map((ID) => ({ ID })) })),
  );
}

/** The header and the keys of the response about one lease. Its time is left out, since only the leader knows that. */
export function* leaseKeyPieces(store: MvccStore, id: bigint): Steps<Uint8Array[]> {
  const firstPiece = TimeToLive.encode(TimeToLive.create({ header: headerOf(store.revision) }));
  return yield* listPieces(firstPiece, store.keysOfLease(id), (some) =>
    TimeToLive.encode(TimeToLive.create({ keys: some.map(keyOf) })),
  );
}

function* listPieces<Item>(
  firstPiece: Uint8Array,
  items: readonly Item[],
  encode: (some: Item[]) => Uint8Array,
): Steps<Uint8Array[]> {
  const sorted = yield* sortInSteps(items, (left, right) => (left < right ? -1 : 1));
  const pieces = [firstPiece];
  for (let from = 0; from < sorted.length; from += listedPerStep) {
    yield;
    pieces.push(encode(sorted.slice(from, from + listedPerStep)));
  }
  return pieces;
}
