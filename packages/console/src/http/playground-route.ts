import type { FastifyInstance } from 'fastify';
import * as z from 'zod';
import { type PlaygroundOrder, playgroundActions } from '../api/playground.ts';

const playgroundOrder = z.object({ node: z.string().max(100), action: z.enum(playgroundActions) });

/** Adds the route that kills and restarts the nodes of a playground. */
export function addPlaygroundRoute(
  api: FastifyInstance,
  playground: { order(order: PlaygroundOrder): Promise<string> },
): void {
  api.post('/api/playground', async ({ body }, reply) => {
    const refusal = await playground.order(playgroundOrder.parse(body));
    return refusal === '' ? {} : reply.code(409).send({ error: refusal });
  });
}
