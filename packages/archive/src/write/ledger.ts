import { UnavailableError } from '@flotilla/client';
import { flotillapb, raft_cmdpb } from '@flotilla/protocol';
import type { RaftStoreHandle } from '@flotilla/raftstore';
import { isKeyInRegion } from '@flotilla/region';
import { type Clock, Semaphore } from '@flotilla/runtime';
import {
  type ArchiveRecord,
  archiveRecordKey,
  decodeRecord,
  encodeRecord,
  type KnownArchive,
  type WriterDirectory,
} from '../archive-record.ts';

/** The store through which the record is read and written. */
export type LedgerStore = Pick<Required<RaftStoreHandle>, 'clusterId' | 'execute' | 'leaderView' | 'status'>;

/** A database remembers so many archives, and can go back to any of them. */
const maxArchives = 8;

/**
 * The record of the archive, in the hands of the store that leads its region. Writes hold for that leader's term alone. So a store that was
 * deposed unawares can note no file, and therefore sends none.
 */
export class Ledger {
  readonly clusterId: number;
  /** The Unix time at which the store took the record over. */
  readonly takenMs: number;
  readonly #store: LedgerStore;
  readonly #directoryId: string | undefined;
  /** `undefined` for a store that is its whole cluster, which nobody can depose. */
  readonly #lead: { readonly regionId: number; readonly term: number } | undefined;
  readonly #writes = new Semaphore(1);
  #record: ArchiveRecord;

  private constructor(
    store: LedgerStore,
    leader: flotillapb.RegionStatus | undefined,
    record: ArchiveRecord,
    takenMs: number,
    directoryId: string | undefined,
  ) {
    this.#directoryId = directoryId;
    this.clusterId = store.clusterId;
    this.takenMs = takenMs;
    this.#store = store;
    this.#lead = leader && { regionId: leader.region?.id ?? 0, term: leader.term };
    this.#record = record;
  }

  /** The ledger, if the store leads its region; `notYet` while it leads, and has not applied what earlier leaders wrote. */
  static take(
    store: LedgerStore,
    {
      clock,
      directoryId,
      isAlone,
    }: { readonly isAlone: boolean; readonly clock: Clock; readonly directoryId?: string | undefined },
  ): Ledger | 'notYet' | undefined {
    const leader = store.status().find(leadsRecord);
    if (leader === undefined) return undefined;
    const seen = store.leaderView(headerOf(leader));
    if (seen.type === 'refused') return 'notYet';
    const record = decodeRecord(seen.view.get('default', archiveRecordKey));
    return new Ledger(
      store,
      isAlone ? undefined : leader,
      ownRecord(record, store.clusterId),
      clock.wallMs(),
      directoryId,
    );
  }

  /** Whether the store leads both the record's region and the region that has just absorbed it. */
  static isBeingMerged(store: LedgerStore): boolean {
    return store.status().filter(leadsRecord).length > 1;
  }

  /** Whether the store still leads, as far as it knows. */
  get isHeld(): boolean {
    return this.#leader() !== undefined;
  }

  /** With the changes whose write is under way, or has failed. */
  get record(): ArchiveRecord {
    return this.#record;
  }

  /** Absent if other stores have the record too. The directory of one of several replicas may be moved at any time. */
  get directory(): WriterDirectory | undefined {
    const { peers = [] } = this.#leader()?.region ?? {};
    const [id, storeId] = [this.#directoryId, peers[0]?.storeId];
    return peers.length === 1 && id !== undefined && storeId !== undefined ? { storeId, id } : undefined;
  }

  /** Whether another store can lead the record's region when this one has gone. */
  get hasOtherReplicas(): boolean {
    return this.#leader()?.region?.peers.length !== 1;
  }

  /** Whether this store has had another directory. */
  isMovedFrom(former: WriterDirectory | undefined): boolean {
    const { directory } = this;
    return former !== undefined && directory?.storeId === former.storeId && directory.id !== former.id;
  }

  archiveAt(url: string): KnownArchive | undefined {
    return this.#record.archives.find((known) => known.url === url);
  }

  archiveOf(archiveId: string): KnownArchive | undefined {
    return this.#record.archives.find((known) => known.archiveId === archiveId);
  }

  /** Notes what is known of an archive, as `save` does. */
  saveArchive(known: KnownArchive): Promise<void> {
    const others = this.#record.archives.filter(({ archiveId }) => archiveId !== known.archiveId);
    return this.save({ archives: [known, ...others].slice(0, maxArchives) });
  }

  /** Changes the record. Success also proves that the store led at some moment of the call. @throws {UnavailableError} */
  save(change: Partial<ArchiveRecord> = {}): Promise<void> {
    this.#record = { ...this.#record, ...change };
    return this.#writes.run(undefined, async () => {
      const leader = this.#leader();
      if (leader === undefined)
        throw new UnavailableError('this node no longer leads the region with the record of the archive');
      const put = { cf: 'default', key: archiveRecordKey, value: encodeRecord(this.#record) };
      const requests = [raft_cmdpb.Request.create({ cmdType: raft_cmdpb.CmdType.Put, put })];
      const { response } = await this.#store.execute(
        raft_cmdpb.RaftCmdRequest.create({ header: headerOf(leader), requests }),
      );
      const error = response.header?.error;
      if (error !== undefined)
        throw new UnavailableError(`the record of the archive was not written: ${error.message}`);
    });
  }

  #leader(): flotillapb.RegionStatus | undefined {
    const lead = this.#lead;
    const leader = this.#store.status(lead?.regionId).find(leadsRecord);
    return lead === undefined || (leader?.region?.id === lead.regionId && leader.term === lead.term)
      ? leader
      : undefined;
  }
}

function leadsRecord({ region, role }: flotillapb.RegionStatus): boolean {
  return role === flotillapb.RaftRole.Leader && region !== undefined && isKeyInRegion(archiveRecordKey, region);
}

/** A full disk must not stop the archive. */
function headerOf({ peer, region, term }: flotillapb.RegionStatus): raft_cmdpb.RaftRequestHeader {
  const fields = { regionId: region?.id ?? 0, regionEpoch: region?.regionEpoch, peer, term, mayUseReserve: true };
  return raft_cmdpb.RaftRequestHeader.create(fields);
}

/** A restored or recovered database has a history of its own, and so cannot go on with the chains of the former one. */
function ownRecord(record: ArchiveRecord | undefined, clusterId: number): ArchiveRecord {
  if (record === undefined) return { clusterId, archives: [] };
  if (record.clusterId === clusterId) return record;
  const archives = record.archives.map((known) => {
    return { ...known, formerClusterId: known.formerClusterId ?? record.clusterId, position: undefined };
  });
  return { ...record, clusterId, archives };
}
