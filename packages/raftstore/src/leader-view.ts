import { dataKey, type Engine, type StoredFamily } from '@flotilla/engine';
import { type errorpb, type metapb, raft_cmdpb } from '@flotilla/protocol';
import { isInitialized, type RegionTree } from '@flotilla/region';
import type { RegionSnapshot } from './command-result.ts';
import type { RequestMeter } from './load/replica-cost.ts';
import type { ReadLog } from './log-reader.ts';
import { mergeUnderWay } from './merge/merge-plan.ts';
import { checkCommand } from './peer/command-check.ts';
import { serverIsBusy } from './region-error.ts';
import type { KeysWrittenSince } from './written-keys.ts';

/**
 * A region's data as its leader here has applied them, valid until the caller's next `await`. No quorum has confirmed
 * that the store still leads. So a result that is derived from the view counts only after a command with the view's
 * `term`, which is refused once another store may have led, or after a read that was begun later.
 */
export interface LeaderView {
  readonly region: metapb.Region;
  readonly term: number;
  get(family: StoredFamily, key: Uint8Array): Uint8Array | undefined;
  /** As `get` for each key, beside the thread. The values may be later than the view, and even of another leader. */
  readonly getMany?: ((family: StoredFamily, keys: readonly Uint8Array[]) => ReturnType<Engine['getMany']>) | undefined;
  /** Counts a read and returns true if the view needs no confirmation, because the region has no other replica. */
  readonly confirmAtOnce?: (() => boolean) | undefined;
  /** Everything up to this entry of the log is applied. */
  readonly appliedIndex?: number | undefined;
  /** Has the followers apply through `appliedIndex` soon. They learn of the commit of records only with the next message otherwise. */
  readonly announceApplied?: (() => void) | undefined;
  /** See the function of this name in `written-keys.ts`. */
  readonly keysWrittenSince?: KeysWrittenSince | undefined;
  /** See the function of this name in `log-reader.ts`. */
  readonly readLog?: ReadLog | undefined;
  /** Takes note of the requests that are served from views, so that the scheduler can balance them. */
  readonly meter?: RequestMeter | undefined;
  /** The same data for longer, for reads between the two keys. The caller closes the snapshot. `undefined` when too many are open. */
  readonly openSnapshot?: ((startKey?: Uint8Array, endKey?: Uint8Array) => RegionSnapshot | undefined) | undefined;
}

/** The view, or the region's reason for having none. */
export type LeaderViewOutcome =
  { readonly type: 'leading'; readonly view: LeaderView } | { readonly type: 'refused'; readonly error: errorpb.Error };

/** The peer that may lead. */
export interface ViewedPeer {
  readonly meta: metapb.Peer;
  readonly region: metapb.Region;
  readonly term: number;
  readonly isLeader: boolean;
  readonly appliedIndex: number;
  /** A merge of the region into its neighbour that is under way. */
  readonly merge: unknown;
  readonly leader: metapb.Peer | undefined;
  readonly flow: { readonly cost: RequestMeter };
  /** Held once everything that earlier leaders committed is applied. */
  readonly leadership: { readonly term: number } | undefined;
}

/** The store that the peer is on. */
export interface ViewedStore {
  readonly storeId: number;
  readonly kvEngine: Engine;
  readonly regions: RegionTree<{ readonly region: metapb.Region }>;
}

/** The calls of a view that need more than the peer. */
export type ViewCalls = Pick<
  LeaderView,
  'announceApplied' | 'confirmAtOnce' | 'getMany' | 'keysWrittenSince' | 'openSnapshot' | 'readLog'
>;

/** Looks at a region through its leader, if that is `peer` and the header fits. */
export function viewAsLeader(
  peer: ViewedPeer,
  header: raft_cmdpb.RaftRequestHeader,
  { kvEngine, regions, storeId }: ViewedStore,
  { announceApplied, confirmAtOnce, getMany, keysWrittenSince, openSnapshot, readLog }: ViewCalls,
): LeaderViewOutcome {
  const { appliedIndex, leader, leadership, meta, region, term } = peer;
  const isLeader = peer.isLeader && isInitialized(region);
  const target = { storeId, peerId: meta.id, region, regions, isLeader, leader, term };
  const error = checkCommand(raft_cmdpb.RaftCmdRequest.create({ header }), target);
  if (error !== undefined) return { type: 'refused', error };
  // The neighbour may have taken the range in, and writes since.
  if (peer.merge !== undefined) return { type: 'refused', error: mergeUnderWay() };
  if (leadership === undefined) {
    return { type: 'refused', error: serverIsBusy('the new leader has not applied everything yet') };
  }
  const get = (family: StoredFamily, key: Uint8Array) => kvEngine.getSync(dataKey(family, key));
  const meter = peer.flow.cost;
  return {
    type: 'leading',
    view: {
      region,
      term,
      get,
      getMany,
      confirmAtOnce,
      appliedIndex,
      announceApplied,
      keysWrittenSince,
      readLog,
      meter,
      openSnapshot,
    },
  };
}
