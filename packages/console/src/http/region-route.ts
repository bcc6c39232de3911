import { Deadline } from '@flotilla/runtime';
import type { FastifyInstance } from 'fastify';
import * as z from 'zod';
import type { RegionSearch } from '../api/regions.ts';
import { searchRegions } from '../region/region-search.ts';
import type { RequestRouteOptions } from './request-routes.ts';

/** How long the search looks for its key in the data. */
const lookupMs = 4_000;
const searchQuery = z.object({ text: z.string().min(1) });

/** Adds the search of the page Regions, whose answer names only the collections that its sender may read. */
export function addRegionRoute(
  api: FastifyInstance,
  { access, allowsOf, runtime }: Pick<RequestRouteOptions, 'access' | 'allowsOf' | 'runtime'>,
): void {
  api.get('/api/regions/search', async (request): Promise<RegionSearch> => {
    const { text } = searchQuery.parse(request.query);
    using lookups = new Deadline(runtime, { timeoutMs: lookupMs });
    return await searchRegions(access(), text, allowsOf(request), lookups.signal);
  });
}
