import { expect, onTestFinished, test } from 'vitest';
import { CommandBench } from '../run-command.ts';
import { openMemoryTransactions } from '../transaction/memory-transactions.ts';

async function openBench() {
  const { client, close } = await openMemoryTransactions();
  onTestFinished(close);
  const bench = new CommandBench();
  bench.cluster.transactionClient = client;
  const run = async (line: string, code = 0): Promise<string> => {
    bench.clear();
    expect(await bench.run('queue', ...line.split(' ')), bench.terminal.errors).toBe(code);
    return bench.terminal.output + bench.terminal.errors;
  };
  return { client, run };
}

test('commands count, add, list, retry and remove the jobs that programs see', async () => {
  const { client, run } = await openBench();
  expect(await run('list')).toBe('there are no queues\n');
  expect(await run('add mails {"to":"ada"} --id welcome')).toBe('welcome\n');
  await run('add mails 2 --id later --delay-ms 60000');
  expect(await run('add mails ada', 65)).toContain('no JSON');
  const tried = new Promise((resolve) => {
    const worker = client.queue('mails').work(() => Promise.reject(new Error('no such mailbox')), {
      attempts: 1,
      onError: (_error, job) => resolve(worker.close().then(() => job?.value)),
    });
  });
  expect(await tried).toEqual({ to: 'ada' });
  expect(await run('list')).toMatch(/mails\W+0\W+1\W+0\W+1\W/);
  expect(await run('failed mails')).toMatch(/welcome\W+1\W+\d{4}-.*Z\W+no such mailbox/);
  expect(JSON.parse(await run('failed mails --json'))).toMatchObject({ id: 'welcome', value: '{"to":"ada"}' });
  for (const line of ['failed mials', 'list mials']) expect(await run(line, 1)).toContain('no queue "mials"');
  expect(await run('retry mails welcome')).toBe('');
  expect(await run('retry mails welcome', 1)).toContain('no failed job "welcome"');
  await run('remove mails later');
  expect(JSON.parse(await run('list mails --json'))).toEqual({
    queues: [{ name: 'mails', waiting: 1, delayed: 0, active: 0, failed: 0, oldestWaitingMs: expect.any(Number) }],
  });
  await client.collection('queue:broken', { values: 'text' }).put('count/sum', 'no record');
  expect(await run('list', 69)).toMatch(/mails\W+1\W.*queue "broken" was not read/s);
});

test('commands list jobs by state, and show one with its whole error', async () => {
  const { client, run } = await openBench();
  const mails = client.queue('mails');
  await mails.add({ to: 'ada' }, { id: 'welcome' });
  const cause = Object.assign(new Error('socket hang up'), { code: 'ECONNRESET' });
  const thrown = new TypeError('not sent\nstate      done', { cause });
  await new Promise((resolve) => {
    const worker = mails.work(() => Promise.reject(thrown), { attempts: 1, onError: () => resolve(worker.close()) });
  });
  await mails.addMany(Array.from({ length: 300 }, (_, value) => ({ value })));
  await mails.add(2, { id: 'later', at: new Date('2100-01-01') });

  const lines = (await run('jobs mails --json')).trimEnd().split('\n');
  expect(lines.map((line) => JSON.parse(line).state)).toEqual([...Array(300).fill('waiting'), 'delayed', 'failed']);
  expect((await run('jobs mails --limit 2')).match(/waiting/g)).toHaveLength(2);
  expect(await run('jobs mails --state delayed')).toMatch(/later\W+delayed\W+0\W+\S+Z\W+2100-01-01T00:00:00Z/);
  expect(await run('jobs mails --state failed')).toMatch(/welcome\W+failed\W+1\W.*TypeError: not sent state/);
  expect(await run('jobs mails --state active')).toBe('the queue has no active jobs\n');

  const report = await run('show mails welcome');
  expect(report.match(/^\S.*/gm)).toEqual([
    'id         welcome',
    'state      failed',
    'attempts   1',
    expect.stringMatching(/^since +\d{4}-.*Z$/),
    'value      {"to":"ada"}',
    'error      TypeError: not sent',
    'caused by  Error [ECONNRESET]: socket hang up',
  ]);
  expect(report).toMatch(/socket hang up\n +at .*queue-commands\.test\.ts/);
  expect(JSON.parse(await run('show mails welcome --json')).lastError).toMatchObject({
    name: 'TypeError',
    stack: thrown.stack,
    cause: { code: 'ECONNRESET' },
  });
  expect(await run('show mails nobody', 1)).toContain('no job "nobody"');
  for (const line of ['show mials welcome', 'jobs mials']) expect(await run(line, 1)).toContain('no queue "mials"');
});

test('a command lists the schedules of one queue or of all', async () => {
  const { client, run } = await openBench();
  expect(await run('schedules')).toBe('there are no schedules\n');
  await client.queue('reports').schedule('nightly', { cron: '0 3 * * *', timeZone: 'Asia/Tokyo' }, { pages: 2 });
  await client.queue('mails').schedule('digest', { cron: '0 8 * * 1' }, 1);
  expect(await run('schedules')).toMatch(/digest.*UTC.*nightly\W+0 3 \* \* \*\W+Asia\/Tokyo\W+\S+T18:00:00Z/s);
  expect(JSON.parse(await run('schedules reports --json'))).toMatchObject({
    schedules: [{ queue: 'reports', name: 'nightly', value: '{"pages":2}' }],
  });
  expect(await run('schedules mials', 1)).toContain('no queue "mials"');
});
