import { createHash } from 'node:crypto';
import { collectionPrefix } from '@flotilla/region';
import { describe, expect, expectTypeOf, test } from 'vitest';
import { type Commit, type Database, open } from '../../src/index.ts';
import { closedAfterTest, databases, temporaryDirectory } from '../databases.ts';

const refusal = (message: string) => ({ code: 'invalidArgument', message: expect.stringContaining(message) });

function forumOf(db: Database) {
  const messages = db.collection<{ text: string }, [string, number]>('messages', { keys: 'tuple' });
  const channels = db.collection<number>('channels');
  const ranges = [{ collection: messages, equals: 'acme' }, { collection: channels }] as const;
  return { channels, messages, ranges };
}

async function firstOf<Item>(feed: AsyncIterable<Item>, isWanted = (_item: Item) => true): Promise<Item> {
  for await (const item of feed) if (isWanted(item)) return item;
  throw new Error('the feed has ended');
}

const hasChanges = ({ changes }: Commit): boolean => changes.length > 0;

async function besideHolder(): Promise<Database> {
  const directory = await temporaryDirectory();
  closedAfterTest(await open(directory, { shared: true }));
  return closedAfterTest(await open(directory, { shared: true }));
}

test.for([...databases, ['in a shared directory', besideHolder] as const])(
  'a commit is one item across collections, and a quiet feed gives newer cursors, %s',
  async ([, make]) => {
    const db = await make();
    const { channels, messages, ranges } = forumOf(db);
    const feed = db.changes(ranges, { progressMs: 100 });
    const { cursor } = (await feed.next()).value as Commit;
    const quiet = (await feed.next()).value as Commit;
    expect(quiet).toEqual({ cursor: expect.not.stringContaining(cursor), changes: [] });
    await db.transaction(async (tx) => {
      for (const workspace of ['acme', 'acme2']) tx.in(messages).put([workspace, 1], { text: 'ahoy' });
      tx.in(channels).put('deck', 1);
    });
    const { version } = (await channels.getEntry('deck'))!;
    const commit = await firstOf(feed, hasChanges);
    expect(commit.changes).toStrictEqual([
      { collection: 'channels', range: 1, type: 'put', key: 'deck', value: 1, version },
      { collection: 'messages', range: 0, type: 'put', key: ['acme', 1], value: { text: 'ahoy' }, version },
    ]);
    expect(await firstOf(db.changes(ranges, { after: quiet.cursor }))).toEqual(commit);
    await channels.touch('deck', 1);
    const expiry = db.changes(ranges, { after: commit.cursor, previous: true });
    const { changes } = await firstOf(expiry, ({ changes }) => changes[0]?.type === 'expire');
    expect(changes).toMatchObject([{ key: 'deck', previous: 1 }]);
  },
);

test('a feed has the writes that follow its call, and ends with its signal or its database', async () => {
  const db = closedAfterTest(await open());
  const { channels, ranges } = forumOf(db);
  const stop = new AbortController();
  const [stopped, closed] = [db.changes(ranges, { signal: stop.signal }), db.changes(ranges)];
  await channels.put('deck', 1);
  for (const feed of [stopped, closed]) {
    await feed.next();
    expect((await feed.next()).value).toMatchObject({ changes: [{ key: 'deck' }] });
  }
  const ends = Promise.all([stopped.next(), closed.next()]);
  stop.abort();
  await db.close();
  expect(await ends).toMatchObject([{ done: true }, { done: true }]);
  await expect(db.changes(ranges).next()).rejects.toMatchObject({ code: 'closed' });
});

describe('a cursor from a browser', () => {
  test('is refused if it is garbage, damaged, or of other ranges', async () => {
    const db = closedAfterTest(await open());
    const { channels, messages, ranges } = forumOf(db);
    const { cursor } = await firstOf(db.changes(ranges));
    const resume = (after: unknown) => firstOf(db.changes(ranges, { after: after as string }));
    for (const garbage of ['x', `${cursor}=`, 'x'.repeat(1e6), [cursor], 7, {}, await channels.put('deck', 1)])
      await expect(resume(garbage)).rejects.toMatchObject(refusal('after: expected a cursor'));
    for (let at = 0; at < cursor.length; at += 1) {
      const damaged = `${cursor.slice(0, at)}${cursor[at] === 'A' ? 'B' : 'A'}${cursor.slice(at + 1)}`;
      await expect(resume(damaged)).rejects.toMatchObject(refusal('is damaged'));
    }
    const other = db.changes([{ collection: messages, equals: 'zeta' }, ranges[1]], { after: cursor });
    await expect(other.next()).rejects.toMatchObject(refusal('belongs to other ranges'));
    expect((await firstOf(db.changes([ranges[1], ranges[0]], { after: cursor }))).changes).toHaveLength(1);
    for (const none of [null, '']) expect(await resume(none)).toEqual({ cursor: expect.any(String), changes: [] });
  });

  test('is refused if it lies in the future, and reaches only its ranges however it is forged', async () => {
    const db = closedAfterTest(await open());
    const { channels } = forumOf(db);
    const ranges = [{ collection: channels, key: 'deck' }];
    const version = await channels.batch(['deck', 'secret'].map((key) => ({ type: 'put', key, value: 1 })));
    const bytes = Buffer.from((await firstOf(db.changes(ranges))).cursor, 'base64url');
    const key = Buffer.concat([collectionPrefix('channels'), Buffer.from('deck')]).toString('hex');
    const forged = (commit: bigint) => {
      bytes.writeBigUInt64BE(commit, 10);
      const ofRanges = createHash('sha256').update(`${key},${key}00`).digest();
      bytes.set(createHash('sha256').update(ofRanges).update(bytes.subarray(6)).digest().subarray(0, 6));
      return firstOf(db.changes(ranges, { after: bytes.toString('base64url') }));
    };
    await expect(forged(2n ** 64n - 1n)).rejects.toMatchObject(refusal('lies in the future'));
    expect((await forged(BigInt(`0x${version.slice(0, 16)}`) - 1n)).changes).toMatchObject([{ key: 'deck' }]);
    expect(await forged(0n)).toMatchObject({ reset: true, changes: [] });
  });

  test('resets the feed of another database', async () => {
    const [one, other] = [closedAfterTest(await open()), closedAfterTest(await open())];
    const { cursor } = await firstOf(one.changes(forumOf(one).ranges));
    expect(await firstOf(other.changes(forumOf(other).ranges, { after: cursor }))).toMatchObject({ reset: true });
  });
});

test('wrong arguments are named', async () => {
  const db = closedAfterTest(await open());
  const { channels: collection } = forumOf(db);
  const cases: [ranges: unknown, options: unknown, message: string][] = [
    [[], {}, 'an array of 1 to 256 ranges'],
    [{ collection }, {}, 'an array of 1 to 256 ranges'],
    [Array(257).fill({ collection }), {}, 'an array of 1 to 256 ranges'],
    [[collection], {}, 'ranges[0]: expected a range such as { collection }'],
    [[{ collection }, { collection: 'channels' }], {}, 'ranges[1].collection: expected what db.collection'],
    [[{ collection: closedAfterTest(await open()).collection('channels') }], {}, 'belongs to another database'],
    [[{ collection, equals: undefined }], {}, 'equals'],
    [[{ collection, key: undefined }], {}, 'key'],
    [[{ collection, key: 'a', prefix: 'a' }], {}, 'key: cannot be combined'],
    [[{ collection, where: {} }], {}, "ranges[0]: unknown option 'where'"],
    [[{ collection, name: 1 }], {}, 'ranges[0].name'],
    [[{ collection }], { cursor: '' }, "unknown option 'cursor'"],
    [[{ collection }], { progressMs: 0 }, 'progressMs'],
    [[{ collection }], { initial: 1 }, 'initial'],
    [[{ collection }], null, 'expected an object of options'],
  ];
  for (const [ranges, options, message] of cases)
    await expect(db.changes(ranges as never, options as never).next()).rejects.toMatchObject(refusal(message));
});

test('a range without keys is quiet', async () => {
  const db = closedAfterTest(await open());
  const feed = db.changes([{ collection: forumOf(db).channels, start: 'z', end: 'a' }], { progressMs: 100 });
  for (const _ of [1, 2]) expect((await feed.next()).value).toMatchObject({ changes: [] });
});

test('a change that cannot be read names the cursor that skips it', async () => {
  const db = closedAfterTest(await open());
  const { channels, ranges } = forumOf(db);
  const feed = db.changes(ranges);
  await db.collection('channels', { values: 'text' }).put('deck', '{');
  await channels.put('hold', 1);
  const { message } = await firstOf(feed, hasChanges).catch((error) => error);
  const after = /key 'deck' of collection 'channels'.* after: '(.+)'$/.exec(message)?.[1];
  expect(await firstOf(db.changes(ranges, { after }))).toMatchObject({ changes: [{ key: 'hold' }] });
});

test('the types of a change follow from its range', async () => {
  const db = closedAfterTest(await open());
  const { channels, messages } = forumOf(db);
  await channels.put('deck', 1);
  const feed = db.changes(
    [
      { collection: messages, key: ['acme', 1] },
      { collection: channels, name: 'channel' },
    ],
    { initial: true },
  );
  const { changes } = await firstOf(feed);
  expect(changes).toMatchObject([{ range: 'channel' }]);
  for (const change of changes) {
    expectTypeOf(change.range).toEqualTypeOf<0 | 'channel'>();
    if (change.range === 0) expectTypeOf(change.key).toEqualTypeOf<[string, number]>();
    else if (change.type === 'put') expectTypeOf(change.value).toEqualTypeOf<number>();
  }
  // @ts-expect-error The keys are tuples.
  db.changes([{ collection: messages, key: 'acme' }]);
  // @ts-expect-error No range has this option.
  db.changes([{ collection: channels, equal: 'deck' }]);
});
