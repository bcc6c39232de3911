import { connect } from 'flotilla';
import type { DistantEtcd } from './distant-etcd.ts';
import type { DistantNodes } from './distant-nodes.ts';

/** One call of a row. `key` is new each time. */
export type Call = (key: string) => Promise<unknown>;

/** What is measured. */
export interface Row {
  readonly title: string;
  readonly own: Call;
  /** The nearest that etcd has. */
  readonly etcd?: ((etcd: DistantEtcd) => Promise<unknown>) | undefined;
  /** The calls that share the measured time. */
  readonly calls?: number;
}

const base64 = (text: string): string => Buffer.from(text).toString('base64');
const range = (fields: object) => (etcd: DistantEtcd) => etcd.call('kv/range', { key: base64('n1'), ...fields });
const etcdPage = { range_end: base64('o'), limit: 20 };
const etcdPut = (etcd: DistantEtcd, key = 'put') => etcd.call('kv/put', { key: base64(key), value: base64('v') });
const fourKeys = ['a', 'b', 'c', 'd'];
const etcdFourPuts = (etcd: DistantEtcd) =>
  etcd.call('kv/txn', { success: fourKeys.map((key) => ({ request_put: { key: base64(key), value: base64('v') } })) });
const etcdLease = '1';

async function etcdUpdate(etcd: DistantEtcd): Promise<void> {
  const key = base64('n2');
  let { kvs } = await etcd.call('kv/range', { key });
  while (true) {
    const compare = [{ key, target: 'MOD', mod_revision: kvs?.[0]?.mod_revision }];
    const branches = { success: [{ request_put: { key, value: key } }], failure: [{ request_range: { key } }] };
    const { responses, succeeded } = await etcd.call('kv/txn', { compare, ...branches });
    if (succeeded === true) return;
    kvs = responses?.[0]?.response_range?.kvs;
  }
}

/** With a lease that the client has already, as etcd's sessions keep one. */
async function etcdLock(etcd: DistantEtcd): Promise<void> {
  const { key } = await etcd.call('lock/lock', { name: base64('job'), lease: etcdLease });
  await etcd.call('lock/unlock', { key });
}

async function drain(items: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of items);
}

const byEight = (call: () => Promise<unknown>) => Promise.all(Array.from({ length: 8 }, call));
const notesKeys = Array.from({ length: 50 }, (_, n) => `n${n}`);

/** Writes what the rows read in etcd. */
export async function fillEtcd(etcd: DistantEtcd): Promise<void> {
  await Promise.all(notesKeys.map((key) => etcdPut(etcd, key)));
  await etcd.call('lease/grant', { ID: etcdLease, TTL: 86_400 });
}

/** Writes what the rows read, and starts the worker that one of them needs. Closing the database ends that worker. */
export async function prepareRows({ addresses, db, holder }: DistantNodes): Promise<readonly Row[]> {
  const notes = db.collection<{ n: number }>('notes');
  const users = db.collection<{ email: string }>('users');
  const mails = db.queue<string>('mails');
  const quick = db.queue<string>('quick');
  await users.createIndex('email', { on: 'email', unique: true });
  await notes.batch(notesKeys.map((key, n) => ({ type: 'put', key, value: { n } })));
  await users.put('ada', { email: 'ada' });
  await users.put('bob', { email: 'bob' });
  const handlers = new Map<string, (value: unknown) => void>();
  quick.work(({ value }) => handlers.get(value)?.(value));
  const update = () => notes.update('n2', (note) => ({ n: (note?.n ?? 0) + 1 }));
  const byEmail = users.by('email');
  const recent = { maxStaleMs: 5_000 };
  return [
    { title: 'raw put', own: (key) => db.put(key, 'v'), etcd: etcdPut },
    { title: 'get', own: () => notes.get('n1'), etcd: range({}) },
    { title: 'put', own: (key) => notes.put(key, { n: 1 }), etcd: etcdPut },
    {
      title: 'a batch of four puts',
      own: () => notes.batch(fourKeys.map((key) => ({ type: 'put', key, value: { n: 1 } }))),
      etcd: etcdFourPuts,
    },
    {
      title: 'a transaction of four puts',
      own: () =>
        db.transaction(async (tx) => {
          for (const key of fourKeys) tx.in(notes).put(key, { n: 1 });
        }),
      etcd: etcdFourPuts,
    },
    { title: 'a page of 20', own: () => drain(notes.scan({ limit: 20 })), etcd: range(etcdPage) },
    { title: 'update', own: update, etcd: etcdUpdate },
    {
      title: 'update of one key by eight callers, for each',
      own: () => byEight(update),
      etcd: (etcd) => byEight(() => etcdUpdate(etcd)),
      calls: 8,
    },
    { title: 'a lookup by an index', own: () => byEmail.get('ada') },
    { title: 'a put with a unique index', own: (key) => users.put(key, { email: key }) },
    { title: 'the same, over an entry', own: (key) => users.put('bob', { email: key }) },
    {
      title: 'a transaction with a get, an indexed put and a job',
      own: (key) =>
        db.transaction(async (tx) => {
          await tx.in(notes).get('n4');
          tx.in(users).put(key, { email: key });
          tx.in(mails).add(key);
        }),
    },
    {
      title: "from add to the job's handler",
      own: (key) =>
        new Promise((resolve, reject) => {
          handlers.set(key, resolve);
          quick.add(key).catch(reject);
        }),
    },
    { title: 'a lock and its release', own: async () => (await db.locks.acquire('job')).release(), etcd: etcdLock },
    {
      title: 'connect and a first get',
      async own() {
        await using fresh = await connect(addresses);
        await fresh.collection('notes').get('n1');
      },
      etcd: (etcd) => etcd.call('kv/range', { key: base64('n1') }, true),
    },
    { title: 'get with maxStaleMs', own: () => notes.get('n1', recent), etcd: range({ serializable: true }) },
    {
      title: 'a page of 20 with maxStaleMs',
      own: () => drain(notes.scan({ limit: 20 }, recent)),
      etcd: range({ ...etcdPage, serializable: true }),
    },
    { title: 'a lookup with maxStaleMs', own: () => byEmail.get('ada', recent) },
    { title: 'get with maxStaleMs, holding a replica', own: () => holder.collection('notes').get('n1', recent) },
  ];
}
