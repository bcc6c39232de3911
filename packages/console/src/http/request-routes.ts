import type { FastifyInstance } from 'fastify';
import * as z from 'zod';
import type { ConfigHistory } from '../api/coordination.ts';
import type { DataPage } from '../api/data.ts';
import type { ClusterAccess } from '../cluster/cluster-access.ts';
import { readConfigHistory } from '../coordination/coordination-reader.ts';
import { changeData, dataDelete, dataPut } from '../data/data-change.ts';
import { readData, readRegionOfKey, readValue } from '../data/data-reader.ts';
import { previewSetting, settingChange } from '../decision/decision-reader.ts';

/** The dependencies of the routes. */
export interface RequestRouteOptions {
  readonly access: () => ClusterAccess;
  /** Whether anything may be changed from here. */
  readonly isEditable: boolean;
}

/** The largest value, as base64 in JSON. */
const maxBodyBytes = 9 * 1024 * 1024;

const keyQuery = z.object({ key: z.string().min(1) });
const dataQuery = z.object({ prefix: z.base64().default(''), after: z.base64().default('') });
const valueQuery = z.object({ key: z.base64() });
const rollback = z.object({ key: z.string().min(1), version: z.string().regex(/^\d{1,19}$/) });

/** Adds the routes for single reads and for changes. */
export function addRequestRoutes(api: FastifyInstance, { access, isEditable }: RequestRouteOptions): void {
  api.post('/api/settings/preview', async ({ body }) => {
    return previewSetting(await access().operators(), settingChange.parse(body));
  });
  api.get('/api/config/history', async ({ query }): Promise<ConfigHistory> => {
    return { ...(await readConfigHistory(access().coordinator, keyQuery.parse(query).key)), isEditable };
  });
  api.get('/api/data', async ({ query }): Promise<DataPage> => {
    const { prefix, after } = dataQuery.parse(query);
    const page = await readData(access().client, Buffer.from(prefix, 'base64'), Buffer.from(after, 'base64'));
    return { ...page, isEditable };
  });
  api.get('/api/data/value', ({ query }) => {
    return readValue(access().client, Buffer.from(valueQuery.parse(query).key, 'base64'));
  });
  api.get('/api/data/region', ({ query }) => {
    return readRegionOfKey(access().cluster.schedulerClient, Buffer.from(valueQuery.parse(query).key, 'base64'));
  });
  api.register(async (changes) => {
    changes.addHook('onRequest', async (_request, reply) => {
      if (isEditable) return undefined;
      return reply
        .code(403)
        .send({ error: 'this console is read-only; start the node with --console on to allow changes' });
    });
    changes.post('/api/config/rollback', async ({ body }) => {
      const { key, version } = rollback.parse(body);
      const written = await access().coordinator.configCenter().rollback(key, BigInt(version), { author: 'console' });
      return { version: String(written.version) };
    });
    changes.post('/api/data/put', { bodyLimit: maxBodyBytes }, async ({ body }) => {
      await changeData(access().client, dataPut.parse(body));
      return {};
    });
    changes.post('/api/data/delete', { bodyLimit: maxBodyBytes }, async ({ body }) => {
      await changeData(access().client, dataDelete.parse(body));
      return {};
    });
  });
}
