import { dataRange, type Engine, type KeyValue, type StoredFamily, storedFamilies, userKey } from '@flotilla/engine';
import { type errorpb, type flotillapb, type metapb, raft_cmdpb } from '@flotilla/protocol';
import { compareKeys, epochOf, isInitialized, type KeyRange, RegionTree } from '@flotilla/region';
import type { CommandResult } from '../command-result.ts';
import type { MachineKinds } from '../machine/machine-kinds.ts';
import { regionStatusOf } from '../peer/region-report.ts';
import type { Replica } from '../peer/replica.ts';
import { notLeader, regionNotFound, staleCommand } from '../region-error.ts';
import type { WriteGate, WriteHold } from './write-gate.ts';

/** Pairs of one column family, in key order within a range. */
export interface BackupPairs {
  readonly family: StoredFamily;
  readonly pairs: readonly KeyValue[];
}

/**
 * One store's part of a consistent snapshot of the whole cluster: everything in it as of one moment, though no clock is shared and keys without
 * transactions have no versions.
 *
 * First every store has clients' writes wait; then each brings its regions up to date and keeps them; then writes go on. So whatever a
 * client had been told of, or had read, before it sent a write that is in the snapshot, is in the snapshot too: the write was sent before the
 * last store began to hold writes, and all regions were brought up to date after that.
 *
 * A store that holds nothing up may still lead a region meanwhile. Hence each region must have been led by the same store, in the same
 * term, from the first step to the second: then nobody else has committed anything in it.
 */
export interface StoreBackupSnapshot {
  /** The regions that this store led when writes began to wait. */
  readonly regions: readonly flotillapb.RegionStatus[];
  /** Takes a snapshot of the regions; resolves with the error if one of them fails its check. Called once. */
  take(regionIds: readonly number[]): Promise<errorpb.Error | undefined>;
  /** Releases the held writes. Returns whether they were held without interruption. */
  releaseWrites(): boolean;
  /** Reads the pairs that were kept, once: the store forgets what has been read. */
  read(): AsyncIterable<BackupPairs>;
  close(): Promise<void>;
}

/** The services of the store that a snapshot uses. */
export interface StoreBackupSnapshotOptions {
  readonly peers: ReadonlyMap<number, Replica>;
  readonly kinds: MachineKinds;
  readonly kvEngine: Engine;
  readonly gate: WriteGate;
  readonly holdMs: number;
  /** Runs a command of the store's own. */
  readonly execute: (request: raft_cmdpb.RaftCmdRequest) => Promise<CommandResult>;
}

/** Regions that are brought up to date at once. */
const maxReadsAtOnce = 256;
/**
 * The most ranges that are kept separately. Each write checks all of them; beyond this number, one range that covers
 * all is kept.
 */
const maxRanges = 16;
const pairsPerRead = 1024;

/** Has writes wait, and begins a snapshot. */
export function beginStoreBackupSnapshot(options: StoreBackupSnapshotOptions): StoreBackupSnapshot {
  return new OpenStoreBackupSnapshot(options);
}

interface KeptRange {
  readonly family: StoredFamily;
  readonly pages: AsyncIterator<KeyValue[]>;
  /** Asked for when the snapshot was taken, which is the moment that all pages show. */
  readonly first: Promise<IteratorResult<KeyValue[]>>;
}

class OpenStoreBackupSnapshot implements StoreBackupSnapshot {
  readonly regions: readonly flotillapb.RegionStatus[];
  readonly #options: StoreBackupSnapshotOptions;
  readonly #hold: WriteHold;
  readonly #taken = new RegionTree<{ readonly region: metapb.Region }>();
  #isWhole = true;
  #kept: KeptRange[] = [];

  constructor(options: StoreBackupSnapshotOptions) {
    this.#options = options;
    this.#hold = options.gate.hold(options.holdMs);
    this.regions = [...options.peers.values()].filter(isLeading).map(regionStatusOf);
  }

  async take(regionIds: readonly number[]): Promise<errorpb.Error | undefined> {
    const wanted = new Set(regionIds);
    const led = this.regions.filter(({ region }) => wanted.delete(region?.id ?? 0));
    const [unknown] = wanted;
    if (unknown !== undefined) return regionNotFound(unknown);
    for (let from = 0; from < led.length; from += maxReadsAtOnce) {
      const errors = await Promise.all(led.slice(from, from + maxReadsAtOnce).map((one) => this.#catchUp(one)));
      const error = errors.find((one) => one !== undefined);
      if (error !== undefined) return error;
    }
    for (const { region, term } of led) {
      const peer = this.#options.peers.get(region?.id ?? 0);
      const isSame = peer !== undefined && isLeading(peer) && peer.term === term && isSameRange(peer.region, region);
      if (!isSame) return notLeader(region?.id ?? 0, peer?.leader);
      this.#taken.replace({ region: peer.region });
    }
    this.#keep();
    return undefined;
  }

  releaseWrites(): boolean {
    return this.#hold.release();
  }

  async *read(): AsyncGenerator<BackupPairs> {
    for (let range = this.#kept[0]; range !== undefined; range = this.#kept[0]) {
      const { family, first, pages } = range;
      for (let page = await first; page.done !== true; page = await pages.next()) {
        const pairs = page.value.map(({ key, value }) => ({ key: userKey(family, key), value }));
        yield { family, pairs: this.#isWhole ? pairs : pairs.filter(({ key }) => this.#taken.find(key) !== undefined) };
      }
      this.#kept.shift();
    }
  }

  async close(): Promise<void> {
    this.#hold.release();
    const kept = this.#kept;
    this.#kept = [];
    await Promise.allSettled(kept.map(({ pages }) => pages.return?.()));
  }

  /** Waits until the local leader has applied everything that any client has seen. */
  async #catchUp({ region, term }: flotillapb.RegionStatus): Promise<errorpb.Error | undefined> {
    const { CmdType, RaftCmdRequest, Request } = raft_cmdpb;
    const key = region?.startKey ?? new Uint8Array(0);
    const isOfMachine = region !== undefined && this.#options.kinds.ofRegion(region) !== undefined;
    // The machine answers a call without content too, and the answer does not matter.
    const read = isOfMachine
      ? Request.create({ cmdType: CmdType.Call, call: { key, payload: new Uint8Array(0), isRead: true } })
      : Request.create({ cmdType: CmdType.Get, get: { cf: 'default', key } });
    const header = { regionId: region?.id ?? 0, regionEpoch: region?.regionEpoch };
    const { response } = await this.#options.execute(
      RaftCmdRequest.create({ header: raft_cmdpb.RaftRequestHeader.create(header), requests: [read] }),
    );
    if (response.header?.error !== undefined) return response.header.error;
    return response.header?.currentTerm === term ? undefined : staleCommand();
  }

  /** Must run in the same event-loop turn in which the regions were checked. */
  #keep(): void {
    const joined = joinedRanges([...this.#taken.entries()].map(({ region }) => region));
    const last = joined.at(-1);
    if (last === undefined) return;
    this.#isWhole = joined.length <= maxRanges;
    const covering = { startKey: (joined[0] as KeyRange).startKey, endKey: last.endKey };
    const ranges = this.#isWhole ? joined : [covering];
    this.#kept = storedFamilies.flatMap((family) =>
      ranges.map(({ endKey, startKey }): KeptRange => {
        const pages = this.#options.kvEngine.iterate(dataRange(family, startKey, endKey), pairsPerRead);
        const iterator = pages[Symbol.asyncIterator]();
        const first = iterator.next();
        // Told to whoever reads.
        first.catch(() => {});
        return { family, pages: iterator, first };
      }),
    );
  }
}

function isLeading(peer: Replica): boolean {
  return peer.isLeader && isInitialized(peer.region) && !peer.isDestroying && peer.merge === undefined;
}

function isSameRange(now: metapb.Region, before: metapb.Region | undefined): boolean {
  return epochOf(now).version === epochOf(before ?? {}).version;
}

/** The ranges of regions in key order, those that follow each other as one. */
function joinedRanges(regions: readonly metapb.Region[]): KeyRange[] {
  const joined: { startKey: Uint8Array; endKey: Uint8Array }[] = [];
  for (const { endKey, startKey } of regions) {
    const last = joined.at(-1);
    if (last !== undefined && compareKeys(last.endKey, startKey) === 0) last.endKey = endKey;
    else joined.push({ startKey, endKey });
  }
  return joined;
}
