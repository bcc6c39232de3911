// A job queue that only its leader works on: node job-queue.mjs [DIRECTORY]
// A worker that has lost the leadership may not know so yet. The fence keeps it from finishing a job.
import { open } from 'flotilla';

const db = await open(process.argv[2]);
const jobs = db.collection('jobs', { keys: 'tuple' });
const done = db.collection('done', { keys: 'tuple' });
const say = (line) => process.stdout.write(`${line}\n`);

async function enqueue(task) {
  await jobs.put([await db.collection('counters').increment('jobs')], task);
}

/** Takes the first job, if there is one. */
function workAs(leadership, worker) {
  return db.transaction(async (tx) => {
    tx.fence(leadership);
    for await (const { key, value } of tx.in(jobs).scan({ limit: 1 })) {
      tx.in(jobs).delete(key);
      tx.in(done).put(key, { task: value, worker });
    }
  });
}

for (const task of ['load', 'sail', 'moor']) await enqueue(task);
const first = await db.election('queue').campaign('first');
await workAs(first, 'first');
await first.resign();
const second = await db.election('queue').campaign('second');
await workAs(second, 'second');
await workAs(first, 'first').catch((error) => say(`the former leader is refused: ${error.code}`));
await workAs(second, 'second');
for await (const { value } of done.scan()) say(`${value.task} by ${value.worker}`);
await db.close();
