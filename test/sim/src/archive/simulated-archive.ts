import { type ArchiveAccess, ArchiveKey, type ArchiveLimits, ArchiveWriter, MemoryTarget } from '@flotilla/archive';
import { ArchiveSupervisor } from '@flotilla/archive/supervisor';
import type { flotillapb } from '@flotilla/protocol';
import type { RaftStore } from '@flotilla/raftstore';
import { mayLead } from '@flotilla/region';
import { type Random, type TimerHandle, untilAborted } from '@flotilla/runtime';
import type { TestCluster, TestNode } from '@flotilla/test-harness';
import { ViolationError } from '../violation-error.ts';
import { drawSizeLimits } from './tiny-limits.ts';

/** How the target behaves. A `late` call fails at once and takes effect seconds later; an `unanswered` one takes effect and fails. */
export type TargetState = 'well' | 'down' | 'slow' | 'late' | 'unanswered';

/** How one node alone misses the target. An `empty` one sees an empty place that takes no changes, as without its mount. */
export type Cut = 'refused' | 'hanging' | 'empty';

/** The key of the archive's record. The leader of its region writes the archive. */
export const recordKey = Buffer.from('b archive');

const orderLimitMs = 60_000;
const requestTimeoutMs = 10_000;

/** A target in memory, and on each node of a cluster the supervisor that a storage node has. */
export class SimulatedArchive {
  readonly target = new MemoryTarget();
  readonly access: ArchiveAccess;
  state: TargetState = 'well';
  /** The calls that have reached for the target. */
  calls = 0;
  /** By store id. */
  readonly cuts = new Map<number, Cut>();
  /** The stores to which supervisors have tried to hand the archive. */
  readonly handovers: number[] = [];
  readonly #cluster: TestCluster;
  readonly #random: Random;
  readonly #limits: Partial<ArchiveLimits>;
  readonly #supervisors = new Map<TestNode, { readonly store: RaftStore; readonly supervisor: ArchiveSupervisor }>();
  readonly #look: TimerHandle;

  /** The limits and the key are drawn, unless there are `limits`. */
  constructor(cluster: TestCluster, limits?: Partial<ArchiveLimits>) {
    const random = cluster.world.random.fork('archive');
    const oneOf = (...values: number[]): number => values[random.integer(0, values.length)] as number;
    this.#cluster = cluster;
    this.#random = random;
    this.access = {
      target: this.target,
      inlineBytes: Number.POSITIVE_INFINITY,
      key: limits === undefined && oneOf(0, 1) === 1 ? new ArchiveKey(Buffer.alloc(32, 7)) : undefined,
    };
    this.#limits = limits ?? {
      roundMs: oneOf(300, 1_000),
      ...drawSizeLimits(random),
      leastPauseMs: 2_000,
      fullBackupEveryMs: oneOf(2_500, 6_000, 86_400_000),
      retentionEveryMs: 1_000,
      surveyTimeoutMs: oneOf(0, 500, 500, 500),
      savedLogPositions: oneOf(0, 64),
    };
    this.target.namesPerPage = oneOf(5, 1_000);
    this.target.around = (call, effect) => untilAborted(this.#serve(effect), call.signal);
    this.#look = cluster.clock.timers.every(50, () => this.#followStores());
  }

  /** That of the node whose turn it is. */
  get status(): flotillapb.ArchiveStatus | undefined {
    return [...this.#supervisors.values()]
      .map(({ supervisor }) => supervisor.status())
      .find((status) => status !== undefined);
  }

  /** The stores that could lead the region with the archive's record. */
  get voterIds(): number[] {
    const peers = this.#cluster.scheduler.getRegion(recordKey)?.region.peers ?? [];
    return peers.filter(mayLead).map(({ storeId }) => storeId);
  }

  /** Asks one supervisor after the other, until the one whose turn it is has done it. */
  async order(
    what: string,
    call: (supervisor: ArchiveSupervisor) => Promise<flotillapb.ArchiveResponse>,
  ): Promise<void> {
    const { clock, world } = this.#cluster;
    let problem = 'no node writes it';
    for (const endMs = world.nowMs + orderLimitMs; world.nowMs < endMs; await clock.timers.sleep(200)) {
      for (const { supervisor } of [...this.#supervisors.values()]) {
        const answer = await call(supervisor);
        if (answer.regionError !== undefined) continue;
        if (answer.errorCode === '') return;
        problem = answer.error;
      }
    }
    throw new ViolationError(`cannot ${what} the archive: ${problem}`);
  }

  /** Ends the writers. From then on the target answers at once, outside the world. */
  async close(): Promise<void> {
    this.#look.cancel();
    this.cuts.clear();
    await Promise.all([...this.#supervisors.values()].map(({ supervisor }) => supervisor.close()));
    this.target.around = async (_, effect) => effect();
  }

  async #serve<Result>(effect: () => Result): Promise<Result> {
    const { timers } = this.#cluster.clock;
    const { state } = this;
    const travel = () => timers.sleep(this.#random.integer(1, state === 'slow' ? 1_000 : 20));
    this.calls += 1;
    await travel();
    if (state === 'late') timers.after(this.#random.integer(500, 3_000), effect);
    if (state === 'late' || state === 'down') throw this.target.outage();
    const result = effect();
    await travel();
    if (state === 'unanswered') throw this.target.outage();
    return result;
  }

  #followStores(): void {
    for (const [node, { supervisor, store }] of this.#supervisors) {
      if (node.store === store) continue;
      void supervisor.close();
      this.#supervisors.delete(node);
    }
    for (const node of this.#cluster.nodes) {
      const { store } = node;
      if (store === undefined || this.#supervisors.has(node)) continue;
      this.#supervisors.set(node, { store, supervisor: this.#supervisorOf(node, store) });
    }
  }

  #supervisorOf({ name, runtime }: TestNode, store: RaftStore): ArchiveSupervisor {
    const reach = () => this.#cluster.transactionClientOptions(name, { runtime });
    const [access, limits] = [{ ...this.access, target: this.#targetOf(store.storeId) }, this.#limits];
    return new ArchiveSupervisor({
      store: this.#watched(store),
      runtime,
      schedulerClient: reach().schedulerClient,
      loadWriter: async () => ArchiveWriter,
      surroundings: () => ({
        // A probe makes no clients.
        get reach() {
          return reach();
        },
        ...{ environment: {}, warn() {}, limits, access },
      }),
      askToProbe: async (storeId, request, signal) => {
        const asked = [...this.#supervisors.values()].find((other) => other.store.storeId === storeId);
        const answering = asked?.supervisor.probeArchive(request);
        const answer = answering && (await untilAborted(answering, signal).catch(() => undefined));
        return answer?.errorCode === '';
      },
    });
  }

  /** The store, with its supervisor's transfers of leadership noted. */
  #watched(store: RaftStore): RaftStore {
    const execute: RaftStore['execute'] = (request) => {
      const heir = request.adminRequest?.transferLeader?.peer;
      if (heir !== undefined) this.handovers.push(heir.storeId);
      return store.execute(request);
    };
    return new Proxy(store, {
      get(_, name) {
        const value: unknown = name === 'execute' ? execute : Reflect.get(store, name);
        return typeof value === 'function' ? value.bind(store) : value;
      },
    });
  }

  /** The target as one store's node sees it. */
  #targetOf(storeId: number): ArchiveAccess['target'] {
    const { target } = this;
    const empty = new MemoryTarget(target.url);
    const broken = new MemoryTarget(target.url);
    broken.around = async ({ signal }) => {
      await this.#cluster.clock.timers.sleep(this.cuts.get(storeId) === 'hanging' ? requestTimeoutMs : 10, signal);
      throw target.outage();
    };
    const seen = (takesIt = true): MemoryTarget => {
      const cut = this.cuts.get(storeId);
      if (cut === undefined) return target;
      return cut === 'empty' && takesIt ? empty : broken;
    };
    return {
      url: target.url,
      prepare: () => target.prepare(),
      create: (name, bytes, signal) => seen(name.startsWith('signals/')).create(name, bytes, signal),
      read: (name, signal) => seen().read(name, signal),
      list: (folder, after, signal) => seen().list(folder, after, signal),
      remove: (name, signal) => seen().remove(name, signal),
    };
  }
}
