import { flotillapb } from '@flotilla/protocol';
import { indexCatalogKey, rewriteKey } from '@flotilla/region';
import {
  clusterKeyOf,
  decodeCatalog,
  encodeCatalog,
  packCommits,
  rowsPrefixOf,
  userKeyOf,
  versionKeyOf,
} from '@flotilla/txn-format';
import { expect, test } from 'vitest';
import type { Block, Mark } from '../src/format/file-content.ts';
import { MomentRecords } from '../src/read/moment-records.ts';
import type { RestorePlan } from '../src/read/restore-plan.ts';

const rowOf = (collection: string, id: string, rest = 'a') =>
  Buffer.concat([rowsPrefixOf(collection, id), Buffer.from(rest)]);
const index = { id: '3', name: 'kept', on: ['a'], unique: false, isReady: true, keys: 'text' } as const;
const catalogs = [['1', '2'], ['2']].map((dropped) =>
  encodeCatalog({ ...decodeCatalog(undefined), generation: '4', indexes: [index], dropped }),
);
const removed = [rowOf('users', '1'), rowOf('users', '1', 'changed')];
const others = [rowOf('users', '2'), rowOf('users', '3'), rowOf('posts', '1'), Buffer.from(rewriteKey('users', 'r'))];

const markAt = (timestamp: bigint): Mark => ({ timestamp, timeMs: 0, revision: 0, accountsRevision: 0 });

/** Takes blocks that are in the order of the files, for a restore up to a timestamp. */
function recordsAt(upTo: bigint, blocks: readonly Block[]): MomentRecords {
  const plan = { upTo, lastMark: markAt(upTo), manifest: { base: { timestamp: 5n } } } as RestorePlan;
  const records = new MomentRecords(plan);
  for (const block of blocks.toReversed()) records.takeBlock(block);
  return records;
}

/** The keys that a restore gives, of an archive in which the garbage collection has removed index 1 at the timestamp 30. */
function restoredAt(upTo: bigint): Buffer[] {
  const value = Buffer.from('\0a');
  const commits = [
    { key: removed[1] as Buffer, value, start: 9n, commit: 10n },
    { key: indexCatalogKey('users'), value: catalogs[0], start: 19n, commit: 20n },
    { key: indexCatalogKey('users'), value: catalogs[1], start: 29n, commit: 30n },
  ];
  const records = recordsAt(upTo, [
    { type: 'commits', packed: packCommits(commits) },
    { type: 'mark', mark: markAt(40n) },
  ]);
  const pairs = [removed[0] as Buffer, ...others].map((key) => ({ key: versionKeyOf(clusterKeyOf(key), 4n), value }));
  const pages = [...records.takePages(true), records.filter(flotillapb.CutPage.create({ cf: 'write', pairs }))];
  return pages.flatMap((page) => page.pairs.map(({ key }) => Buffer.from(userKeyOf(key) as Uint8Array)));
}

test('the rows of a dropped index come back only at a moment at which they were still stored', () => {
  expect(restoredAt(25n)).toEqual(expect.arrayContaining([...removed, ...others]));
  expect(restoredAt(30n)).toEqual(expect.arrayContaining(others));
  for (const key of removed) expect(restoredAt(30n)).not.toContainEqual(key);
});

const commitOf = (commit: bigint, text?: string): Block => {
  const value = text === undefined ? undefined : Buffer.from(text);
  return { type: 'commits', packed: packCommits([{ key: Buffer.from('key'), value, start: commit - 1n, commit }]) };
};

test.each([
  ['an overwritten value', 'new', ['new']],
  ['a deleted key', undefined, []],
])('%s does not come back from a round that a new writer has repeated only in part', (_, newest, expected) => {
  const round = [commitOf(10n, 'old'), commitOf(20n, newest)];
  const mark: Block = { type: 'mark', mark: markAt(30n) };
  const restored = (blocks: readonly Block[]) =>
    recordsAt(30n, blocks)
      .takePages(true)
      .flatMap(({ pairs }) => pairs.flatMap(({ value }) => /old|new/.exec(Buffer.from(value).toString())?.[0] ?? []));
  const partly = [...round, mark, commitOf(10n, 'old')];
  expect(restored(partly)).toEqual(expected);
  expect(restored([...partly, ...round, { type: 'mark', mark: markAt(40n) }])).toEqual(expected);
});
