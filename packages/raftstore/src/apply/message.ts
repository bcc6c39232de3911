import type { metapb, raft_serverpb } from '@flotilla/protocol';
import type { ConfChange, Entry, Message } from '@flotilla/raft';
import type { MergeStep } from '../merge/merge-plan.ts';
import type { Proposal } from '../peer/proposal-queue.ts';
import type { RegionSplit } from '../split/split-plan.ts';

/** A message to the apply worker, about the applied state of one region. Messages of one region take effect in the order they were sent. */
export type ApplyMessage =
  /** The region has a peer here whose entries will follow. */
  | {
      readonly type: 'register';
      readonly regionId: number;
      readonly peerId: number;
      readonly region: metapb.Region;
      readonly applyState: raft_serverpb.RaftApplyState;
      readonly merge: raft_serverpb.MergeState | undefined;
      /** Whether the data match the apply state; false while a snapshot is still being installed. */
      readonly hasData: boolean;
    }
  /** Committed entries in log order; `proposals` is aligned with them. */
  | {
      readonly type: 'apply';
      readonly regionId: number;
      readonly entries: readonly Entry[];
      readonly proposals: readonly (Proposal | undefined)[] | undefined;
      /** Messages for the raft core once the entries are applied; returned with the result. */
      readonly responses: readonly Message[];
      /** When the first of them was known to be committed, by the monotonic clock. */
      readonly committedAtMs: number;
    }
  /** A snapshot is about to replace the region's data: records that, durably, before anything is deleted. */
  | {
      readonly type: 'beginSnapshot';
      readonly regionId: number;
      readonly peerId: number;
      readonly region: metapb.Region;
      readonly index: number;
      readonly term: number;
      /** Regions that have become part of this one, as the snapshot shows. */
      readonly merged: readonly metapb.Region[];
    }
  /** The snapshot's data is in place and durable. */
  | { readonly type: 'finishSnapshot'; readonly regionId: number }
  /** The region's machine, for which its messages waited, is loaded, or cannot be. */
  | { readonly type: 'machineSettled'; readonly regionId: number }
  /** The region's peer goes for good: leaves a tombstone with the last epoch that it knows of. */
  | {
      readonly type: 'destroy';
      readonly regionId: number;
      readonly peerId: number;
      readonly region: metapb.Region;
      /** The epoch in which the peer is no longer a member, if it learned of its removal from others. */
      readonly finalEpoch: metapb.RegionEpoch | undefined;
    };

/** A change that applying an entry made to more than data; the peer follows it before it tells the core. */
export type ApplyChange =
  | {
      readonly type: 'confChange';
      /** The change as the raft core takes it. */
      readonly confChange: ConfChange;
      /** The region as the change has made it. */
      readonly region: metapb.Region;
    }
  /** A membership change that was refused at apply. The raft core must still be told. */
  | { readonly type: 'confChangeRefused' }
  | { readonly type: 'compactLog'; readonly truncated: raft_serverpb.RaftTruncatedState }
  | RegionSplit
  | MergeStep;

/** The outcome of an apply message. */
export type ApplyResult =
  | {
      readonly type: 'applied';
      readonly regionId: number;
      readonly index: number;
      readonly term: number;
      readonly entryBytes: number;
      readonly writtenBytes: number;
      /** Puts and deletes. */
      readonly writtenKeys: number;
      readonly changes: readonly ApplyChange[];
      readonly responses: readonly Message[];
    }
  | { readonly type: 'snapshotBegun'; readonly regionId: number }
  | { readonly type: 'snapshotFinished'; readonly regionId: number }
  | { readonly type: 'tombstoned'; readonly regionId: number; readonly peerId: number };
