import { createRequire } from 'node:module';
import { expect } from 'vitest';
import type { Database } from '../../src/index.ts';
import { FlotillaLevel } from '../../src/level.ts';

interface Row {
  readonly type: string;
  readonly name?: string;
  readonly ok?: boolean;
}

interface Harness {
  createStream(options: { readonly objectMode: true }): NodeJS.EventEmitter;
  onFinish(listener: () => void): void;
}

const require = createRequire(import.meta.url);
const tape = require('tape') as { createHarness(): Harness };
const suite = require('abstract-level/test') as (options: { test: Harness; factory(options?: object): object }) => void;

/** Runs the suite of abstract-level, which is written for tape. Each database that it asks for is a new collection. */
export async function passLevelSuite(db: Database): Promise<void> {
  const harness = tape.createHarness();
  const failures: object[] = [];
  let [passed, made, title] = [0, 0, ''];
  harness.createStream({ objectMode: true }).on('data', (row: Row) => {
    if (row.type === 'test') title = row.name ?? '';
    if (row.type !== 'assert') return;
    if (row.ok) passed += 1;
    else failures.push({ title, ...row });
  });
  const end = new Promise<void>((resolve) => harness.onFinish(resolve));
  suite({ test: harness, factory: (options) => new FlotillaLevel(db, `level-${made++}`, options) });
  await end;
  expect(failures).toEqual([]);
  // The suite leaves out the tests of what a database does not claim to support.
  expect(passed).toBeGreaterThan(4600);
}
