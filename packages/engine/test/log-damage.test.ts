import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { DamageError } from '../src/integrity/damage.ts';
import { logEntryKey } from '../src/key-layout.ts';
import { checkRaftLog } from '../src/log/check-raft-log.ts';
import { LogEngine } from '../src/log/log-engine.ts';
import { encodeSegmentHeader, RecordBuilder } from '../src/log/log-format.ts';
import { NodeLogDisk } from '../src/log/node-log-disk.ts';
import { segmentName } from '../src/log/segment.ts';
import { sealRecord } from '../src/sealed-record.ts';

const { clock } = createSystemRuntime({ logger: silentLogger });
let path: string;
beforeEach(() => {
  path = mkdtempSync(join(tmpdir(), 'flotilla-log-damage-'));
});
afterEach(() => rmSync(path, { recursive: true, force: true }));

const open = () => new LogEngine(new NodeLogDisk(path, clock), { segmentBytes: 8_192, extentBytes: 2_048 });
const segment = (number: number) => join(path, segmentName(number));
const files = () => readdirSync(path).map((name) => [name, readFileSync(join(path, name), 'hex')]);
const loseWitness = () => rmSync(join(path, 'witness'));

async function put(log: LogEngine, key: Uint8Array, value: Uint8Array | string): Promise<void> {
  const batch = log.batch();
  batch.put(key, Buffer.from(value));
  await log.write(batch, { sync: true });
}

/** Writes so many records of about 550 bytes, of which a segment takes 15. */
async function writeLog(records: number): Promise<void> {
  const log = open();
  for (let number = 0; number < records; number += 1) await put(log, Buffer.from(`k${number}`), 'v'.repeat(500));
  await log.close();
}

function change(file: string, edit: (bytes: Buffer) => Buffer): void {
  writeFileSync(file, edit(readFileSync(file)));
}

describe('opening and checking name the same segment, and change nothing,', () => {
  const zero = (number: number, from: number, to?: number) => () =>
    change(segment(number), (bytes) => bytes.fill(0, from, to));

  test.each([
    ['when several records are zeroed', 3, /record 32 at byte \d+ is lost, but record 37/, zero(3, 1_536, 3_584)],
    ['when a header is zeroed', 2, /does not begin with its header/, zero(2, 0, 512)],
    ['when the first records are zeroed', 3, /record 31 at byte 512 is lost/, zero(3, 512, 2_048)],
    ['when the end of an older segment is zeroed', 1, /the next segment begins with record 16/, zero(1, 4_096)],
    ['when the last segment is cut short', 3, /cut short/, () => change(segment(3), (all) => all.subarray(0, 2_000))],
    ['when the oldest segment is missing', 1, /missing/, () => rmSync(segment(1))],
    ['when a segment in the middle is missing', 2, /missing/, () => rmSync(segment(2))],
  ])('without a witness %s', async (_, number, reason, harm) => {
    await writeLog(40);
    loseWitness();
    harm();
    await expectDamage(number, reason);
  });

  test.each([
    ['when the last records are zeroed', /lacks record 32, although record 35 was synced/, zero(3, 1_536)],
    ['when the last segment is missing', /missing/, () => rmSync(segment(3))],
  ])('%s', async (_, reason, harm) => {
    await writeLog(35);
    harm();
    await expectDamage(3, reason);
  });

  async function expectDamage(number: number, reason: RegExp): Promise<void> {
    const before = files();
    const damage = [{ file: segment(number), reason: expect.stringMatching(reason), range: undefined }];
    expect(await checkRaftLog(path)).toEqual(damage);
    expect(open).toThrow(expect.objectContaining({ code: 'engineCorrupted', damage }));
    expect(files()).toEqual(before);
  }
});

test('a damaged witness is ignored', async () => {
  await writeLog(3);
  change(join(path, 'witness'), (bytes) => bytes.fill(1, 12, 13));
  expect(await checkRaftLog(path)).toEqual([]);
  await open().close();
});

test('a log of an earlier version opens, whose records do not name the oldest segment', async () => {
  const builder = new RecordBuilder();
  builder.put(Buffer.from('old'), Buffer.from('value'));
  const header = encodeSegmentHeader({ number: 7, salt: 5 });
  writeFileSync(segment(7), Buffer.concat([header, builder.finish(90, 5), Buffer.alloc(512)]));
  const log = open();
  await put(log, Buffer.from('new'), 'value');
  await log.close();
  const again = open();
  expect(await again.scan({ start: new Uint8Array(0) })).toHaveLength(2);
  await again.close();
});

test('a value that changes under an open log is neither read nor copied forward', async () => {
  const log = open();
  await put(log, Buffer.from('old'), 'precious');
  change(segment(1), (bytes) => bytes.fill('P', bytes.indexOf('precious'), bytes.indexOf('precious') + 1));
  expect(() => log.getSync(Buffer.from('old'))).toThrow(DamageError);
  const writeOn = async () => {
    for (let count = 0; count < 100; count += 1) await put(log, Buffer.from('hot'), 'v'.repeat(1_000));
  };
  await expect(writeOn()).rejects.toMatchObject({ damage: [{ file: segment(1) }] });
  await log.close();
  expect(open).toThrow(DamageError);
});

describe('checkRaftLog', () => {
  test('finds a damaged entry in a whole record, as long as the entry is live', async () => {
    const key = logEntryKey(4, 9);
    const log = open();
    await put(log, key, sealRecord(key, Buffer.from('entry')).fill(0, 5, 6));
    expect(await checkRaftLog(path)).toMatchObject([{ reason: 'entry 9 of region 4 does not match its checksum' }]);
    await log.deleteRange({ start: key, end: logEntryKey(4, 10) });
    await log.close();
    expect(await checkRaftLog(path)).toEqual([]);
  });

  test('shows progress, can be interrupted, and refuses a directory that is not there', async () => {
    await writeLog(20);
    const shares: number[] = [];
    await checkRaftLog(path, { onProgress: (done, total) => shares.push(done / total) });
    expect(shares).toEqual([0, expect.any(Number), 1]);
    await expect(checkRaftLog(path, { signal: AbortSignal.abort() })).rejects.toMatchObject({ name: 'AbortError' });
    await expect(checkRaftLog(join(path, 'none'))).rejects.toMatchObject({ code: 'engineNotFound' });
  });
});
