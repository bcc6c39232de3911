import { kvrpcpb } from '@flotilla/protocol';
import { type Condition, countOnly, storedValue, structuredContent, type TotalsSpec } from '@flotilla/txn-format';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { createCachedStore, keyOf, type Query } from './cached-store.ts';

const name = fc.oneof(
  fc.nat(39).map((at) => `k${10 + at}`),
  fc.constantFrom('', 'k', 'k20\0', 'k2', 'z'),
);
const path = fc.constantFrom('a', 'a', 'b', 'b', 'n', 'a.x');
const field = fc.oneof(
  fc.integer({ min: -1, max: 3 }),
  fc.constantFrom<string | number | bigint | boolean | Date | Uint8Array>(
    ...['x', 'xy', '', true, 2n, 2n ** 70n, 0.1, 1_767_225_600_000, Buffer.of(1)],
    ...[new Date('2026-01-01T00:00Z'), '2026-01-01T01:00+01:00', '2026-01-01T00:00:00.0000001Z', '2026-02-03 23:30'],
  ),
);
const oddField = fc.constantFrom<unknown>(null, undefined, Number.NaN, -0, 'long'.repeat(600), new Map([[1, 2]]), []);
const cell = fc.oneof(
  { arbitrary: field, weight: 12 },
  oddField,
  fc.array(fc.oneof(field, fc.record({ x: field })), { maxLength: 3 }),
  fc.record({ x: field }),
);
const term = fc.oneof(
  { arbitrary: fc.constantFrom<unknown>(1, 7, 0.1, 2 ** 53, 3n, null), weight: 9 },
  fc.constant([1, 2]),
);
const asJson = (value: unknown) => JSON.stringify(value, (_, one) => (typeof one === 'bigint' ? Number(one) : one));
const content = fc.oneof(
  { arbitrary: fc.record({ a: cell, b: cell, n: term }).map(asJson), weight: 12 },
  { arbitrary: fc.record({ a: cell, b: cell, n: term }).map(structuredContent), weight: 12 },
  fc.constantFrom('no JSON', '7'),
);
const write = fc.record({
  name,
  content: fc.option(content, { nil: undefined, freq: 4 }),
  ttlMs: fc.oneof({ arbitrary: fc.constant(undefined), weight: 7 }, fc.constantFrom(500, 1_500)),
});

const { condition } = fc.letrec<{ condition: Condition }>((tie) => ({
  condition: fc.oneof(
    { maxDepth: 2 },
    fc.record({ op: fc.constantFrom('gt', 'gte', 'lt', 'lte'), path, field }),
    fc.record({ op: fc.constant('oneOf'), path, fields: fc.array(fc.option(field), { maxLength: 4 }) }),
    fc.record({ op: fc.constant('startsWith'), path, field: fc.constant('x') }),
    fc.record({
      op: fc.constant('has'),
      path,
      of: fc.record({ op: fc.constant('gte'), path: fc.constant(''), field }),
    }),
    fc.record({
      op: fc.constantFrom('has', 'record'),
      path,
      of: fc.record({ op: fc.constant('gte'), path: fc.constant('x'), field }),
    }),
    fc.record({ op: fc.constant('not'), of: tie('condition') }),
    fc.record({ op: fc.constantFrom('all', 'any'), of: fc.array(tie('condition'), { maxLength: 3 }) }),
  ),
}));
const grouping = fc.oneof(
  fc.record({ by: fc.constant('value'), of: fc.oneof(path, fc.constant(0)) }),
  fc.record({ by: fc.constantFrom('day', 'month'), of: path, timeZone: fc.constantFrom('UTC', 'Asia/Tokyo') }),
);
const few = <Item>(item: fc.Arbitrary<Item>) => fc.array(item, { maxLength: 2 });
const ordering = fc.record({
  orderBy: fc.array(fc.record({ path, isDescending: fc.boolean() }), { minLength: 1, maxLength: 2 }),
  isReverse: fc.boolean(),
  keep: fc.integer({ min: 1, max: 5 }),
});
const totals: fc.Arbitrary<TotalsSpec> = fc.oneof(
  fc.constant(countOnly),
  ordering.map((best) => ({ ...countOnly, best })),
  fc.record({
    sum: fc.constantFrom([], ['n'], ['n'], ['n'], ['a']),
    ...{ min: few(path), max: few(path), groupBy: few(grouping), maxGroups: fc.constant(1_000) },
  }),
);
const work = fc.oneof(
  { arbitrary: fc.record({ where: fc.option(condition, { nil: undefined, freq: 2 }), totals }), weight: 4 },
  fc.record({ where: condition, totals: fc.constant(null) }),
  fc.constant({ returnsExpiring: true }),
);
const range = fc.oneof(
  { arbitrary: fc.constant({}), weight: 2 },
  fc.record({ from: name }),
  fc.tuple(name, name).map((names) => ({ from: names.sort()[0], to: names[1] })),
);
const manner = fc.record(
  { reverse: fc.boolean(), limit: fc.constantFrom(1, 3, 64), isLong: fc.boolean() },
  { requiredKeys: [] },
);
const writes = fc.uniqueArray(write, { minLength: 1, maxLength: 4, selector: (one) => one.name });
const change = fc.record({
  type: fc.constant('write'),
  writes,
  end: fc.constantFrom('commit', 'commit', 'commit', 'commit', 'commit', 'undo', 'later'),
});
const read = fc.record({
  type: fc.constant('read'),
  work: fc.constantFrom(0, 0, 1, 2),
  manner,
  range,
  snapshot: fc.constantFrom(0, 0, 0, 0, 0, 1, 2, 5),
});
const step = fc.oneof(
  { arbitrary: read, weight: 10 },
  { arbitrary: change, weight: 6 },
  {
    arbitrary: fc.record({
      type: fc.constant('beside'),
      steps: fc.array(fc.tuple(fc.nat(5), fc.oneof(read, change)), { maxLength: 6 }),
    }),
    weight: 4,
  },
  {
    arbitrary: fc.record({
      type: fc.oneof(
        { arbitrary: fc.constantFrom('end', 'end', 'end', 'wait', 'collect', 'refused'), weight: 6 },
        fc.constantFrom('restore', 'elect', 'split'),
      ),
    }),
    weight: 4,
  },
);
const limits = fc.record({
  columnBytes: fc.constantFrom(30_000, 1e9, 1e9),
  rowsPerChunk: fc.constantFrom(1, 4, 16, 4_096),
  minRowsPerChunk: fc.constantFrom(0, 1, 3),
  changedKeysPerChunk: fc.constantFrom(2, 1_024, 1_024),
  foldedKeysPerChunk: fc.constantFrom(0, 2, 64),
  rowReadsPerChunk: fc.constantFrom(1, 256, 256),
  cachedSliceMs: fc.constantFrom(0, 2),
  keysPerScan: fc.constantFrom(5, 4_096),
  walkedVersions: fc.constantFrom(1, 128),
  minKeysPerDeadRange: fc.constant(1),
});

type Step = typeof step extends fc.Arbitrary<infer One> ? One : never;
type Writes = typeof writes extends fc.Arbitrary<infer Some> ? Some : never;

test('the cache gives what the rows give, beside writes, locks, expiries, collections, restores and new leaders', async () => {
  let cachedRows = 0;
  const first = fc.uniqueArray(write, { minLength: 20, maxLength: 40, selector: (one) => one.name });
  const steps = fc.array(step, { minLength: 20, maxLength: 40 });
  const property = fc.asyncProperty(
    limits,
    first,
    fc.tuple(work, work, work),
    steps,
    async (drawn, rows, works, all) => {
      const leader = createCachedStore(drawn);
      const { context, region, runtime, store } = leader;
      const open: { readonly end: () => Promise<void>; readonly deletes: boolean }[] = [];
      const snapshots: bigint[] = [];
      let unseen = 0;
      const lock = (some: Writes) =>
        leader.lock(
          some.map(({ content, name, ttlMs }) => [
            keyOf(name),
            content === undefined ? undefined : storedValue(content, ttlMs && runtime.clock.wallMs() + ttlMs),
          ]),
        );
      const endAll = () => Promise.all(open.splice(0).map(({ end }) => end()));
      const writeUnseen = async () => {
        await leader.writeUnseen(keyOf(`k20/${unseen++}`), storedValue('{"a":1}', undefined));
        // These records leave a run of deleted keys as it is, which no leader or restore does.
        await store.dropDeadRanges(context);
      };
      /** Resolves with the check of a read, which is made once nothing else is under way. */
      const take = async (one: Step): Promise<(() => Promise<void>) | undefined> => {
        switch (one.type) {
          case 'read': {
            snapshots.unshift(leader.now());
            const version = snapshots[one.snapshot] ?? (snapshots[0] as bigint);
            const query: Query = { ...works[one.work], ...one.manner, ...one.range };
            const { cached, result } = await leader.ask(query, version);
            cachedRows += cached;
            return async () => {
              // A lock that was in the way may have ended meanwhile. A scan jumps over deleted keys, also if a deletion has locked one.
              if (result === 'locked' && (region.writeMs > 0 || open.some(({ deletes }) => deletes))) return;
              expect(await leader.expected(query, version)).toContainEqual(result);
            };
          }
          case 'write': {
            const end = await lock(one.writes);
            if (end !== undefined && one.end === 'later' && region.writeMs === 0)
              open.push({ end, deletes: one.writes.some(({ content }) => content === undefined) });
            else await end?.(one.end === 'commit');
            return undefined;
          }
          case 'beside': {
            region.writeMs = 1;
            const checks = one.steps.map(async ([delayMs, inner]) =>
              runtime.timers.sleep(delayMs).then(() => take(inner)),
            );
            for (const check of await Promise.all(checks)) await check?.();
            region.writeMs = 0;
            return undefined;
          }
          case 'end':
            return void (await endAll());
          case 'wait':
            return void (await runtime.timers.sleep(1_000));
          case 'collect':
            await endAll();
            return void (await store.gc(kvrpcpb.GcRequest.create({ context, safePoint: snapshots[1] ?? 1n })));
          case 'refused':
            region.refusesWrites = true;
            await lock(rows.slice(0, 3));
            region.refusesWrites = false;
            return undefined;
          case 'restore':
            await writeUnseen();
            return void store.entries.noteRestored(1);
          default:
            await writeUnseen();
            region[one.type === 'elect' ? 'term' : 'version'] += 1;
            return undefined;
        }
      };
      const play = async () => {
        await (await lock(rows))?.();
        for (const one of all) {
          await (await take(one))?.();
          expect(leader.bytes()).toBeLessThanOrEqual(drawn.columnBytes);
        }
      };
      await leader.run(play());
      store.close();
      expect(leader.bytes()).toBe(0);
    },
  );
  await fc.assert(property, {
    seed: 1,
    numRuns: 60,
    endOnFailure: true,
  });
  expect(cachedRows).toBeGreaterThan(3_000);
}, 60_000);
