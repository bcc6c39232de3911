import type { Random } from '@flotilla/runtime';
import type { ClientProcess } from '../cluster/client-process.ts';
import { drawPauseMs, jumpClock } from './cluster-faults.ts';
import { type Fault, type Nemesis, pass } from './nemesis.ts';

/** A simulated cluster with the processes of its clients. */
export interface ClientNemesis extends Nemesis {
  /** The processes that live. */
  readonly clients: ReadonlySet<ClientProcess>;
  /** Those that are started again after a crash. */
  readonly supervised: ReadonlySet<ClientProcess>;
}

/** The faults of clients' processes and of their links. */
export const clientFaults = {
  crashes({ supervised, trace }, random) {
    const client = randomClient(supervised, random);
    if (client === undefined) return;
    trace.note(`${client.name} crashes`);
    client.die();
  },

  async pauses(context, random) {
    const client = randomClient(context.clients, random);
    if (client === undefined) return;
    const pauseMs = drawPauseMs(random);
    context.trace.note(`${client.name} is paused for ${(pauseMs * context.plan.timeScale) | 0} ms`);
    client.pauseFor(pauseMs * context.plan.timeScale);
    await pass(context, pauseMs);
  },

  async partitions(context, random) {
    const client = randomClient(context.clients, random);
    if (client === undefined) return;
    const isAlone = random.fraction() < 0.5;
    const nodes = context.cluster.nodes.filter(() => isAlone || random.fraction() < 0.5);
    if (nodes.length === 0) return;
    const cutMs = drawPauseMs(random);
    const whom = isAlone ? 'the cluster' : nodes.map(({ name }) => name).join(', ');
    context.trace.note(`${client.name} is cut off from ${whom} for ${(cutMs * context.plan.timeScale) | 0} ms`);
    const storeIds = nodes.map(({ storeId }) => storeId);
    await client.cut(storeIds, isAlone, pass(context, cutMs));
  },

  clockJumps(context, random) {
    const client = randomClient(context.clients, random);
    if (client !== undefined) jumpClock(context, client, random);
  },
} satisfies Record<string, Fault<ClientNemesis>>;

function randomClient(clients: ReadonlySet<ClientProcess>, random: Random): ClientProcess | undefined {
  return [...clients][random.integer(0, Math.max(1, clients.size))];
}
