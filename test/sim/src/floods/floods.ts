// A flood is many programs that call at a fixed rate, whatever becomes of their calls. Requests take time at the stores meanwhile, and so
// much of it that a few hundred calls are several times the capacity.
import type { Random } from '@flotilla/runtime';
import { oneOf, someOf } from '../draws.ts';
import type { EventTrace } from '../event-trace.ts';
import type { FaultyCluster } from '../faulty-cluster.ts';
import { ViolationError } from '../violation-error.ts';
import { checkEffects, describeFloodCall } from './check-effects.ts';
import { drawFlooderSettings, type FloodCall, Flooder, type FloodKind, floodKinds } from './flooder.ts';

/** The floods of a seed beside its other faults. More would only make the seed dear. */
const mostFloods = 2;

type FloodedCluster = Pick<FaultyCluster, 'cluster' | 'plan'> & { readonly trace: EventTrace };

/** The size of one flood. */
export interface Flood {
  readonly kinds: readonly FloodKind[];
  readonly calls: number;
  /** What a request costs at a store. */
  readonly requestMs: number;
  /** How many calls arrive in that time. */
  readonly load: number;
}

/** Draws a flood of `calls` calls, of which some write. */
export function drawFlood(random: Random, calls: number): Flood {
  const write = oneOf<FloodKind>(random, ['raw put', 'put', 'increment', 'transaction']);
  const kinds = [write, ...someOf(random, floodKinds, oneOf(random, [0, 1, 3]))];
  // Writes that wait for a hot key take no room in the admission controller, and end together. Hundreds of them would stop so slow a store
  // for a second.
  const loads = kinds.includes('increment') ? [3, 3, 6, 6] : [3, 3, 6, 30];
  return { kinds, calls, requestMs: random.integer(2, 6), load: oneOf(random, loads) };
}

/** The floods of one simulation, and all their calls. */
export class Floods {
  readonly #context: FloodedCluster;
  readonly #calls: FloodCall[] = [];
  #flooders: readonly Flooder[] | undefined;
  #begun = 0;
  #strikes = 0;

  constructor(context: FloodedCluster) {
    this.#context = context;
    context.cluster.upkeep.follow(() => this.counts);
  }

  /** The programs that flood. They connect when they are first needed. */
  get flooders(): readonly Flooder[] {
    const { cluster } = this.#context;
    const random = cluster.world.random.fork('flooders');
    this.#flooders ??= Array.from(
      { length: oneOf(random, [1, 4, 8, 16]) },
      (_, number) => new Flooder(cluster, `flooder ${number}`, drawFlooderSettings(random)),
    );
    return this.#flooders;
  }

  get counts(): Record<string, number> {
    if (this.#calls.length === 0) return {};
    const refused = this.#calls.filter(({ error }) => error?.reason === 'overloaded');
    return { 'calls in floods': this.#calls.length, 'refused calls': refused.length };
  }

  /** Makes one call, whose effect is judged in the end. */
  async call(flooder: Flooder, kind: FloodKind): Promise<FloodCall> {
    this.#begun += 1;
    const call = await flooder.call(kind, `f${this.#begun}`);
    this.#calls.push(call);
    return call;
  }

  /** Plays a flood, until all its calls have ended. */
  async play({ calls, kinds, load, requestMs }: Flood, random: Random): Promise<FloodCall[]> {
    const { flooders } = this;
    const { cluster, trace } = this.#context;
    trace.note(`${flooders.length} programs flood with ${kinds.join(', ')}: ${load} calls in each ${requestMs} ms`);
    for (const node of cluster.nodes) node.requestMs = requestMs;
    const made: Promise<FloodCall>[] = [];
    while (made.length < calls) {
      for (let left = load; left > 0; left -= 1) made.push(this.call(oneOf(random, flooders), oneOf(random, kinds)));
      await cluster.clock.timers.sleep(2 * requestMs * random.fraction());
    }
    const ended = await Promise.all(made);
    for (const node of cluster.nodes) node.requestMs = 0;
    trace.note(`the flood is over, and ${ended.filter(({ error }) => error !== undefined).length} calls have failed`);
    return ended;
  }

  /** The fault: one flood beside whatever else goes wrong. */
  async strike(random: Random): Promise<void> {
    this.#strikes += 1;
    if (this.#strikes <= mostFloods) await this.play(drawFlood(random, 150), random);
  }

  /** Judges the effects of all calls, once the faults have ended, and closes the clients. @throws {ViolationError} */
  async judge(): Promise<void> {
    if (this.#flooders === undefined) return;
    const { cluster, plan } = this.#context;
    const mistaken = this.#calls.find(({ error }) => error !== undefined && !expectedCodes.has(error.code ?? ''));
    if (mistaken !== undefined) throw new ViolationError(`flood: ${describeFloodCall(mistaken)}`);
    const timeoutMs = 60_000 * plan.timeScale;
    const reader = new Flooder(cluster, 'judge of the floods', { timeoutMs });
    await cluster.run(checkEffects(this.#calls, reader), 3 * timeoutMs);
    await cluster.run(Promise.all([reader, ...this.#flooders].map((flooder) => flooder.close())), timeoutMs);
  }
}

/** The failures that faults may cause. */
const expectedCodes = new Set([
  'unavailable',
  'deadlineExceeded',
  'regionError',
  'outcomeUnknown',
  'lockTimeout',
  'conflict',
  'snapshotExpired',
]);
