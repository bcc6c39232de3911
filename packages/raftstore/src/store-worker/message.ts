import type { metapb, raft_serverpb } from '@flotilla/protocol';

/** A message that concerns the store rather than one of its regions. */
export type StoreMessage =
  /** A message for a region that has no peer here, or had none when it arrived. */
  | {
      readonly type: 'storeRaftMessage';
      readonly message: raft_serverpb.RaftMessage;
      /** The region's members, when the scheduler was asked whether the sender and this store are among them. */
      readonly members?: readonly metapb.Peer[] | undefined;
    }
  | { readonly type: 'storeTick'; readonly tick: StoreTick };

/** The periodic tasks of a store. */
export type StoreTick = 'diskCheck' | 'storeHeartbeat' | 'snapshotGc';
