import { createHash } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { ClassicLevel } from 'classic-level';
import { expect, onTestFinished, vi } from 'vitest';
import { type ClassicLevelOptions, openClassicLevelEngine } from '../src/classic-level-engine.ts';
import type { Engine } from '../src/engine.ts';
import { DamageError } from '../src/integrity/damage.ts';
import { StrayWrites } from '../src/integrity/stray-writes.ts';
import { makeTemporaryDirectory } from './temporary-directory.ts';

export const keyCount = 600;
export const keyOf = (number: number) => Buffer.from(`key${1000 + number}`);
/** Values of the first half do not compress, and those of the second half do. */
export const valueFor = (number: number, round: number) =>
  number < keyCount / 2
    ? createHash('shake128', { outputLength: 120 }).update(`${number} ${round}`).digest()
    : Buffer.from(`${number} ${round} `.repeat(20));

/** Round 1 overwrites every third key and deletes every seventh; round 2, which stays in the write-ahead log, overwrites every fifth. */
export function expectedValue(number: number): Buffer | undefined {
  if (number % 5 === 0) return valueFor(number, 2);
  return number % 7 === 0 ? undefined : valueFor(number, number % 3 === 0 ? 1 : 0);
}

/** Makes a database with two tables and a write-ahead log of many records. */
export async function fillDatabase(path: string, checksums: boolean): Promise<void> {
  for (const [round, step] of [1, 3, 5].entries()) {
    const engine = await openClassicLevelEngine({ path, checksums });
    for (let number = 0; number < keyCount; number += 1) {
      const batch = engine.batch();
      if (number % step === 0) batch.put(keyOf(number), valueFor(number, round));
      if (round === 1 && number % 7 === 0) batch.delete(keyOf(number));
      if (batch.count > 0) await engine.write(batch, { sync: false });
    }
    await engine.close();
  }
}

/** A directory for the running test, with a copy of `template` if one is given. */
export async function scratch(template?: string): Promise<string> {
  const path = await makeTemporaryDirectory();
  onTestFinished(() => rmSync(path, { recursive: true, force: true }));
  if (template !== undefined) cpSync(template, path, { recursive: true });
  return path;
}

/** Opens a database that is closed when the test ends, at the latest. */
export async function openForTest(path: string, options: Partial<ClassicLevelOptions> = {}) {
  const engine = await openClassicLevelEngine({ path, ...options });
  onTestFinished(() => engine.close());
  return Object.assign(engine, { integrity: engine.integrity! });
}

export const filesOf = (path: string, pattern: RegExp) =>
  readdirSync(path)
    .filter((name) => pattern.test(name))
    .sort()
    .map((name) => join(path, name));

/** Changes bytes of a file in place, as a disk does. */
export function changeFile(file: string, change: (bytes: Buffer) => unknown): void {
  const bytes = readFileSync(file);
  change(bytes);
  writeFileSync(file, bytes, { flag: 'r+' });
}

export const flipBit = (file: string, at: number, bit = 0) =>
  changeFile(file, (bytes) => bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << bit), at));

/** Flips a bit in the oldest table, at a distance from where the first value of a key begins. */
export function flipNear(path: string, number: number, distance: number, bit = 0): string {
  const [file = ''] = filesOf(path, /\.ldb$/);
  flipBit(file, readFileSync(file).indexOf(valueFor(number, 0)) + distance, bit);
  return file;
}

/** Reads every key, and expects its right value or a refusal. Returns the numbers of the keys that were refused. */
export async function refusedKeys(engine: Engine): Promise<number[]> {
  const refused: number[] = [];
  const isSame = (found: Uint8Array | undefined, number: number) =>
    String(found && Buffer.from(found).toString('hex')) === String(expectedValue(number)?.toString('hex'));
  const refusal = (error: unknown) => void expect(error).toBeInstanceOf(DamageError);
  for (let number = 0; number < keyCount; number += 1) {
    let value: Uint8Array | undefined;
    try {
      value = engine.getSync(keyOf(number));
    } catch (error) {
      refusal(error);
      refused.push(number);
      continue;
    }
    if (!isSame(value, number)) expect.fail(`${keyOf(number)} is wrong`);
  }
  for (let first = 0; first < keyCount; first += 50) {
    const pairs = await engine
      .scan({ start: keyOf(first), end: keyOf(first + 50), reverse: first % 100 === 0 })
      .catch(refusal);
    if (pairs === undefined) continue;
    const values = new Map(pairs.map(({ key, value }) => [Number(Buffer.from(key).toString().slice(3)) - 1000, value]));
    const numbers = Array.from({ length: 50 }, (_, offset) => first + offset);
    expect(numbers.filter((number) => !isSame(values.get(number), number))).toEqual([]);
    expect(pairs).toHaveLength(numbers.filter(expectedValue).length);
  }
  return refused;
}

/** Has LevelDB compact a database that an engine of this process has open. */
export async function compactBeside(path: string): Promise<void> {
  const level = new ClassicLevel(path, { multithreading: true });
  await level.open();
  await level.compactRange('a', 'z');
  await level.close();
}

/** For the running test, hides changes of files from their watchers, as damage that comes from the disk is hidden. */
export function hideWrites(): void {
  const watch = vi.spyOn(StrayWrites.prototype, 'watch').mockReturnValue();
  onTestFinished(() => watch.mockRestore());
}

/** A runtime whose pauses last until `pass` is called. */
export function heldRuntime() {
  const system = createSystemRuntime({ logger: silentLogger });
  const pauses: { readonly ms: number; readonly end: () => void }[] = [];
  const sleep = (ms: number, signal?: AbortSignal) =>
    new Promise<void>((end, reject) => {
      signal?.throwIfAborted();
      pauses.push({ ms, end });
      if (signal !== undefined) setMaxListeners(0, signal);
      signal?.addEventListener('abort', () => reject(signal.reason));
    });
  const pass = () => {
    for (const { end } of pauses.splice(0)) end();
  };
  return { runtime: { ...system, timers: { ...system.timers, sleep } }, pauses, pass };
}
