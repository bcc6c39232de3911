import type { flotillapb, metapb } from '@flotilla/protocol';
import type { LostMajority } from '../remote/lost-majority.ts';
import type { BackupCondition } from './backup-findings.ts';
import type { RegionTally } from './region-tally.ts';

/** What is known of a store that has not been removed. */
export interface StoreCondition {
  readonly store: metapb.Store;
  /** What the scheduler knows of the store. */
  readonly info?: flotillapb.StoreInfo | undefined;
  /** What the store says of itself; `undefined` if it does not answer. */
  readonly answer:
    | Pick<
        flotillapb.StoreHistoryResponse,
        'cpuShortage' | 'damage' | 'diskTrouble' | 'inconsistencies' | 'links' | 'lockWait' | 'overload'
      >
    | undefined;
}

/** The facts from which a cluster's health is judged. Those that are absent could not be found out. */
export interface ClusterCondition {
  /** Whether a node of the cluster has gathered the facts, and not a command. */
  readonly isSeenByNode?: boolean | undefined;
  /** Set if the scheduler does not answer, with `lostMajority` if the reason is that at most half of its members do. */
  readonly silentScheduler?: { readonly address: string; readonly lostMajority?: LostMajority | undefined } | undefined;
  readonly stores: readonly StoreCondition[];
  readonly tally?: RegionTally | undefined;
  readonly tolerance?:
    | {
        readonly mustStay: readonly { readonly storeId?: number | null | undefined }[];
        readonly hasMajorities?: boolean | undefined;
      }
    | undefined;
  readonly wantedReplicas?: number | undefined;
  readonly backups?: BackupCondition | undefined;
  /** Unix time in milliseconds. */
  readonly nowMs: number;
}
