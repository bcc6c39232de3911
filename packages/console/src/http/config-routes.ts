import { ConflictError, VersionConflictError } from '@flotilla/coordination';
import { nextTurn } from '@flotilla/runtime';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import * as z from 'zod';
import type { ConfigDetail, ConfigEntries, ConfigHistory, ConfigWritten } from '../api/coordination.ts';
import { changesConfig } from '../coordination/config-permission.ts';
import {
  entryView,
  readConfigHistory,
  readConfigValue,
  searchConfig,
  searchDeletedConfig,
} from '../coordination/config-reader.ts';
import type { DataRouteOptions } from './data-routes.ts';

const author = 'console';
/** Holds a value of 512 KiB, of which JSON may make six times as much. */
const bodyLimit = 4 * 2 ** 20;

const version = z
  .string()
  .regex(/^\d{1,19}$/, 'expected a version: a whole number as text')
  .transform(BigInt);
const ofKey = z.object({
  key: z
    .string()
    .min(1)
    .refine((key) => key.isWellFormed(), 'is not well-formed Unicode'),
});
const entriesQuery = z.object({ search: z.string().default(''), page: z.coerce.number().int().min(1).default(1) });
const deletion = ofKey.extend({ ifVersion: version });
const setting = deletion.extend({ value: z.string(), comment: z.string().max(1_000).optional() });
const rollback = ofKey.extend({ version, ifVersion: version.optional() });

/** Adds the routes that read configuration. */
export function addConfigReads(
  api: FastifyInstance,
  { access, allowsOf, isEditable, runtime }: DataRouteOptions,
): void {
  const mayChange = (request: FastifyRequest, key: string): boolean =>
    isEditable && changesConfig(key).every(allowsOf(request));
  api.get('/api/config/entries', async (request): Promise<ConfigEntries> => {
    const { page, search } = entriesQuery.parse(request.query);
    const found = await searchConfig(access().coordinator.backend, search, page);
    // Somebody who may write only some keys finds them with the search.
    return {
      ...found,
      isEditable: [search, ...found.entries.map(({ key }) => key)].some((key) => mayChange(request, key)),
    };
  });
  api.get('/api/config/deleted', ({ query }) => {
    return searchDeletedConfig(access().coordinator.backend, entriesQuery.parse(query).search);
  });
  api.get('/api/config/value', async (request): Promise<ConfigDetail> => {
    const { key } = ofKey.parse(request.query);
    const found = await readConfigValue(access().coordinator.backend, key);
    return { entry: found === undefined ? null : entryView(found, Infinity), isEditable: mayChange(request, key) };
  });
  api.get('/api/config/history', async (request): Promise<ConfigHistory> => {
    const { key } = ofKey.parse(request.query);
    const history = await readConfigHistory(access().coordinator, key, () => nextTurn(runtime.timers));
    return { ...history, isEditable: mayChange(request, key) };
  });
}

/** Adds the routes that change configuration. Each writes only if the key still has the version `ifVersion`, which is 0 for none. */
export function addConfigChanges(api: FastifyInstance, access: DataRouteOptions['access']): void {
  const center = () => access().coordinator.configCenter();
  /** The pages show no metadata, so a change keeps them. */
  const metadataOf = async (key: string) => (await readConfigValue(access().coordinator.backend, key))?.metadata;
  api.post('/api/config/set', { bodyLimit }, async ({ body }): Promise<ConfigWritten> => {
    const { comment, ifVersion, key, value } = setting.parse(body);
    const options = { author, comment: comment || undefined, metadata: await metadataOf(key), version: ifVersion };
    return { version: String((await center().set(key, value, options).catch(explain)).version) };
  });
  api.post('/api/config/delete', async ({ body }) => {
    const { ifVersion, key } = deletion.parse(body);
    return { existed: await center().delete(key, { author, version: ifVersion }).catch(explain) };
  });
  api.post('/api/config/rollback', async ({ body }): Promise<ConfigWritten> => {
    const { ifVersion, key, version: target } = rollback.parse(body);
    const options = { author, metadata: await metadataOf(key), ...(ifVersion !== undefined && { version: ifVersion }) };
    return { version: String((await center().rollback(key, target, options).catch(explain)).version) };
  });
}

/** Words a conflict for somebody who has seen a value, and has named no version. */
function explain(cause: unknown): never {
  if (!(cause instanceof VersionConflictError)) throw cause;
  const { actualVersion, expectedVersion } = cause;
  if (expectedVersion === 0n) throw new ConflictError('the key has a value already', { cause });
  const since = actualVersion === 0n ? 'was deleted meanwhile' : `was changed meanwhile, to version ${actualVersion}`;
  throw new ConflictError(`version ${expectedVersion} was shown, but the value ${since}`, { cause });
}
