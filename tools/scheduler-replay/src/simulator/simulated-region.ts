import { eraftpb, metapb, type schedulerpb } from '@flotilla/protocol';

const { Voter, Learner } = metapb.PeerRole;
const { AddLearnerNode, RemoveNode } = eraftpb.ConfChangeType;

/** How fast a new peer gets its data, in bytes a tick. */
const bytesPerTick = 100_000_000;

/** An operator step that a region's leader is carrying out. */
interface Task {
  readonly finish: () => void;
  leftTicks: number;
}

/** A region of a simulated cluster, as it really is. */
export class SimulatedRegion {
  region: metapb.Region;
  leader: number;
  bytes: number;
  keys: number;
  /** Since the last report. */
  readBytes = 0;
  writtenBytes = 0;
  reportedAtTick: number;
  /** Something has changed that the scheduler does not know. */
  hasNews = true;
  #task: Task | undefined;

  constructor(region: metapb.Region, leader: number, bytes: number, keys: number, tick: number) {
    this.region = region;
    this.leader = leader;
    this.bytes = bytes;
    this.keys = keys;
    this.reportedAtTick = tick;
  }

  get stores(): number[] {
    return this.region.peers.map(({ storeId }) => storeId);
  }

  get isBusy(): boolean {
    return this.#task !== undefined;
  }

  /** Begins what the scheduler asks for, unless something is under way. `merge` takes this region into its neighbour, and `split` parts it. */
  obey(
    response: schedulerpb.RegionHeartbeatResponse,
    merge: (target: metapb.Region) => void,
    split: (key: Uint8Array) => void,
  ): void {
    const { changePeer, changePeerV2, transferLeader, mergeRegion, regionEpoch } = response;
    const splitKey = response.splitRegion?.keys[0];
    const { version, confVer } = this.region.regionEpoch ?? { version: 0, confVer: 0 };
    if (this.#task !== undefined || regionEpoch?.version !== version || regionEpoch.confVer !== confVer) return;
    if (transferLeader?.peer !== undefined) {
      const { storeId } = transferLeader.peer;
      this.#begin(1, () => {
        if (this.stores.includes(storeId)) this.leader = storeId;
      });
    } else if (mergeRegion?.target !== undefined) {
      const { target } = mergeRegion;
      this.#begin(1, () => merge(target));
    } else if (changePeerV2 !== undefined) {
      this.#begin(1, () => {
        for (const { peer, changeType } of changePeerV2.changes) {
          if (peer !== undefined) this.#changePeer(peer, changeType);
        }
      });
    } else if (splitKey !== undefined) {
      this.#begin(1, () => split(splitKey));
    } else if (changePeer?.peer !== undefined) {
      const { peer, changeType } = changePeer;
      const isNew = changeType !== RemoveNode && !this.stores.includes(peer.storeId);
      const proposer = this.leader;
      this.#begin(isNew ? Math.ceil(this.bytes / bytesPerTick) : 1, () => {
        // The proposer has died, and the peer that was to leave has been elected. Here the proposal is lost with its proposer.
        const isLost = changeType === RemoveNode && this.leader !== proposer && this.leader === peer.storeId;
        if (!isLost) this.#changePeer(peer, changeType);
      });
    }
  }

  /** One tick of work. */
  work(): void {
    if (this.#task === undefined) return;
    this.#task.leftTicks -= 1;
    if (this.#task.leftTicks > 0) return;
    const { finish } = this.#task;
    this.#task = undefined;
    finish();
    this.hasNews = true;
  }

  changeRange(startKey: Uint8Array, endKey: Uint8Array, version: number): void {
    const regionEpoch = { confVer: this.region.regionEpoch?.confVer ?? 1, version };
    this.region = { ...this.region, startKey, endKey, regionEpoch };
    this.hasNews = true;
  }

  #begin(ticks: number, finish: () => void): void {
    this.#task = { finish, leftTicks: Math.max(1, ticks) };
  }

  #changePeer(peer: metapb.Peer, changeType: eraftpb.ConfChangeType): void {
    const others = this.region.peers.filter(({ id }) => id !== peer.id);
    const changed: metapb.Peer[] =
      changeType === RemoveNode ? [] : [{ ...peer, role: changeType === AddLearnerNode ? Learner : Voter }];
    const { version, confVer } = this.region.regionEpoch ?? { version: 1, confVer: 1 };
    this.region = { ...this.region, peers: [...others, ...changed], regionEpoch: { version, confVer: confVer + 1 } };
  }
}
