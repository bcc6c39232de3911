import type { FastifyInstance } from 'fastify';
import * as z from 'zod';
import { type Playground, type PlaygroundOrder, playgroundActions, type WorkloadOrder } from '../api/playground.ts';

const playgroundOrder = z.object({ node: z.string().max(100), action: z.enum(playgroundActions) });
const workloadOrder = z.object({ isRunning: z.boolean() });

/** The path at which the nodes of a playground are listed and get their orders. */
export const playgroundPath = '/api/playground';

/** The playground that the node runs in. */
export interface PlaygroundAccess {
  readonly state: Playground;
  /** Resolves with the reason for a refusal, or an empty string. */
  order(order: PlaygroundOrder): Promise<string>;
  /** Starts or stops the playground's own writes. */
  orderWorkload?(order: WorkloadOrder): void;
}

/** Adds the routes that kill and restart the nodes of a playground, and that start and stop its writes. */
export function addPlaygroundRoute(api: FastifyInstance, playground: PlaygroundAccess): void {
  api.get(playgroundPath, async () => playground.state);
  api.post(playgroundPath, async ({ body }, reply) => {
    const refusal = await playground.order(playgroundOrder.parse(body));
    return refusal === '' ? {} : reply.code(409).send({ error: refusal });
  });
  api.post('/api/playground/workload', async ({ body }) => {
    playground.orderWorkload?.(workloadOrder.parse(body));
    return {};
  });
}
