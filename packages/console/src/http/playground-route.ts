import type { FastifyInstance } from 'fastify';
import * as z from 'zod';
import { type PlaygroundOrder, playgroundActions, type WorkloadOrder } from '../api/playground.ts';

const playgroundOrder = z.object({ node: z.string().max(100), action: z.enum(playgroundActions) });
const workloadOrder = z.object({ isRunning: z.boolean() });

/** Adds the routes that kill and restart the nodes of a playground, and that start and stop its writes. */
export function addPlaygroundRoute(
  api: FastifyInstance,
  playground: { order(order: PlaygroundOrder): Promise<string>; orderWorkload?(order: WorkloadOrder): void },
): void {
  api.post('/api/playground', async ({ body }, reply) => {
    const refusal = await playground.order(playgroundOrder.parse(body));
    return refusal === '' ? {} : reply.code(409).send({ error: refusal });
  });
  api.post('/api/playground/workload', async ({ body }) => {
    playground.orderWorkload?.(workloadOrder.parse(body));
    return {};
  });
}
