import { expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../test-harness/test/until.ts';
import { DamageList } from '../src/integrity/damage-list.ts';
import { DatabasePaths } from '../src/integrity/database-paths.ts';
import { FoundDamage } from '../src/integrity/found-damage.ts';
import { manifestPathOf } from '../src/integrity/structure-check.ts';
import { linkedTables } from '../src/integrity/table-links.ts';
import { TableWatch } from '../src/integrity/table-watch.ts';
import { openLevel } from '../src/open-level.ts';
import { compactBeside, fillDatabase, scratch } from './damaged-database.ts';

test('replaced tables give their space back side by side, each once it is verified', async () => {
  const paths = new DatabasePaths(await scratch());
  await fillDatabase(paths.directory, false);
  const level = await openLevel(paths.directory, {});
  const found = new FoundDamage(paths, new DamageList([]));
  const watch = new TableWatch({ paths, manifestPath: manifestPathOf(paths)!, found, replaced: [], unverified: [] });
  onTestFinished(() => level.close().then(() => watch.close()));
  await watch.linkNew();
  await compactBeside(paths.directory);
  expect(await linkedTables(paths)).toHaveLength(3);
  let release = (): void => {};
  const held = [
    new Promise<void>((resolve) => {
      release = resolve;
    }),
  ];
  const verified = watch.verifyCompacted(() => held.pop());
  await eventually(async () => expect(await linkedTables(paths)).toHaveLength(1));
  release();
  await verified;
  expect(await linkedTables(paths)).toEqual([]);
});
