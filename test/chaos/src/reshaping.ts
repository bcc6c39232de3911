import type { Runtime, TimerHandle } from '@flotilla/runtime';
import { OperatorClient } from '@flotilla/scheduler-client';
import type { ClusterActivity } from '@flotilla/test-harness';

/** The merges of regions and the moves of replicas that were carried out to their end. */
export interface Reshapes {
  readonly merges: number;
  /** `undefined` where every node has a replica of every region, so that none can move. */
  readonly moves: number | undefined;
}

/** An operator as the scheduler lists it. */
type Operator = Awaited<ReturnType<OperatorClient['listOperators']>>[number];

/** Values of `schedulerpb.OperatorStatus` and `flotillapb.SchedulerChange`. */
const [success, running, addScheduler] = [0, 4, 1] as const;
const replicas = 3;

/**
 * The parts of a split are small enough to merge, and are split again as they grow. One merge and one move at a time leave the
 * other regions to the faults. No store counts as busy, since a region that has had load does not merge for five minutes.
 */
const restless = {
  splitMergeIntervalSec: 2,
  mergeScheduleLimit: 1,
  regionScheduleLimit: 2,
  storeLimitPerMin: 30,
  busyCores: 1000,
};
const still = { mergeScheduleLimit: 0, regionScheduleLimit: 0, leaderScheduleLimit: 0, hotRegionScheduleLimit: 0 };

/** Has the scheduler merge regions and move replicas without end, and counts both. */
export class Reshaping {
  readonly #client: OperatorClient;
  readonly #canMove: boolean;
  readonly #timer: TimerHandle;
  /** The operators that are done, by id. A scheduler forgets them when it is killed, so they are gathered all along. */
  readonly #done = new Map<number, Operator>();

  private constructor(client: OperatorClient, runtime: Runtime, canMove: boolean) {
    this.#client = client;
    this.#canMove = canMove;
    // A scheduler that a fault has stopped is asked again.
    this.#timer = runtime.timers.every(1_000, () => void this.#listOperators().catch(() => {}));
  }

  /** Call this before the first node starts. A start alone can count as load, and neither a region that has had load nor its parts merge. */
  static async begin(schedulerAddress: string, nodes: number, runtime: Runtime): Promise<Reshaping> {
    const config = { requestTimeoutMs: 10_000 };
    const client = await OperatorClient.connect({ endpoints: [schedulerAddress], runtime, config });
    await change(client, restless);
    return new Reshaping(client, runtime, nodes > replicas);
  }

  /** Call this when every region has its replicas. */
  async beginMoves(): Promise<void> {
    if (this.#canMove) await this.#client.changeScheduler({ change: addScheduler, type: 'shuffle-region' });
  }

  get counts(): Reshapes {
    const done = [...this.#done.values()];
    return {
      merges: done.filter((operator) => hasStep(operator, 'merge into')).length,
      moves: this.#canMove ? done.filter((one) => hasStep(one, 'add') && hasStep(one, 'remove')).length : undefined,
    };
  }

  /** Lets the scheduler begin nothing but repairs. */
  end(): Promise<void> {
    return change(this.#client, still);
  }

  /** The regions that the scheduler knows, and its operators under way. */
  async activity(): Promise<Omit<ClusterActivity, 'stores'>> {
    const operators = (await this.#listOperators()).filter(({ status }) => status === running);
    return {
      regions: (await this.#client.listRegions()).flatMap(({ region }) => region ?? []),
      operators: operators.map(({ description, regionId }) => `region ${regionId}: ${description}`),
    };
  }

  close(): Promise<void> {
    this.#timer.cancel();
    return this.#client.close();
  }

  async #listOperators(): Promise<readonly Operator[]> {
    const operators = await this.#client.listOperators();
    for (const operator of operators) if (operator.status === success) this.#done.set(operator.id, operator);
    return operators;
  }
}

/** What a run lacks of merges and moves. */
export function missingReshapes({ merges, moves }: Reshapes): string[] {
  return [...(merges === 0 ? ['no regions were merged'] : []), ...(moves === 0 ? ['no replica was moved'] : [])];
}

function hasStep({ steps }: Operator, verb: string): boolean {
  return steps.some(({ description }) => description.startsWith(verb));
}

async function change(client: OperatorClient, settings: Readonly<Record<string, number>>): Promise<void> {
  await client.changeSettings(
    Object.entries(settings).map(([key, value]) => ({ key, value: String(value) })),
    false,
  );
}
