import { type ArchiveAccess, ArchiveKey, type ArchiveLimits, ArchiveWriter, MemoryTarget } from '@flotilla/archive';
import { ArchiveKeeper } from '@flotilla/archive/keeper';
import type { flotillapb } from '@flotilla/protocol';
import type { RaftStore } from '@flotilla/raftstore';
import { type Random, type TimerHandle, untilAborted } from '@flotilla/runtime';
import type { TestCluster, TestNode } from '@flotilla/test-harness';
import { ViolationError } from '../violation-error.ts';

/** How the target behaves. A `late` call fails at once and takes effect seconds later; an `unanswered` one takes effect and fails. */
export type TargetState = 'well' | 'down' | 'slow' | 'late' | 'unanswered';

const orderLimitMs = 60_000;

/** A target in memory, and on each node of a cluster the keeper that a storage node has. */
export class SimulatedArchive {
  readonly target = new MemoryTarget();
  readonly access: ArchiveAccess;
  state: TargetState = 'well';
  /** The calls that have reached for the target. */
  calls = 0;
  readonly #cluster: TestCluster;
  readonly #random: Random;
  readonly #limits: Partial<ArchiveLimits>;
  readonly #keepers = new Map<TestNode, { readonly store: RaftStore; readonly keeper: ArchiveKeeper }>();
  readonly #look: TimerHandle;

  /** The limits and the key are drawn, unless there are `limits`. */
  constructor(cluster: TestCluster, limits?: Partial<ArchiveLimits>) {
    const random = cluster.world.random.fork('archive');
    const oneOf = (...values: number[]): number => values[random.integer(0, values.length)] as number;
    this.#cluster = cluster;
    this.#random = random;
    this.access = {
      target: this.target,
      key: limits === undefined && oneOf(0, 1) === 1 ? new ArchiveKey(Buffer.alloc(32, 7)) : undefined,
    };
    this.#limits = limits ?? {
      roundMs: oneOf(300, 1_000),
      fileBytes: oneOf(700, 8_000),
      queueBytes: oneOf(2_000, 1_000_000),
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
    return [...this.#keepers.values()].map(({ keeper }) => keeper.status()).find((status) => status !== undefined);
  }

  /** Asks one keeper after the other, until the one whose turn it is has done it. */
  async order(what: string, call: (keeper: ArchiveKeeper) => Promise<flotillapb.ArchiveResponse>): Promise<void> {
    const { clock, world } = this.#cluster;
    let problem = 'no node writes it';
    for (const endMs = world.nowMs + orderLimitMs; world.nowMs < endMs; await clock.timers.sleep(200)) {
      for (const { keeper } of [...this.#keepers.values()]) {
        const answer = await call(keeper);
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
    await Promise.all([...this.#keepers.values()].map(({ keeper }) => keeper.close()));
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
    for (const [node, { keeper, store }] of this.#keepers) {
      if (node.store === store) continue;
      void keeper.close();
      this.#keepers.delete(node);
    }
    for (const node of this.#cluster.nodes) {
      const { store } = node;
      if (store === undefined || this.#keepers.has(node)) continue;
      this.#keepers.set(node, { store, keeper: this.#keeperOf(node, store) });
    }
  }

  #keeperOf({ name, runtime }: TestNode, store: RaftStore): ArchiveKeeper {
    const reach = () => this.#cluster.transactionClientOptions(name, { runtime });
    return new ArchiveKeeper({
      store,
      runtime,
      schedulerClient: reach().schedulerClient,
      loadWriter: async () => ArchiveWriter,
      surroundings: () => ({ reach: reach(), environment: {}, warn() {}, limits: this.#limits, access: this.access }),
    });
  }
}
