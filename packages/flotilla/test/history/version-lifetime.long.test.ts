import { openLocalDatabase } from '@flotilla/embedded';
import { expect, test, vi } from 'vitest';
import { type OpenOptions, open } from '../../src/index.ts';
import { temporaryDirectory } from '../databases.ts';

const hourMs = 3_600_000;

async function lifetimeIn(directory: string): Promise<number | undefined> {
  const local = await openLocalDatabase(directory);
  return local.schedulerClient.getVersionLifetime?.().finally(() => local.close());
}

test.each<OpenOptions>([{}, { shared: true }, { listen: '127.0.0.1:0' }])(
  'a database that is opened with %j remembers its lifetime of old versions',
  async (options) => {
    const directory = await temporaryDirectory();
    await (await open(directory, { ...options, versionLifetimeMs: 24 * hourMs })).close();
    expect(await lifetimeIn(directory)).toBe(24 * hourMs);
  },
);

test('a process that does not hold a shared directory changes its lifetime', async () => {
  const directory = await temporaryDirectory();
  const holder = await open(directory, { shared: true });
  await (await open(directory, { shared: true, hold: false, versionLifetimeMs: hourMs })).close();
  await holder.close();
  expect(await lifetimeIn(directory)).toBe(hourMs);
});

test('the overdue collection at a start keeps to the lifetime', async () => {
  const directory = await temporaryDirectory();
  const first = await open(directory, { versionLifetimeMs: 2 * hourMs });
  await first.collection('orders').put('a', 'old');
  await first.close();
  try {
    vi.setSystemTime(Date.now() + 10 * hourMs);
    await using second = await open(directory);
    const read = async (at: string) => (await second.snapshot({ at })).in(second.collection('orders')).get('a');
    await expect.poll(() => read('3h').catch(({ code }) => code), { timeout: 60_000 }).toBe('snapshotExpired');
    expect(await read('1h')).toBe('old');
  } finally {
    vi.useRealTimers();
  }
});

test.each([0, 9_999, Number.NaN, '24h', 1e12])('the lifetime %s is refused', async (lifetime) => {
  await expect(open(':memory:', { versionLifetimeMs: lifetime as number })).rejects.toThrow(
    /versionLifetimeMs must be/,
  );
});
