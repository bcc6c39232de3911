import { Deadline, type Runtime } from '@flotilla/runtime';
import { indexAsJson, indexText } from '@flotilla/transaction';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import * as z from 'zod';
import type { ConfigHistory } from '../api/coordination.ts';
import type { DataElsewhere, DataIndexes, DataPage, DataTuple } from '../api/data.ts';
import type { JobDetail } from '../api/queues.ts';
import type { Transactions } from '../api/transactions.ts';
import type { ClusterAccess } from '../cluster/cluster-access.ts';
import { readConfigHistory } from '../coordination/coordination-reader.ts';
import { bytes, changeData, changeEntry, dataDelete, dataPut, entryDelete, entryPut } from '../data/data-change.ts';
import { readByIndex, readData, readEntries, readEntry, readRegionOfKey, readValue } from '../data/data-reader.ts';
import { type Allows, readableKeysOf, readsPrefix } from '../data/key-permission.ts';
import { readElsewhere, readSizes, readSpaces } from '../data/key-spaces.ts';
import { keyOfTupleText } from '../data/tuple-text.ts';
import { previewSetting, settingChange } from '../decision/decision-reader.ts';
import { readJob, readJobs, readSchedules } from '../queue/job-reader.ts';
import { usesQueue } from '../queue/queue-permission.ts';

/** The dependencies of the routes. */
export interface RequestRouteOptions {
  readonly access: () => ClusterAccess;
  /** Whether anything may be changed from here. */
  readonly isEditable: boolean;
  readonly isOfDirectory: boolean;
  readonly allowsOf: (request: FastifyRequest) => Allows;
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
}

/** The largest value, as base64 in JSON. */
const maxBodyBytes = 9 * 1024 * 1024;
/** The longest that the search for a key in other key spaces takes, or that for locks. */
const searchMs = 5_000;

const keyQuery = z.object({ key: z.string().min(1) });
const space = z.object({ in: z.string().optional() });
const dataQuery = space.extend({ prefix: bytes.prefault(''), after: bytes.prefault('') });
const inQuery = z.object({ in: z.string() });
const fieldTexts = z.preprocess(parsedJson, z.array(z.string())).default([]);
const lookupQuery = inQuery.extend({
  index: z.string(),
  fields: fieldTexts,
  last: fieldTexts,
  after: bytes.prefault(''),
});
const valueQuery = space.extend({ key: bytes });
const tupleQuery = z.object({ text: z.string() });
const ofQueue = z.object({ queue: z.string() });
const ofJob = ofQueue.extend({ id: z.string() });
const jobsQuery = ofQueue.extend({
  state: z.enum(['waiting', 'delayed', 'active', 'failed']).optional(),
  after: z.string().optional(),
});
const ofTransaction = z.object({ id: z.string() });
const rollback = z.object({ key: z.string().min(1), version: z.string().regex(/^\d{1,19}$/) });

/** Adds the routes for single reads and for changes. */
export function addRequestRoutes(api: FastifyInstance, options: RequestRouteOptions): void {
  const { access, allowsOf, isEditable, runtime } = options;
  api.post('/api/settings/preview', async ({ body }) => {
    return previewSetting(await access().operators(), settingChange.parse(body));
  });
  api.get('/api/config/history', async ({ query }): Promise<ConfigHistory> => {
    return { ...(await readConfigHistory(access().coordinator, keyQuery.parse(query).key)), isEditable };
  });
  api.get('/api/data', async ({ query }): Promise<DataPage> => {
    if ((query as { readonly index?: unknown }).index !== undefined) {
      const lookup = lookupQuery.parse(query);
      return { ...(await readByIndex(access().collection(lookup.in), lookup)), isEditable };
    }
    const { in: name, prefix, after } = dataQuery.parse(query);
    const page = await (name === undefined
      ? readData(access().client, prefix, after)
      : readEntries(access().collection(name), prefix, after.length === 0 ? undefined : after));
    return { ...page, isEditable };
  });
  api.get('/api/data/indexes', async (request): Promise<DataIndexes> => {
    const { in: name } = inQuery.parse(request.query);
    const mayRead = allowsOf(request)(readsPrefix(name, new Uint8Array(0)));
    const indexes = mayRead ? await access().collection(name).indexes() : [];
    return { indexes: indexes.map((index) => ({ ...indexAsJson(index), text: indexText(index) })) };
  });
  api.get('/api/data/value', ({ query }) => {
    const { in: name, key } = valueQuery.parse(query);
    return name === undefined ? readValue(access().client, key) : readEntry(access().collection(name), key);
  });
  api.get('/api/data/region', ({ query }) => {
    const { in: name, key } = valueQuery.parse(query);
    return readRegionOfKey(access().cluster.schedulerClient, name, key);
  });
  api.get('/api/data/spaces', (request) => readSpaces(access(), allowsOf(request)));
  api.get('/api/data/sizes', (request) => readSizes(access(), allowsOf(request)));
  api.get('/api/data/elsewhere', async (request): Promise<DataElsewhere> => {
    const { key } = valueQuery.parse(request.query);
    using deadline = new Deadline(runtime, { timeoutMs: searchMs });
    return await readElsewhere(access(), key, allowsOf(request), deadline.signal);
  });
  api.get('/api/data/tuple', async ({ query }): Promise<DataTuple> => {
    return { key: Buffer.from(keyOfTupleText(tupleQuery.parse(query).text)).toString('base64') };
  });
  api.get('/api/queues/jobs', ({ query }) => {
    const { after, queue, state } = jobsQuery.parse(query);
    return readJobs(access().queue(queue), state, after);
  });
  api.get('/api/queues/job', async (request): Promise<JobDetail> => {
    const { id, queue } = ofJob.parse(request.query);
    const job = await readJob(access().queue(queue), id);
    return { job, isEditable: isEditable && allowsOf(request)(usesQueue('write', queue)) };
  });
  api.get('/api/queues/schedules', ({ query }) => readSchedules(access().queue(ofQueue.parse(query).queue)));
  api.get('/api/transactions', async (request): Promise<Transactions> => {
    const allows = allowsOf(request);
    const list = await access().holders.list({ timeoutMs: searchMs }, readableKeysOf(allows));
    return { ...list, isEditable: isEditable && allows({ type: 'admin' }) };
  });
  api.register(async (changes) => {
    changes.addHook('onRequest', async (_request, reply) => {
      if (isEditable) return undefined;
      const remedy = options.isOfDirectory ? 'start it without --read-only' : 'start the node with --console on';
      return reply.code(403).send({ error: `this console is read-only; ${remedy} to allow changes` });
    });
    changes.post('/api/config/rollback', async ({ body }) => {
      const { key, version } = rollback.parse(body);
      const written = await access().coordinator.configCenter().rollback(key, BigInt(version), { author: 'console' });
      return { version: String(written.version) };
    });
    changes.post('/api/queues/retry', async ({ body }, reply) => {
      const { id, queue } = ofJob.parse(body);
      if (await access().queue(queue).retry(id)) return {};
      return reply.code(409).send({ error: 'the queue has no failed job with this id' });
    });
    changes.post('/api/transactions/abort', ({ body }) => access().holders.abort(ofTransaction.parse(body).id));
    changes.post('/api/data/put', { bodyLimit: maxBodyBytes }, async ({ body }) => {
      const { in: name } = space.parse(body);
      if (name === undefined) await changeData(access().client, dataPut.parse(body));
      else await changeEntry(access().collection(name), entryPut.parse(body));
      return {};
    });
    changes.post('/api/data/delete', { bodyLimit: maxBodyBytes }, async ({ body }) => {
      const { in: name } = space.parse(body);
      if (name === undefined) await changeData(access().client, dataDelete.parse(body));
      else await changeEntry(access().collection(name), entryDelete.parse(body));
      return {};
    });
  });
}

/** A text that is no JSON stays as it is, for the schema to refuse. */
function parsedJson(text: unknown): unknown {
  try {
    return JSON.parse(String(text));
  } catch {
    return text;
  }
}
