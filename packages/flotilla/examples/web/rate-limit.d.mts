import type { FastifyRateLimitStoreCtor } from '@fastify/rate-limit';
import type { Database } from 'flotilla';

/** The option `store` of the plugin. `name` is the collection of the counts. */
export function flotillaStore(db: Database, name?: string): FastifyRateLimitStoreCtor;
