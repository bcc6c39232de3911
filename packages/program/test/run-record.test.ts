import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createMemoryLogger } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { RunRecord } from '../src/run-record.ts';

function setUp() {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-run-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const path = join(directory, 'RUNNING');
  const logger = createMemoryLogger();
  const clock = { monotonicMs: () => 0, wallMs: () => Date.UTC(2027, 0, 1) };
  const begin = async (name: string): Promise<RunRecord> => {
    const record = new RunRecord(path, { clock, logger, processName: () => name });
    await record.begin();
    return record;
  };
  return { begin, directory, path, warnings: () => logger.lines.filter(({ level }) => level === 'warn') };
}

test('a start tells of a run that did not shut down, and of no other', async () => {
  const { begin, directory, warnings } = setUp();
  await (await begin('db1:1')).close();
  expect(readdirSync(directory)).toEqual([]);
  const killed = await begin('db1:2');
  expect(warnings()).toEqual([]);
  await begin('db1:3');
  expect(warnings()).toMatchObject([
    {
      message: expect.stringContaining('did not shut down: the process was killed or crashed'),
      fields: { lastProcess: 'db1:2', lastStartedAt: '2027-01-01T00:00:00.000Z' },
    },
  ]);
  // A predecessor that closes late leaves the record of its successor.
  await killed.close();
  expect(readdirSync(directory)).toEqual(['RUNNING']);
});

test.each(['', '{"proc', 'null', '\0\0\0'])('the remains %j of a record tell the same', async (text) => {
  const { begin, path, warnings } = setUp();
  writeFileSync(path, text);
  await begin('db1:1');
  expect(warnings()).toMatchObject([{ message: expect.stringContaining('or the machine lost power') }]);
});

test.runIf(process.platform === 'linux')('a record from before the machine has started says so', async () => {
  const { begin, path, warnings } = setUp();
  writeFileSync(path, JSON.stringify({ bootId: 'another' }));
  await begin('db1:1');
  expect(warnings()).toMatchObject([{ message: expect.stringContaining('the machine has restarted since') }]);
});

test('a record that cannot be written stops nothing', async () => {
  const { begin, directory, warnings } = setUp();
  rmSync(directory, { recursive: true });
  await (await begin('db1:1')).close();
  expect(warnings()).toEqual([]);
});
