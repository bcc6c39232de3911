import type { FastifyInstance } from 'fastify';
import * as z from 'zod';
import type { JobDetail, JobRemoved } from '../api/queues.ts';
import type { SettingPreview } from '../api/regions.ts';
import type { Transactions } from '../api/transactions.ts';
import { sentenceWithoutCollections } from '../cluster/key-label.ts';
import { readableKeysOf, readsAllCollections } from '../data/key-permission.ts';
import { previewSetting, settingChange } from '../decision/decision-reader.ts';
import { readJob, readJobs, readSchedules } from '../queue/job-reader.ts';
import { usesQueue } from '../queue/queue-permission.ts';
import { addConfigChanges, addConfigReads } from './config-routes.ts';
import { addDataChanges, addDataReads, type DataRouteOptions } from './data-routes.ts';
import { failureOf, hadNoEffect } from './failure.ts';

/** The dependencies of the routes. */
export interface RequestRouteOptions extends DataRouteOptions {
  readonly isOfDirectory: boolean;
}

/** The longest that the search for locks takes. */
const searchMs = 5_000;

const ofQueue = z.object({ queue: z.string() });
const ofJob = ofQueue.extend({ id: z.string() });
const jobsQuery = ofQueue.extend({
  state: z.enum(['waiting', 'delayed', 'active', 'failed']).optional(),
  after: z.string().optional(),
});
const ofTransaction = z.object({ id: z.string() });

/** Adds the routes for single reads and for changes. */
export function addRequestRoutes(api: FastifyInstance, options: RequestRouteOptions): void {
  const { access, allowsOf, isEditable } = options;
  api.post('/api/settings/preview', async (request): Promise<SettingPreview> => {
    const preview = await previewSetting(await access().operators(), settingChange.parse(request.body));
    if (allowsOf(request)(readsAllCollections)) return preview;
    return { ...preview, moves: preview.moves.map(sentenceWithoutCollections) };
  });
  addConfigReads(api, options);
  addDataReads(api, options);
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
    const list = await access().lockDiagnostics.list({ timeoutMs: searchMs }, readableKeysOf(allows));
    return { ...list, isEditable: isEditable && allows({ type: 'admin' }) };
  });
  api.register(async (changes) => {
    changes.addHook('onRequest', async (_request, reply) => {
      if (isEditable) return undefined;
      const remedy = options.isOfDirectory ? 'start it without --read-only' : 'start the node with --console on';
      return reply.code(403).send({ error: `this console is read-only; ${remedy} to allow changes` });
    });
    changes.post('/api/transactions/abort', ({ body }) => access().lockDiagnostics.abort(ofTransaction.parse(body).id));
    changes.register(async (writes) => addWrites(writes, access));
  });
}

/** Adds the changes that are one write each, so that their error tells whether anything has changed. */
function addWrites(writes: FastifyInstance, access: RequestRouteOptions['access']): void {
  writes.setErrorHandler(async (error, _request, reply) => {
    const { statusCode, message } = failureOf(error);
    return reply.code(statusCode).send({ error: message, ...(hadNoEffect(error) && { isUnchanged: true }) });
  });
  addConfigChanges(writes, access);
  addDataChanges(writes, access);
  writes.post('/api/queues/retry', async ({ body }, reply) => {
    const { id, queue } = ofJob.parse(body);
    if (await access().queue(queue).retry(id)) return {};
    return reply.code(409).send({ error: 'the queue has no failed job with this id' });
  });
  writes.post('/api/queues/remove', async ({ body }, reply): Promise<JobRemoved> => {
    const { id, queue: name } = ofJob.parse(body);
    const queue = access().queue(name);
    if (!(await queue.remove(id))) {
      return reply.code(409).send({ error: 'the queue has no waiting, delayed or failed job with this id' });
    }
    // The removal is made, so a failure of this read must not look like a failure of the change.
    const left = await queue.get(id).catch(() => undefined);
    return left?.state === 'active' ? { isStillRunning: true } : {};
  });
}
