import type { Database } from 'flotilla';

/** The calls of an application. */
export interface Workload {
  /** The calls a second unless `--rate` gives another number. */
  readonly rate: number;
  /** Stores the data that the calls use, and starts what runs beside them. */
  prepare(db: Database, keys: number, onError: (error: unknown) => void): Promise<PreparedWorkload>;
}

/** A workload whose data are stored. */
export interface PreparedWorkload {
  call(): Promise<unknown>;
  close(): Promise<unknown>;
}

const keysPerBatch = 500;
const queueNames = ['mail', 'images', 'invoices', 'exports'];

const keyOf = (index: number): string => String(index).padStart(8, '0');
const below = (end: number): number => Math.floor(Math.random() * end);
const userOf = (index: number) => ({
  email: `user${index}@example.org`,
  city: `city ${below(1000)}`,
  bio: Math.random().toString(36).repeat(16),
});

/** The workloads by name. */
export const workloads: Readonly<Record<string, Workload>> = {
  uniform: { rate: 3000, prepare: (db, keys) => prepareKeys(db, keys, () => below(keys)) },
  // The key of rank r is drawn with a chance of about 1/r. The hot keys are neighbours, which is the harder case for ranges.
  zipfian: { rate: 3000, prepare: (db, keys) => prepareKeys(db, keys, () => Math.floor(keys ** Math.random()) - 1) },
  application: { rate: 800, prepare: prepareApplication },
};

/** 70 % gets and 30 % puts. */
async function prepareKeys(db: Database, keys: number, draw: () => number): Promise<PreparedWorkload> {
  const users = db.collection('users');
  for (const batch of batchesOf(keys)) await users.batch(batch);
  return {
    call: () => (Math.random() < 0.7 ? users.get(keyOf(draw())) : users.put(keyOf(draw()), userOf(0))),
    close: async () => {},
  };
}

/** 55 % gets, 15 % look-ups in an index, 15 % puts that change an index, and 15 % jobs for four queues, each of which has a worker. */
async function prepareApplication(db: Database, keys: number, onError: (error: unknown) => void) {
  const users = db.collection<ReturnType<typeof userOf>>('users');
  await users.createIndex('email', { on: 'email', unique: true });
  await users.createIndex('city', { on: 'city' });
  for (const batch of batchesOf(keys)) await users.batch(batch);
  const queues = queueNames.map((name) => db.queue(name));
  const workers = queues.map((queue) => queue.work(async () => {}, { concurrency: 16, onError }));
  const call = (): Promise<unknown> => {
    const draw = Math.random();
    const index = below(keys);
    if (draw < 0.55) return users.get(keyOf(index));
    if (draw < 0.7) return users.by('email').get(`user${index}@example.org`);
    if (draw < 0.85) return users.put(keyOf(index), userOf(index));
    return Promise.resolve(queues[index % queues.length]?.add({ user: index }));
  };
  return { call, close: () => Promise.all(workers.map((worker) => worker.close())) };
}

function* batchesOf(keys: number) {
  for (let first = 0; first < keys; first += keysPerBatch) {
    yield Array.from({ length: Math.min(keysPerBatch, keys - first) }, (_, offset) => {
      return { type: 'put' as const, key: keyOf(first + offset), value: userOf(first + offset) };
    });
  }
}
