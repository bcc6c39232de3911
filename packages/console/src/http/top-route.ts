import { usualLoadSeconds } from '@flotilla/transaction';
import type { FastifyInstance } from 'fastify';
import * as z from 'zod';
import type { LoadView } from '../api/top.ts';
import type { RequestRouteOptions } from './request-routes.ts';

/** The rows of each table. */
const limit = 15;
const topQuery = z.object({ sort: z.enum(['time', 'calls', 'bytes']).default('time') });

/** Adds the route of the page Top, whose answer holds only what its sender may read. */
export function addTopRoute(
  api: FastifyInstance,
  { access, allowsOf }: Pick<RequestRouteOptions, 'access' | 'allowsOf'>,
): void {
  api.get('/api/top', (request): Promise<LoadView> => {
    const { sort: order } = topQuery.parse(request.query);
    const { closing: signal, loads } = access();
    return loads.read({ seconds: usualLoadSeconds, order, limit, allows: allowsOf(request), signal });
  });
}
