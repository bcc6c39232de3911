import { linkSync, mkdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { DatabasePaths } from '../src/integrity/database-paths.ts';
import { StrayWrites } from '../src/integrity/stray-writes.ts';
import { flipBit, scratch } from './damaged-database.ts';

test.runIf(process.platform === 'linux')(
  'a write is told although its table is removed first, and a removal alone is not',
  async () => {
    const paths = new DatabasePaths(await scratch());
    const writes = new StrayWrites(paths);
    onTestFinished(() => writes.close());
    const told = new Set<number>();
    mkdirSync(paths.links);
    for (const table of [1, 2]) {
      writeFileSync(paths.table(table), 'table');
      utimesSync(paths.table(table), 1, 1);
      linkSync(paths.table(table), paths.link(table));
      writes.watch(table, 5, () => told.add(table));
    }
    rmSync(paths.table(1));
    flipBit(paths.table(2), 0);
    rmSync(paths.table(2));
    await vi.waitUntil(() => told.has(2), 30_000);
    expect([...told]).toEqual([2]);
  },
);
