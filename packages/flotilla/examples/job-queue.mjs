// A queue with retries: node job-queue.mjs [DIRECTORY]
// With a directory, any number of these processes can run at once and share the jobs.
import { setTimeout as sleep } from 'node:timers/promises';
import { open } from 'flotilla';

const [directory] = process.argv.slice(2);
const db = await open(directory, { shared: directory !== undefined });
const jobs = db.queue('jobs');
const say = (line) => process.stdout.write(`${line}\n`);

await jobs.add('load', { id: 'cargo-7' });
await jobs.add('load', { id: 'cargo-7' }); // The same id adds once.
await jobs.add('sail', { delayMs: 100 });

const worker = jobs.work(
  async ({ attempt, value }) => {
    if (value === 'sail' && attempt === 1) throw new Error('no wind');
    say(`${value}: done at attempt ${attempt}`);
  },
  { attempts: 3, backoffMs: 100, onError: (error) => say(`failed: ${error.message}`) },
);

// A service would leave its worker running.
const hasWork = ({ active, delayed, waiting }) => active + delayed + waiting > 0;
while (hasWork(await jobs.counts())) await sleep(100);
await worker.close();
await db.close();
