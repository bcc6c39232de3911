// The routes of the Data page.
import { Deadline, type Runtime } from '@flotilla/runtime';
import { indexAsJson, indexText, TransactionError, writeRefusalOf } from '@flotilla/transaction';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import * as z from 'zod';
import type {
  DataCount,
  DataElsewhere,
  DataIndexes,
  DataKinds,
  DataPage,
  DataTuple,
  EntryCheck,
  FieldChanged,
} from '../api/data.ts';
import type { ClusterAccess } from '../cluster/cluster-access.ts';
import {
  bytes,
  changeData,
  changeEntry,
  changeField,
  checkEntry,
  dataDelete,
  dataPut,
  entryDelete,
  entryPut,
  fieldChange,
  putEntry,
} from '../data/data-change.ts';
import { readEntryPage, readRawPage } from '../data/data-pages.ts';
import { readEntry, readKinds, readListedEntry, readRegionOfKey, readValue } from '../data/data-reader.ts';
import { countEntries, entrySelection, pageCursor } from '../data/entry-selection.ts';
import { type Allows, readsPrefix } from '../data/key-permission.ts';
import { queueOf, readElsewhere, readSizes, readSpaces } from '../data/key-spaces.ts';
import { warningOf } from '../data/selection-warning.ts';
import { keyOfTupleText } from '../data/typed-tuple.ts';

/** The dependencies of the routes. */
export interface DataRouteOptions {
  readonly access: () => ClusterAccess;
  /** Whether anything may be changed from here. */
  readonly isEditable: boolean;
  readonly allowsOf: (request: FastifyRequest) => Allows;
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
}

/** The largest value, as base64 in JSON. */
const maxBodyBytes = 9 * 1024 * 1024;
/** The longest that the search for a key in other key spaces takes. */
const searchMs = 5_000;
/** The page counts unasked, so a huge collection must not keep the nodes busy for long. */
const countMs = 5_000;

const space = z.object({ in: z.string().optional() });
const ofCollection = z.never('needs in, the name of a collection').optional();
const rawQuery = z.object({
  prefix: bytes.prefault(''),
  after: bytes.prefault(''),
  cursor: pageCursor.optional(),
  index: ofCollection,
  where: ofCollection,
  reverse: ofCollection,
  orderBy: ofCollection,
  column: ofCollection,
  offset: ofCollection,
  total: ofCollection,
});
const inQuery = z.object({ in: z.string() });
const valueQuery = space.extend({ key: bytes });
const tupleQuery = z.object({ text: z.string() });

/** Adds the routes that read keys and values. */
export function addDataReads(api: FastifyInstance, { access, allowsOf, isEditable, runtime }: DataRouteOptions): void {
  api.get('/api/data', async ({ query }, reply): Promise<DataPage> => {
    if (space.parse(query).in === undefined) {
      return { ...(await readRawPage(access().client, rawQuery.parse(query))), isEditable };
    }
    const selection = entrySelection.parse(query);
    const [collection, queue] = [access().collection(selection.in), queueOf(selection.in)];
    const page = await readEntryPage(collection, selection, untilClosed(reply));
    const warning = await warningOf(collection, selection, page.pairs.length === 0);
    return {
      ...page,
      ...(warning !== undefined && { warning }),
      isEditable: isEditable && writeRefusalOf(selection.in) === undefined,
      queue,
    };
  });
  api.get('/api/data/count', async ({ query }, reply): Promise<DataCount> => {
    const selection = entrySelection.parse(query);
    using deadline = new Deadline(runtime, { timeoutMs: countMs, signal: untilClosed(reply) });
    try {
      return { count: await countEntries(access().collection(selection.in), selection, deadline.signal) };
    } catch (error) {
      if (!deadline.signal.aborted) throw error;
      return reply.code(504).send({ error: `that takes more than ${countMs / 1_000} s; flotilla count has more time` });
    }
  });
  api.get('/api/data/kinds', async (request): Promise<DataKinds> => {
    const { in: name } = inQuery.parse(request.query);
    if (!allowsOf(request)(readsPrefix(name, new Uint8Array(0)))) return {};
    return readKinds(access().collection(name));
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
}

/** Adds the routes that change keys and values, to a scope that refuses them in a read-only console. */
export function addDataChanges(changes: FastifyInstance, access: () => ClusterAccess): void {
  const writable = (name: string) => {
    const refusal = writeRefusalOf(name);
    if (refusal !== undefined) throw new TransactionError('invalidArgument', refusal);
    return access().collection(name);
  };
  changes.post('/api/data/put', { bodyLimit: maxBodyBytes }, async ({ body }) => {
    const { in: name } = space.parse(body);
    if (name === undefined) await changeData(access().client, dataPut.parse(body));
    else await putEntry(writable(name), entryPut.parse(body));
    return {};
  });
  changes.post('/api/data/check', { bodyLimit: maxBodyBytes }, ({ body }): Promise<EntryCheck> => {
    return checkEntry(writable(inQuery.parse(body).in), entryPut.parse(body));
  });
  changes.post('/api/data/field', { bodyLimit: maxBodyBytes }, async ({ body }): Promise<FieldChanged> => {
    const change = fieldChange.parse(body);
    const collection = writable(change.in);
    await changeField(collection, change);
    // The field is written, so a failure of this read must not look like a failure of the change.
    return { pair: await readListedEntry(collection, change.key).catch(() => undefined) };
  });
  changes.post('/api/data/delete', { bodyLimit: maxBodyBytes }, async ({ body }) => {
    const { in: name } = space.parse(body);
    if (name === undefined) await changeData(access().client, dataDelete.parse(body));
    else await changeEntry(writable(name), entryDelete.parse(body));
    return {};
  });
}

/** The page drops a request when its user types on, and the nodes should then stop their scan. */
function untilClosed(reply: FastifyReply): AbortSignal {
  const reading = new AbortController();
  reply.raw.once('close', () => reading.abort());
  return reading.signal;
}
