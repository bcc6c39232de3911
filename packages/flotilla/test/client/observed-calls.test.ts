import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { connect, type OpenOptions, open, type SlowCall } from '../../src/index.ts';
import { closedAfterTest, collect, databases, temporaryDirectory, warningsOf } from '../databases.ts';

async function reporting(options: OpenOptions = {}) {
  const calls: SlowCall[] = [];
  const db = closedAfterTest(
    await open(':memory:', { slowCallMs: 0, onSlowCall: (call) => calls.push(call), ...options }),
  );
  return { db, calls };
}

describe('slow calls', () => {
  test.for(['put', 'transaction'])(
    'the wait of a %s for a lock is told as that, with its caller',
    async (operation) => {
      const { calls, db } = await reporting();
      const items = db.collection<number>('items');
      const holder = await db.begin();
      await holder.in(items).getForUpdate('secret');
      async function handleRequest() {
        if (operation === 'put') await items.put('secret', 1);
        else await db.transaction(async (tx) => tx.in(items).put('secret', 1));
      }
      const writing = handleRequest();
      while (!/locked_keys_met_total [1-9]/.test(await db.metrics())) await sleep(1);
      await sleep(5);
      await holder.rollback();
      await writing;
      const call = calls.find((one) => one.operation === operation) as SlowCall;
      expect(call.collections ?? [call.collection]).toEqual(['items']);
      expect(call.lockMs).toBeGreaterThan(0);
      const partsMs = call.admissionMs + call.lockMs + call.commitMs + call.leaderMs + call.schedulerMs;
      expect(partsMs).toBeLessThanOrEqual(call.durationMs + 0.01);
      expect(call.stack).toContain('handleRequest');
      expect(JSON.stringify(calls)).not.toContain('secret');
    },
  );

  test('the late calls of a burst have waited for admission', async () => {
    const { calls, db } = await reporting();
    const items = db.collection<number>('items');
    await Promise.all(Array.from({ length: 600 }, (_, n) => items.put(`k${n}`, n)));
    expect(calls).toHaveLength(600);
    expect(calls.filter(({ admissionMs }) => admissionMs > 0).length).toBeGreaterThan(300);
  });

  test('a listener that fails leaves the call alone, and is warned of once', async () => {
    const warnings = warningsOf('FLOTILLA_SLOW_CALL_LISTENER');
    const { db } = await reporting({ onSlowCall: () => JSON.parse('') });
    await db.put('a', 'b');
    expect(await db.get('a')).toBe('b');
    expect(warnings).toHaveLength(1);
  });

  test.for<[object, string]>([
    [{ slowCallMs: 5 }, 'slowCallMs needs onSlowCall'],
    [{ slowCallMs: Number.NaN, onSlowCall() {} }, 'slowCallMs must be a number'],
    [{ onSlowCall: true }, 'onSlowCall must be a function'],
    [{ recordData: true }, 'recordData must be'],
    [{ tracing: 'no' }, 'tracing must be'],
  ])('%j is refused', async ([options, text]) => {
    await expect(open(':memory:', options)).rejects.toThrow(text);
    await expect(connect('127.0.0.1:1', options)).rejects.toThrow(text);
  });
});

const shared = [
  'shared',
  async () => closedAfterTest(await open(await temporaryDirectory(), { shared: true })),
] as const;

describe.each([databases[0], databases[2], shared] as typeof databases)('%s', (_name, make) => {
  test('the metrics count calls, errors and durations', async () => {
    const db = await make();
    const items = db.collection<{ n: number }>('it"ems');
    await items.put('a', { n: 1 });
    await items.add({ n: 2 });
    await items.put('a', { n: 1 }, { ifVersion: null }).catch(() => {});
    await collect(items.by('none').scan()).catch(() => {});
    await db.transaction(() => Promise.reject(Object.assign(new Error(), { code: 'own' }))).catch(() => {});
    await db.queue('jobs').add(1);
    await db.metrics();
    const lines = (await db.metrics()).replaceAll('flotilla_client_', '').split('\n');
    const put = 'operation="put",collection="it\\"ems",index=""';
    expect(lines.filter((line) => /^(calls|call_errors)_total/.test(line))).toEqual([
      `calls_total{${put}} 2`,
      'calls_total{operation="add",collection="it\\"ems",index=""} 1',
      'calls_total{operation="scan",collection="it\\"ems",index="none"} 1',
      'calls_total{operation="transaction",collection="",index=""} 1',
      'calls_total{operation="add",collection="queue:jobs",index=""} 1',
      `call_errors_total{${put},code="conflict"} 1`,
      'call_errors_total{operation="scan",collection="it\\"ems",index="none",code="invalidArgument"} 1',
      'call_errors_total{operation="transaction",collection="",index="",code="other"} 1',
    ]);
    expect(lines).toContain(`call_duration_seconds_bucket{${put},le="+Inf"} 2`);
    expect(lines).toContain(`call_duration_seconds_count{${put}} 2`);
  });

  test('the stack of an error names the function that has awaited the call', async () => {
    const db = await make();
    const [users, jobs] = [db.collection<{ email: string }>('users'), db.queue('jobs')];
    await users.createIndex('email', { on: 'email', unique: true });
    await users.put('a', { email: 'a' });
    await jobs.add(1, { id: 'one' });
    await using holder = await db.begin();
    await holder.in(users).getForUpdate('held');
    await using _lock = await db.locks.acquire('held');
    const soonAborted = () => {
      const controller = new AbortController();
      queueMicrotask(() => controller.abort());
      return { signal: controller.signal };
    };
    const calls: Record<string, () => unknown> = {
      put: () => users.put('b', { email: 'a' }),
      add: () => users.add({ email: 'a' }),
      update: () => users.update('b', () => ({ email: 'a' })),
      batch: () => users.batch([{ type: 'put', key: 'b', value: { email: 'a' } }]),
      transaction: () => db.transaction(async (tx) => tx.in(users).put('b', { email: 'a' })),
      getForUpdate: () => db.transaction((tx) => tx.in(users).getForUpdate('held', { waitMs: 5 })),
      scan: () => collect(users.by('none').scan()),
      cancelled: () => users.put('held', { email: 'b' }, soonAborted()),
      job: () => jobs.add(1, { id: 'one', ifExists: 'reject' }),
      raw: () => db.get('a', { signal: AbortSignal.abort() }),
      lock: () => db.locks.acquire('held', { timeoutMs: 20 }),
      metrics: () => db.metrics(soonAborted()),
      connect: () => connect('127.0.0.1:1', soonAborted()),
      config: () => db.config.set('a', 'b', soonAborted()),
    };
    for (const [name, call] of Object.entries(calls)) {
      async function handleRequest() {
        await call();
      }
      const error = await handleRequest().catch((thrown: Error) => thrown);
      expect.soft(error?.stack, name).toContain('handleRequest');
    }
  });
});

test('the error of a closure reaches the caller unchanged', async () => {
  const db = closedAfterTest(await open());
  const error = new Error('own');
  const { stack } = error;
  await expect(db.transaction(() => Promise.reject(error))).rejects.toBe(error);
  expect(error.stack).toBe(stack);
});

test('any number of collections makes a bounded number of series, which count all calls', async () => {
  const db = closedAfterTest(await open());
  for (let n = 0; n < 500; n += 1) await db.collection(`c${n}`).get('a');
  const series = (await db.metrics()).split('\n').filter((line) => line.startsWith('flotilla_client_calls_total'));
  expect(series).toHaveLength(201);
  expect(series.at(-1)).toBe('flotilla_client_calls_total{operation="get",collection="(other)",index=""} 300');
});
