import type { QueueWorker } from '@flotilla/transaction';
import type { Caller } from './caller.ts';
import type { queueKinds } from './everything-plan.ts';
import { readCalls } from './read-calls.ts';
import { readAndWrite, transacting } from './write-calls.ts';

/** The value of a job: the item that its handler reads. */
interface Task {
  readonly key: string;
}

/** The calls of a queue. */
export const queueCalls: Record<(typeof queueKinds)[number], (caller: Caller, key: string) => Promise<unknown>> = {
  job: (caller, key) =>
    caller.call({ kind: 'job', footprint: ['queue'], takesLocks: true }, (beginRun) => {
      const id = `job ${caller.scene.nextId()}`;
      beginRun().jobs.push(id);
      return tasksOf(caller).add({ key }, { id, delayMs: caller.random.fraction() < 0.2 ? 50 : undefined });
    }),
  'job in a transaction': (caller, key) =>
    caller.call(transacting(caller, 'job in a transaction', ['queue']), (beginRun) =>
      caller.transact(async (tx, isSerializable) => {
        const [run, id] = [beginRun(), `job ${caller.scene.nextId()}`];
        await readAndWrite(caller, tx, key, run, isSerializable);
        run.jobs.push(id);
        tx.in(tasksOf(caller)).add({ key }, { id });
      }),
    ),
  'look at jobs'(caller) {
    const { calls, complaints, jobStarts } = caller.scene.history;
    const id = calls.findLast(({ outcome, runs }) => outcome === 'ok' && runs.at(-1)?.jobs.length)?.runs.at(-1)
      ?.jobs[0];
    return caller.call({ kind: 'look at jobs', footprint: ['queue'] }, async () => {
      if (id === undefined) return;
      const job = await tasksOf(caller).get(id);
      if (job === undefined) complaints.push(`jobs: ${id} was acknowledged, and a later get does not find it`);
      if (job?.state === 'done' && !jobStarts.some((start) => start.id === id))
        complaints.push(`jobs: ${id} is done, and has never run`);
    });
  },
};

/** Starts a worker. Its handler reads, and has to see the transaction that added its job. */
export function startWorker(caller: Caller): QueueWorker {
  const { history } = caller.scene;
  const handler = async ({ id, value }: { readonly id: string; readonly value: Task }): Promise<void> => {
    history.jobStarts.push({ id, at: history.now() });
    await readCalls[caller.random.fraction() < 0.5 ? 'get' : 'getMany'](caller, value.key);
  };
  // Lost leases and outages are the worker's own errors, after which it goes on.
  return tasksOf(caller).work(handler, { concurrency: 4, attempts: 100, leaseMs: 2_000, backoffMs: 10, onError() {} });
}

/** The queue of a caller's client. */
export function tasksOf({ client }: Caller) {
  return client.database.queue<Task>('tasks');
}
