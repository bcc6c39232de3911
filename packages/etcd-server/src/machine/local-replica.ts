import { type errorpb, type flotillapb, raft_cmdpb } from '@flotilla/protocol';
import type { RaftStoreHandle } from '@flotilla/raftstore';
import type { Runtime } from '@flotilla/runtime';

const { CmdType, AdminCmdType } = raft_cmdpb;

/** How long a member may know no leader before it stops expecting one: three election timeouts, as in etcd. */
export const leaderlessMs = 3_000;

/** The keys of the machine: they tell its region. */
export interface MachineKeys {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
}

/** The outcome of a call at this store's replica; `elsewhere`: nothing took effect, and another replica may answer. */
export type LocalOutcome =
  | { readonly type: 'answered'; readonly answer: Uint8Array }
  | { readonly type: 'elsewhere' }
  | { readonly type: 'unknown'; readonly error: errorpb.Error };

/**
 * This store's replica of the coordination machine, called without the detours of a client: no connection, no timer, no look-up.
 * Whatever it cannot answer is for the client of the whole cluster.
 */
export class LocalReplica {
  readonly #store: RaftStoreHandle;
  readonly #keys: MachineKeys;
  readonly #clock: Runtime['clock'];
  readonly #watching: { unsubscribe(): void };
  #status: flotillapb.RegionStatus | undefined;
  #leaderId: number | undefined;
  #leaderlessSinceMs: number | undefined;
  #term = 0;
  #ledTerm = 0;
  #leaderChanges = 0;
  #hasGivenUp = false;

  constructor(store: RaftStoreHandle, keys: MachineKeys, clock: Runtime['clock']) {
    this.#store = store;
    this.#keys = keys;
    this.#clock = clock;
    this.#watching = store.leadershipChanges.subscribe((changes) => {
      for (const { regionId, term, leader } of changes) {
        if (regionId === this.#status?.region?.id) this.#note(term, leader?.storeId);
      }
    });
  }

  /** The machine's region as this store knows it now; `undefined` when it has no replica. */
  refresh(): flotillapb.RegionStatus | undefined {
    const { start, end } = this.#keys;
    this.#status = this.#store.status().find(({ region }) => {
      return (
        region !== undefined && Buffer.compare(region.startKey, start) === 0 && Buffer.compare(region.endKey, end) === 0
      );
    });
    if (this.#status !== undefined) this.#note(this.#status.term, this.#status.leader?.storeId);
    return this.#status;
  }

  /** How far the replica has applied its log; `undefined` when no replica is known here. */
  get appliedIndex(): number | undefined {
    const regionId = this.#status?.region?.id;
    if (regionId === undefined) return undefined;
    return this.#store.status(regionId).find(({ region }) => region?.id === regionId)?.appliedIndex;
  }

  /** The leaders that this store has seen, the first one included. */
  get leaderChanges(): number {
    return this.#leaderChanges;
  }

  /** The last term that this store has heard of. */
  get term(): number {
    return this.#term;
  }

  /** The store that leads the region, as far as this one knows. */
  get leaderId(): number | undefined {
    if (this.#status === undefined) this.refresh();
    return this.#leaderId;
  }

  /** Whether there is a replica here that knows no leader. */
  get isLeaderless(): boolean {
    return this.leaderId === undefined && this.#status !== undefined;
  }

  /** Whether the replica has known no leader for longer than a start or an election explains. */
  get isCutOff(): boolean {
    return this.isLeaderless && this.#clock.monotonicMs() - (this.#leaderlessSinceMs ?? Infinity) >= leaderlessMs;
  }

  /** Whether this store has given up a write for want of a quorum, and has known no leader since. */
  get isDeserted(): boolean {
    return this.#hasGivenUp && this.refresh() !== undefined && this.isLeaderless;
  }

  get isLeader(): boolean {
    return this.leaderId === this.#store.storeId;
  }

  /** Logs a call if this store leads. */
  async write(payload: Uint8Array): Promise<LocalOutcome> {
    return this.isLeader ? this.#call(payload, false) : { type: 'elsewhere' };
  }

  /** Reads as freshly as the leader would answer, whether or not this store leads. */
  async read(payload: Uint8Array): Promise<LocalOutcome> {
    return this.#call(payload, true);
  }

  /** Asks the region's leader, which has to be this store, to hand leadership over. */
  async transferLeader(peer: NonNullable<flotillapb.RegionStatus['peer']>): Promise<errorpb.Error | undefined> {
    const adminRequest = raft_cmdpb.AdminRequest.create({
      cmdType: AdminCmdType.TransferLeader,
      transferLeader: { peer },
    });
    const header = this.#header(false);
    const { response } = await this.#store.execute(raft_cmdpb.RaftCmdRequest.create({ header, adminRequest }));
    return response.header?.error;
  }

  close(): void {
    this.#watching.unsubscribe();
  }

  #note(term: number, leaderId: number | undefined): void {
    this.#term = term;
    this.#leaderId = leaderId;
    this.#leaderlessSinceMs =
      leaderId === undefined ? (this.#leaderlessSinceMs ?? this.#clock.monotonicMs()) : undefined;
    if (leaderId !== undefined) this.#hasGivenUp = false;
    if (leaderId === undefined || term <= this.#ledTerm) return;
    this.#ledTerm = term;
    this.#leaderChanges += 1;
  }

  async #call(payload: Uint8Array, isRead: boolean): Promise<LocalOutcome> {
    if (this.#status === undefined && this.refresh() === undefined) return { type: 'elsewhere' };
    const call = { key: this.#keys.start, payload, isRead };
    const requests = [raft_cmdpb.Request.create({ cmdType: CmdType.Call, call })];
    const header = this.#header(isRead && !this.isLeader);
    const { response } = await this.#store.execute(raft_cmdpb.RaftCmdRequest.create({ header, requests }));
    const error = response.header?.error;
    if (error === undefined) return { type: 'answered', answer: response.responses[0]?.call?.payload ?? noBytes };
    // Members or leader may be others by now.
    this.refresh();
    if (error.outcomeUnknown === undefined || isRead) return { type: 'elsewhere' };
    this.#hasGivenUp = this.isLeaderless;
    return { type: 'unknown', error };
  }

  #header(replicaRead: boolean): raft_cmdpb.RaftRequestHeader {
    const { region, peer } = this.#status ?? {};
    return raft_cmdpb.RaftRequestHeader.create({
      regionId: region?.id ?? 0,
      peer,
      regionEpoch: region?.regionEpoch,
      replicaRead,
    });
  }
}

const noBytes = new Uint8Array(0);
