import { type Engine, logEntryRange, parseRegionKey, RaftLogStore, type WriteBatch } from '@flotilla/engine';
import { eraftpb, type metapb, raft_cmdpb } from '@flotilla/protocol';
import { type Entry, fromWireEntry } from '@flotilla/raft';
import { epochOf } from '@flotilla/region';
import type { Runtime } from '@flotilla/runtime';
import { applyWrites } from '../apply/command.ts';
import { epochOfRequest, finishEntry, RegionApplier } from '../apply/region-applier.ts';
import { initialApplyState } from '../initial-state.ts';
import type { RegionMachineList } from '../machine/region-machine.ts';
import { RegionMachines } from '../machine/region-machines.ts';
import { failed, serverIsBusy } from '../region-error.ts';
import type { StoredReplica } from './stored-replicas.ts';

/** The databases of a store that is not running, and how much of their logs is applied. */
export interface ReplayOptions {
  readonly kvEngine: Engine;
  readonly raftEngine: Engine;
  readonly replicas: readonly StoredReplica[];
  readonly machines: RegionMachineList;
  readonly runtime: Runtime;
  /**
   * `durable` repeats only the puts and deletes that a start would not apply again, which brings back those that damage took from the kv
   * database. `committed` goes on as a start would, but keeps no apply states: the databases are good only for their data afterwards.
   * `end` also applies the entries that the store does not know to be committed, since a lost leader may have acknowledged them.
   */
  readonly upTo: 'durable' | 'committed' | 'end';
  /** Whether the apply states may be older than the data. Calls of state machines are left out then, since they would count twice. */
  readonly areStatesDoubtful: boolean;
  readonly signal?: AbortSignal | undefined;
}

/** A region after its log was applied. */
export interface ReplayedRegion {
  readonly region: metapb.Region;
  /** Why the region's data may lack writes, as a clause; `undefined` if they lack none that this store knew of. */
  readonly doubt: string | undefined;
  /** The region whose log has brought this one about: itself, unless a split in that log has made it. */
  readonly originId: number;
  /** The region as of the last entry that is known to be committed, and after each change behind that entry. */
  readonly shapes: readonly metapb.Region[];
  /** Whether the region is about to become part of its neighbour. */
  readonly isMerging: boolean;
}

const batchBytes = 1024 * 1024;

/** Applies the raft logs of a store to its kv database without running the store. A log that cannot be applied spoils its region alone. */
export async function replayLogs(options: ReplayOptions): Promise<ReplayedRegion[]> {
  const { kvEngine, runtime, signal } = options;
  const execute = async () => failed(serverIsBusy('the store is not running'));
  const machines = new RegionMachines({ kinds: options.machines, kvEngine, runtime, execute });
  const replicas = new Map(options.replicas.map((replica) => [replica.region.id, replica]));
  const replayed: ReplayedRegion[] = [];
  const origins = new Map<number, Pick<ReplayedRegion, 'originId' | 'shapes'>>();
  try {
    // The iteration also passes the regions that splits add.
    for (const replica of replicas.values()) {
      const replay = new RegionReplay(replica, machines, options);
      const doubt = await replay.run().catch((error: Error) => `its log cannot be applied: ${error.message}`);
      signal?.throwIfAborted();
      await replay.flush();
      const origin = origins.get(replica.region.id) ?? { originId: replica.region.id, shapes: replay.shapes };
      replayed.push({ region: replay.region, doubt, isMerging: replay.isMerging, ...origin });
      for (const region of replay.newRegions) {
        if (replicas.has(region.id)) continue;
        replicas.set(region.id, { region, applyState: initialApplyState(), isApplying: false });
        origins.set(region.id, origin);
      }
    }
  } finally {
    machines.close();
  }
  return replayed;
}

class RegionReplay {
  readonly newRegions: metapb.Region[] = [];
  shapes: metapb.Region[];
  readonly #replica: StoredReplica;
  readonly #machines: RegionMachines;
  readonly #options: ReplayOptions;
  #applier: RegionApplier | undefined;
  #batch: WriteBatch;

  constructor(replica: StoredReplica, machines: RegionMachines, options: ReplayOptions) {
    this.shapes = [replica.region];
    this.#replica = replica;
    this.#machines = machines;
    this.#options = options;
    this.#batch = options.kvEngine.batch();
  }

  get region(): metapb.Region {
    return this.#applier?.region ?? this.#replica.region;
  }

  get isMerging(): boolean {
    return (this.#applier ?? this.#replica).merge !== undefined;
  }

  /** Resolves with the region's doubt. */
  async run(): Promise<string | undefined> {
    const { applyState, isApplying } = this.#replica;
    if (isApplying) return 'a snapshot of it was being installed';
    const { raftEngine, signal, upTo } = this.#options;
    const { id } = this.region;
    const logStore = new RaftLogStore(raftEngine);
    const { hardState, lastIndex = 0 } = logStore.stateSync(id) ?? {};
    const truncatedIndex = applyState.truncatedState?.index ?? 0;
    const firstIndex = (await firstIndexFrom(raftEngine, id, truncatedIndex + 1)) ?? lastIndex + 1;
    // Old writes without the later ones would set keys back.
    if (applyState.appliedIndex > Math.max(lastIndex, truncatedIndex)) return 'its log ends before its data do';
    const commit = Math.max(hardState?.commit ?? 0, applyState.appliedIndex);
    let doubt = firstIndex > applyState.durableIndex + 1 ? 'its log begins after its data end' : undefined;
    for (let index = firstIndex; index <= lastIndex; index += 1) {
      signal?.throwIfAborted();
      const isDurable = index <= applyState.durableIndex;
      // A sole replica commits all of its log when it starts.
      const isCommitted = index <= commit || this.region.peers.length === 1;
      if (!isDurable && (upTo === 'durable' || (upTo === 'committed' && !isCommitted))) break;
      const entry = fromWireEntry(eraftpb.Entry.decode(logStore.entrySync(id, index)));
      const request = commandOf(entry);
      if (request !== undefined && epochOfRequest(request).version > epochOf(this.region).version) {
        doubt ??= 'its record is older than its log';
      }
      if (isDurable) this.#repeat(request);
      else doubt = (await this.#apply(entry, request)) ?? doubt;
      if (this.region !== this.shapes.at(-1))
        this.shapes = isCommitted && this.shapes.length === 1 ? [this.region] : [...this.shapes, this.region];
      if (this.#batch.byteLength >= batchBytes) await this.flush();
    }
    return doubt;
  }

  async flush(): Promise<void> {
    const { kvEngine } = this.#options;
    const batch = this.#batch;
    this.#batch = kvEngine.batch();
    await kvEngine.write(batch, { sync: false });
  }

  /** The writes under the present version are the last ones of the region, so that they end in the same state when they are repeated. */
  #repeat(request: raft_cmdpb.RaftCmdRequest | undefined): void {
    if (request === undefined || request.adminRequest !== undefined || this.#replica.merge !== undefined) return;
    if (epochOfRequest(request).version === epochOf(this.region).version)
      applyWrites(request, this.region, this.#batch);
  }

  async #apply(entry: Entry, request: raft_cmdpb.RaftCmdRequest | undefined): Promise<string | undefined> {
    const applier = this.#applierFor(entry);
    const isCall = request?.requests[0]?.cmdType === raft_cmdpb.CmdType.Call;
    if (isCall && this.#options.areStatesDoubtful) {
      applier.apply({ ...entry, data: new Uint8Array(0) }, this.#batch, undefined);
      return 'the last calls in its log may not have been applied';
    }
    if (isCall && applier.machine === undefined) {
      applier.machine = this.#machines.attach(applier.region);
      await applier.machine?.whenLoaded();
    }
    const begun = applier.apply(entry, this.#batch, request);
    const { change, isMachineReplaced } =
      'steps' in begun ? await finishEntry(begun, this.#batch, this.#options.runtime.timers) : begun;
    if (change?.type === 'split') this.newRegions.push(...change.regions.slice(1));
    if (!isCall) return undefined;
    await this.flush();
    applier.machine?.written();
    if (isMachineReplaced === true) applier.machine = undefined;
    return undefined;
  }

  #applierFor({ index }: Entry): RegionApplier {
    const { applyState, merge, region } = this.#replica;
    const state = { ...applyState, appliedIndex: index - 1 };
    // Which peer applies matters only for region states, and nobody reads those afterwards.
    this.#applier ??= new RegionApplier(0, region, state, this.#machines.kinds, merge);
    return this.#applier;
  }
}

function commandOf({ data, type }: Entry): raft_cmdpb.RaftCmdRequest | undefined {
  return type === 'normal' && data.length > 0 ? raft_cmdpb.RaftCmdRequest.decode(data) : undefined;
}

async function firstIndexFrom(raftEngine: Engine, regionId: number, low: number): Promise<number | undefined> {
  const [first] = await raftEngine.scan({ ...logEntryRange(regionId, low), limit: 1 });
  const parsed = first === undefined ? undefined : parseRegionKey(first.key);
  return parsed?.type === 'logEntry' ? parsed.index : undefined;
}
