import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { runBounded } from '@flotilla/runtime';
import { ProcessCluster, ProcessUnderTest, waitUntil } from '@flotilla/test-harness';
import { expect, onTestFinished, test } from 'vitest';
import { importPackage } from '../src/package-under-test.ts';
import { programs } from '../src/programs.ts';

const mib = 1024 * 1024;
const totalMib = Number(process.env['FLOTILLA_SOAK_MIB'] ?? 3_072);
/** Each store's part takes more than the minute for which a store keeps a snapshot that nobody asks for. */
const readingMs = Number(process.env['FLOTILLA_SOAK_READING_MS'] ?? 210_000);
/** A node stands still for longer than a connection or a request waits for it. */
const stallMs = 25_000;
const letters = ['a', 'b', 'c'];

test('three stores with 3 GiB are backed up to a reader that takes minutes, while a node stalls', {
  timeout: 3_600_000,
}, async () => {
  // With one replica, each store has a part that no other has.
  const cluster = await ProcessCluster.create({ programs, schedulerOptions: ['--max-peer-count', '1'] });
  onTestFinished(() => cluster.close());
  for (const member of cluster.members) cluster.spawn(member);
  for (const member of cluster.members) await cluster.awaitReady(member, 180_000);
  const command = (...args: string[]) => [programs.flotilla, '--scheduler', cluster.scheduler.listen, ...args];
  const flotilla = async (...args: string[]) => {
    const { code, errors, output } = await new ProcessUnderTest('flotilla', command('--json', ...args)).ended;
    if (code !== 0) throw new Error(errors);
    return JSON.parse(output.toString() || '{}');
  };
  await flotilla('scheduler', 'set', 'regionScheduleLimit=0', 'hotRegionScheduleLimit=0', 'mergeScheduleLimit=0');
  const regionAt = (key: string) => flotilla('region', 'show', '--key', key);
  await flotilla('region', 'split', String((await regionAt('a')).id), 'b', 'c', '--wait');
  // A store can get a replica only after its first heartbeat, which comes some seconds after the node is ready.
  const isUp = ({ liveness }: { liveness: string }) => liveness === 'up';
  await waitUntil(
    'three stores to be up',
    async () => (await flotilla('store', 'list')).stores.filter(isUp).length === 3,
  );
  const { stores } = await flotilla('status');
  for (const [position, letter] of letters.entries()) {
    const { id, leader } = await regionAt(letter);
    const move = [id, leader.storeId, stores[position].id].map(String);
    if (move[1] !== move[2]) await flotilla('region', 'move-peer', ...move, '--wait');
  }
  const db = await (await importPackage()).connect(cluster.scheduler.listen, { timeoutMs: 300_000 });
  onTestFinished(() => db.close());
  const value = randomBytes(mib);
  const keyOf = (number: number) => `${letters[number % 3]}${10_000 + number}`;
  await runBounded(Array.from({ length: totalMib }).keys(), 6, (number) => db.put(keyOf(number), value));

  const backup = spawn(process.execPath, command('backup', '-'), { stdio: ['ignore', 'pipe', 'inherit'] });
  const check = spawn(process.execPath, command('--json', 'restore', '-', '--check'), {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  onTestFinished(() => {
    for (const child of [backup, check]) child.kill('SIGKILL');
  });
  const ends = Promise.all([once(backup, 'close'), once(check, 'close'), check.stdout.toArray()]);
  async function stallNode(): Promise<void> {
    cluster.pause(0);
    await sleep(stallMs);
    cluster.resume(0);
  }
  async function* slowly(chunks: AsyncIterable<Buffer>) {
    let beganMs: number | undefined;
    let bytes = 0;
    let stall: Promise<void> | undefined;
    for await (const chunk of chunks) {
      // What is deleted while the backup is read stays in it.
      if (beganMs === undefined) for (const number of [1, 2, 3]) await db.delete(keyOf(totalMib - number));
      beganMs ??= performance.now();
      bytes += chunk.length;
      if (bytes > (totalMib * mib) / 3) stall ??= stallNode();
      const earlyMs = beganMs + (readingMs * bytes) / (totalMib * mib) - performance.now();
      if (earlyMs > 20) await sleep(earlyMs);
      yield chunk;
    }
    await stall;
  }
  // The check ends at the backup's last block, perhaps before its input does. The exit codes tell what has happened.
  await pipeline(backup.stdout, slowly, check.stdin).catch(() => {});
  const [[backupCode], [checkCode], report] = await ends;
  expect({ backupCode, checkCode }).toEqual({ backupCode: 0, checkCode: 0 });
  const { bytes, pairs } = JSON.parse(Buffer.concat(report).toString());
  expect(pairs).toBeGreaterThanOrEqual(totalMib);
  expect(Math.floor(bytes / mib)).toBe(totalMib);
});
