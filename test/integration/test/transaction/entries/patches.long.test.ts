// Patches in every way of committing. `patch-model.test.ts` compares their results with a model.

import { eraftpb } from '@flotilla/protocol';
import { collectionPrefix, indexRowsPrefix } from '@flotilla/region';
import { TestCluster } from '@flotilla/test-harness';
import { BoundsError, clusterKeyOf, type Patch, type TransactionError, type ValueSchema } from '@flotilla/transaction';
import { describe, expect, test } from 'vitest';
import { intercepting, losingFirstAnswer, lostAnswer } from '../faulty-channels.ts';

interface Total {
  cents: number;
  calls?: number;
  code?: string;
  last?: { by: string };
}

type Client = ReturnType<TestCluster['createTransactionClient']>;

const empty = { cents: 0 };
const serializable = { isolation: 'serializable' } as const;
const snapshot = { isolation: 'snapshot' } as const;
const totalsOf = (db: Client) => db.collection<Total>('totals');
const receiptsOf = (db: Client) => db.collection<number>('receipts');
const splitAt = (cluster: TestCluster, key: Uint8Array) => cluster.orders.split(clusterKeyOf(key));
const codeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'committed',
    (error: TransactionError) => error.code,
  );

const belowHundred: ValueSchema<Total> = {
  '~standard': {
    validate: async (value) =>
      (value as Total).cents < 100 ? { value: value as Total } : { issues: [{ message: 'too much', path: ['cents'] }] },
  },
};
const codec = {
  encode: (total: Total) => `#${JSON.stringify(total)}`,
  decode: (bytes: Buffer): Total => JSON.parse(`${bytes.subarray(1)}`),
};

const ways = {
  'in one region': {},
  'in one region, with an index': { hasIndex: true },
  'in two regions': { cut: collectionPrefix('totals') },
  'in three regions, with an index': { cut: collectionPrefix('totals'), hasIndex: true, cutsRows: true },
  'with the patched keys in two regions': { cut: Buffer.concat([collectionPrefix('totals'), Buffer.from('b')]) },
  'with structured values': { options: { values: 'structured' } },
  'under a schema': { options: { values: belowHundred } },
  'with a codec': { options: { values: codec } },
  'under snapshot isolation': { isolation: snapshot },
  'when they read a range': { scans: true },
  'under snapshot isolation, in two regions': { isolation: snapshot, cut: collectionPrefix('totals') },
} as const;

interface Way {
  readonly cut?: Uint8Array;
  readonly cutsRows?: boolean;
  readonly hasIndex?: boolean;
  readonly options?: object;
  readonly isolation?: typeof snapshot;
  readonly scans?: boolean;
}

test.each(Object.entries<Way>(ways))('debits and their receipts commit together, in one run, %s', async (_, way) => {
  await using cluster = await TestCluster.start(1);
  if (way.cut) await splitAt(cluster, way.cut);
  if (way.cutsRows) await splitAt(cluster, indexRowsPrefix('totals'));
  const clients = ['one', 'other'].map((name) => cluster.createTransactionClient(name));
  const [db] = clients as [Client];
  const totals = (client: Client) => client.collection<Total>('totals', way.options);
  if (way.hasIndex) await cluster.run(totals(db).createIndex('cents', { on: 'cents' }));
  const first = await cluster.run(totals(db).put('a', { cents: 12, code: 'x' }));
  let runs = 0;
  const debit = (client: Client, id: number) =>
    client
      .transaction(async (tx) => {
        runs += 1;
        const settings = tx.in(client.collection('settings'));
        await (way.scans ? settings.count() : settings.get('open'));
        tx.in(receiptsOf(client)).put(`${id}`, 1);
        const patches = [
          () => tx.in(totals(client)).patch('a', { increment: { cents: -1 }, min: 0, remove: ['code'] }),
          () =>
            tx
              .in(totals(client))
              .patch('b', { increment: { cents: 1 }, set: { 'last.by': 'me' }, initial: { cents: 50 } }),
        ];
        for (const patch of id % 4 < 2 ? patches : patches.reverse()) patch();
      }, way.isolation)
      .catch((error: unknown) => (error instanceof BoundsError ? error.message : error));
  const outcomes = await cluster.run(Promise.all(Array.from({ length: 16 }, (_, id) => debit(clients[id % 2]!, id))));
  const refusal = "patch: adding -1 would leave the field 'cents' in key 'a' of collection 'totals' below the min of 0";
  expect(outcomes.filter(Boolean)).toEqual(Array(4).fill(refusal));
  expect(runs).toBe(16);
  expect(await cluster.run(receiptsOf(db).getMany(outcomes.map((_, id) => `${id}`)))).toEqual(
    outcomes.map((outcome) => (outcome === undefined ? 1 : undefined)),
  );
  expect(await cluster.run(totals(db).getMany(['a', 'b']))).toEqual([{ cents: 0 }, { cents: 62, last: { by: 'me' } }]);
  if (way.hasIndex) {
    expect(await cluster.run(totals(db).by('cents').count())).toBe(2);
    expect(await cluster.run(totals(db).by('cents').get(62))).toMatchObject({ cents: 62 });
  }
  const steps: string[] = [];
  const watch = async () => {
    for await (const change of totals(db).watch({ key: 'a' }, { after: first, previous: true })) {
      if (change.type !== 'put') break;
      steps.push(`${change.previous?.cents} ${change.value.cents}`);
    }
  };
  await cluster.run(watch());
  expect(steps).toEqual(Array.from({ length: 12 }, (_, at) => `${12 - at} ${11 - at}`));
});

test.each(['snapshot', 'serializable', 'indexed', 'single'] as const)(
  '%s patches of one key share raft commands',
  async (kind) => {
    await using cluster = await TestCluster.start(3);
    const db = cluster.createTransactionClient('client');
    if (kind === 'indexed') await cluster.run(totalsOf(db).createIndex('cents', { on: 'cents' }));
    const charge = (): Promise<unknown> =>
      kind === 'single'
        ? totalsOf(db).patch('all', { increment: { cents: 1 }, initial: empty })
        : db.transaction(
            async (tx) => {
              await tx.in(db.collection('settings')).get('open');
              tx.in(receiptsOf(db)).add(1);
              tx.in(totalsOf(db)).patch('all', { increment: { cents: 1 }, initial: empty });
            },
            kind === 'snapshot' ? snapshot : {},
          );
    await cluster.run(charge());
    const commands = new Set<number>();
    cluster.network.filter = ({ message }) => {
      if (message?.msgType === eraftpb.MessageType.MsgAppend)
        for (const { index } of message.entries) commands.add(index);
      return true;
    };
    await cluster.run(Promise.all(Array.from({ length: 40 }, charge)));
    expect(await cluster.run(totalsOf(db).get('all'))).toEqual({ cents: 41 });
    expect(commands.size).toBeLessThanOrEqual(8);
  },
);

test.each(['transaction', 'patch', 'indexed patch', 'increment'] as const)(
  'the %s in one region takes its turn among patches across regions',
  async (kind) => {
    await using cluster = await TestCluster.start(1);
    await splitAt(cluster, collectionPrefix('totals'));
    const clients = ['one', 'other'].map((name) => cluster.createTransactionClient(name));
    const totals = (db: Client) => db.collection('totals');
    if (kind === 'indexed patch') await cluster.run(totalsOf(clients[0]!).createIndex('cents', { on: 'cents' }));
    const patch = kind === 'increment' ? { increment: 1, initial: 0 } : { increment: { cents: 1 }, initial: empty };
    let [across, isDone] = [0, false];
    const lockAgainAndAgain = async (db: Client) => {
      for (; !isDone && across < 400; across += 1) {
        await db.transaction(async (tx) => {
          tx.in(receiptsOf(db)).add(1);
          tx.in(totals(db)).patch('all', patch);
        });
      }
    };
    const addFive = async (db: Client) => {
      for (let count = 0; count < 5; count += 1) {
        if (kind === 'transaction')
          await db.transaction(async (tx) => tx.in(totals(db)).patch('all', patch), { attempts: 1 });
        else await (kind === 'increment' ? totals(db).increment('all') : totals(db).patch('all', patch));
      }
    };
    const locking = Promise.all([...clients, ...clients, ...clients].map(lockAgainAndAgain));
    await cluster.sleep(50);
    const before = across;
    await cluster.run(Promise.all(clients.map(addFive)));
    isDone = true;
    expect(across - before).toBeLessThan(100);
    await cluster.run(locking);
    expect(await cluster.run(totals(clients[0]!).get('all'))).toEqual(
      kind === 'increment' ? across + 10 : { cents: across + 10 },
    );
  },
);

test('a patch that waits for a lock in vain has a lock timeout, also after a lost answer', async () => {
  await using cluster = await TestCluster.start(1);
  const other = cluster.createTransactionClient('other');
  const holder = await cluster.run(other.begin());
  await cluster.run(holder.in(totalsOf(other)).getForUpdate('all'));
  const through = losingFirstAnswer('KvPessimisticLock', async () => {});
  const db = cluster.createTransactionClient('client', { through });
  const checked = db.collection('totals', { values: belowHundred });
  const call = db.transaction(async (tx) => tx.in(checked).patch('all', { increment: { cents: 1 }, initial: empty }), {
    timeoutMs: 1_000,
  });
  expect(await cluster.run(codeOf(call))).toBe('lockTimeout');
  await cluster.run(holder.rollback());
});

describe('a patch counts once', () => {
  const charge = (db: Client, patch: Patch<Total> = { increment: { cents: 1 }, max: 1, initial: empty }) =>
    db.transaction(async (tx) => tx.in(totalsOf(db)).patch('all', patch));

  test.each(['nothing', 'later patches', 'a split', 'a crash'] as const)(
    'if its answer is lost, and %s follows',
    async (event) => {
      await using cluster = await TestCluster.start(1);
      const other = cluster.createTransactionClient('other');
      let resume = (): void => {};
      const paused = new Promise<void>((resolve) => {
        resume = resolve;
      });
      const db = cluster.createTransactionClient('client', { through: losingFirstAnswer('KvPrewrite', () => paused) });
      const call = db.transaction(async (tx) => {
        if (event === 'a split') tx.in(receiptsOf(db)).put('one', 1);
        tx.in(totalsOf(db)).patch('all', { increment: { cents: 1 }, max: 1, initial: empty });
      });
      await cluster.sleep(200);
      if (event === 'later patches')
        await cluster.run(Promise.all(Array.from({ length: 200 }, () => charge(other, { set: { code: 'x' } }))));
      if (event === 'a split') await splitAt(cluster, collectionPrefix('totals'));
      if (event === 'a crash') {
        cluster.crash(cluster.nodes[0]!);
        await cluster.restart(cluster.nodes[0]!);
      }
      resume();
      await cluster.run(call);
      expect((await cluster.run(totalsOf(other).get('all')))?.cents).toBe(1);
    },
  );

  test('if two copies of its request come together', async () => {
    await using cluster = await TestCluster.start(1);
    const through = intercepting('KvPrewrite', async (send) => (await Promise.all([send(), send(), send()]))[2]);
    const db = cluster.createTransactionClient('client', { through });
    await cluster.run(
      Promise.all(Array.from({ length: 8 }, () => charge(db, { increment: { cents: 1 }, initial: empty }))),
    );
    expect(await cluster.run(totalsOf(db).get('all'))).toEqual({ cents: 8 });
  });

  test('or never, if a copy comes after a refusal', async () => {
    await using cluster = await TestCluster.start(1);
    let late = async (): Promise<unknown> => undefined;
    const through = intercepting('KvPrewrite', async (send, count) => {
      if (count > 1) return send();
      late = send;
      return lostAnswer;
    });
    const db = cluster.createTransactionClient('client', { through });
    await cluster.run(totalsOf(db).put('all', { cents: 1 }));
    expect(await cluster.run(codeOf(charge(db)))).toBe('outOfBounds');
    await cluster.run(totalsOf(db).put('all', { cents: 0 }));
    await cluster.run(late());
    expect(await cluster.run(totalsOf(db).get('all'))).toEqual({ cents: 0 });
  });

  test('as a single write, whose repetition gives the value that it has made', async () => {
    await using cluster = await TestCluster.start(1);
    const other = cluster.createTransactionClient('other');
    const through = losingFirstAnswer('KvWriteEntry', () =>
      totalsOf(other).patch('all', { increment: { cents: 10 }, initial: empty }),
    );
    const db = cluster.createTransactionClient('client', { through });
    expect(await cluster.run(totalsOf(db).patch('all', { increment: { cents: 1 }, initial: empty }))).toEqual({
      cents: 1,
    });
    expect(await cluster.run(totalsOf(db).get('all'))).toEqual({ cents: 11 });
  });
});

describe.each(['one region', 'two regions'] as const)('in %s', (layout) => {
  async function start(cluster: TestCluster) {
    if (layout === 'two regions') await splitAt(cluster, collectionPrefix('totals'));
    const db = cluster.createTransactionClient('client');
    await cluster.run(totalsOf(db).put('all', { cents: 10 }));
    let count = 0;
    const begin = async (options = {}) => {
      const tx = await cluster.run(db.begin(options));
      tx.in(receiptsOf(db)).put(`${count++}`, 1);
      return { commit: () => cluster.run(codeOf(tx.commit())), totals: tx.in(totalsOf(db)), tx };
    };
    const raise = () => cluster.run(totalsOf(db).patch('all', { increment: { cents: 100 } }));
    return { begin, db, raise, total: async () => (await cluster.run(totalsOf(db).get('all')))?.cents };
  }

  test('a read of a patched key conflicts at both levels, and so does a put', async () => {
    await using cluster = await TestCluster.start(1);
    const { begin, raise, total } = await start(cluster);
    const [reader, blind, checked, checkedLater, writer] = [
      ...[
        await begin(snapshot),
        await begin(serializable),
        await begin(serializable),
        await begin(serializable),
        await begin(),
      ],
    ] as const;
    for (const one of [reader!, checked!]) await cluster.run(one.totals.get('all'));
    for (const one of [reader!, blind!, checked!, checkedLater!]) one.totals.patch('all', { increment: { cents: 1 } });
    writer!.totals.put('all', { cents: 0 });
    await raise();
    for (const one of [reader!, checkedLater!]) expect(await cluster.run(one.totals.get('all'))).toEqual({ cents: 11 });
    const outcomes: string[] = [];
    for (const one of [reader, blind, checked, checkedLater, writer]) outcomes.push(await one!.commit());
    expect(outcomes).toEqual(['conflict', 'committed', 'conflict', 'conflict', 'conflict']);
    expect(await total()).toBe(111);
  });

  test('patches, updates, locks and serializable reads of the same keys all get through soon', async () => {
    await using cluster = await TestCluster.start(1);
    const { db } = await start(cluster);
    const clients = [db, cluster.createTransactionClient('other')];
    const add = (id: number) => {
      const client = clients[id % 2]!;
      const kind = ['patch', 'update', 'lock', 'read', 'scan'][id % 5];
      return client.transaction(
        async (tx) => {
          const [totals, receipts] = [tx.in(totalsOf(client)), tx.in(receiptsOf(client))];
          if (kind === 'lock') await totals.getForUpdate('all');
          if (kind === 'read') await totals.get('all');
          if (kind === 'scan') await totals.count();
          if (kind === 'update') await totals.update('all', (old) => ({ cents: old!.cents + 1 }));
          else totals.patch('all', { increment: { cents: 1 } });
          if (id % 3 === 0) await receipts.increment('count');
          else receipts.patch('count', { increment: 1, initial: 0 });
        },
        kind === 'read' || kind === 'scan' ? serializable : snapshot,
      );
    };
    await cluster.run(Promise.all(Array.from({ length: 30 }, (_, id) => add(id))), 5_000);
    expect(await cluster.run(Promise.all([totalsOf(db).get('all'), receiptsOf(db).get('count')]))).toEqual([
      { cents: 40 },
      30,
    ]);
  });

  test('a bound holds for the newest value, and not for the snapshot', async () => {
    await using cluster = await TestCluster.start(1);
    const { begin, raise, total } = await start(cluster);
    const [covered, exceeded] = [await begin(), await begin()];
    covered.totals.patch('all', { increment: { cents: -50 }, min: { cents: 0 } });
    exceeded.totals.patch('all', { increment: { cents: 1 }, max: { cents: 20 } });
    const previewed = await begin();
    previewed.totals.patch('all', { increment: { cents: -50 }, min: { cents: 0 } });
    expect(await cluster.run(previewed.totals.get('all'))).toEqual({ cents: -40 });
    await raise();
    expect([await covered.commit(), await exceeded.commit(), await total()]).toEqual(['committed', 'outOfBounds', 60]);
    await raise();
  });

  test('a conflict goes before a bound, since the next run may not try the patch', async () => {
    await using cluster = await TestCluster.start(1);
    const { begin, db } = await start(cluster);
    const both = [await begin(), await begin()];
    for (const { totals, tx } of both) {
      tx.in(receiptsOf(db)).put('same', 1);
      totals.patch('all', { increment: { cents: -10 }, min: 0 });
    }
    expect([await both[0]!.commit(), await both[1]!.commit()]).toEqual(['committed', 'conflict']);
  });

  test('a patch waits for a lock, and a commit that has timed out there can be tried again', async () => {
    await using cluster = await TestCluster.start(1);
    const { begin, total } = await start(cluster);
    const [holder, waiter] = [await begin(), await begin({ timeoutMs: 500 })];
    holder.totals.patch('all', { increment: { cents: 5 } });
    expect(await cluster.run(holder.totals.getForUpdate('all'))).toEqual({ cents: 15 });
    waiter.totals.patch('all', { increment: { cents: 1 } });
    expect([await waiter.commit(), await holder.commit(), await waiter.commit()]).toEqual([
      'lockTimeout',
      'committed',
      'committed',
    ]);
    expect(await total()).toBe(16);
  });

  test('an entry keeps its expiry, and one that has expired counts as absent', async () => {
    await using cluster = await TestCluster.start(1);
    const { begin, db } = await start(cluster);
    const hit = async (options = {}) => {
      const { commit, totals } = await begin();
      totals.patch('window', { increment: { calls: 1 }, initial: { cents: 7 } }, { ttlMs: 1_000, ...options });
      await commit();
      const { expiresAt, value } = (await cluster.run(totalsOf(db).getEntry('window')))!;
      return { ...value, endMs: expiresAt?.getTime() as number };
    };
    const first = await hit();
    await cluster.sleep(300);
    expect(await hit()).toEqual({ ...first, calls: 2 });
    expect((await hit({ keepTtl: false })).endMs).toBeGreaterThan(first.endMs + 299);
    await cluster.sleep(1_001);
    expect(await hit()).toMatchObject({ cents: 7, calls: 1 });
  });

  test('a unique index refuses a taken field, and lets a transaction hand one over', async () => {
    await using cluster = await TestCluster.start(1);
    const { begin, db } = await start(cluster);
    await cluster.run(totalsOf(db).createIndex('code', { on: 'code', unique: true }));
    const [early, twice, handing] = [await begin(), await begin(), await begin()];
    early.totals.patch('b', { set: { code: 'x' }, initial: { cents: 0 } });
    await cluster.run(totalsOf(db).patch('all', { set: { code: 'x' } }));
    for (const key of ['c', 'd']) twice.totals.patch(key, { set: { code: 'y' }, initial: { cents: 0 } });
    handing.totals.patch('all', { remove: ['code'] });
    handing.totals.put('e', { cents: 1, code: 'x' });
    expect([await early.commit(), await twice.commit(), await handing.commit()]).toEqual([
      'duplicate',
      'duplicate',
      'committed',
    ]);
    expect(await cluster.run(totalsOf(db).by('code').get('x'))).toEqual({ cents: 1, code: 'x' });
  });
});

test('a commit goes on under locks if its region has split, or its values are large', async () => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('client');
  const code = 'x'.repeat(1_200_000);
  await cluster.run(totalsOf(db).put('large', { cents: 0, code }));
  const charge = (key: string) =>
    db.transaction(async (tx) => {
      tx.in(receiptsOf(db)).add(1);
      tx.in(totalsOf(db)).patch(key, { increment: { cents: 1 }, initial: empty });
      return tx.attempt;
    });
  expect(await cluster.run(charge('large'))).toBe(1);
  await splitAt(cluster, collectionPrefix('totals'));
  expect(await cluster.run(charge('small'))).toBe(1);
  expect(await cluster.run(totalsOf(db).getMany(['large', 'small']))).toEqual([{ cents: 1, code }, { cents: 1 }]);
});

test('a schema checks patches, unless the collection allows unchecked ones', async () => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('client');
  const checked = db.collection('totals', { values: belowHundred });
  const unchecked = db.collection('totals', { values: belowHundred, uncheckedPatches: true });
  const patch = { increment: { cents: 100 }, initial: empty };
  const refusal = {
    code: 'invalidArgument',
    message: expect.stringMatching(/^patch of key 'all' of collection '.+': value\.cents: too much$/),
  };
  await expect(cluster.run(checked.patch('all', patch))).rejects.toMatchObject(refusal);
  await expect(cluster.run(db.transaction(async (tx) => tx.in(checked).patch('all', patch)))).rejects.toMatchObject(
    refusal,
  );
  await cluster.run(db.transaction(async (tx) => tx.in(unchecked).patch('all', patch)));
  expect(await cluster.run(unchecked.patch('all', patch))).toEqual({ cents: 200 });
});

test('structured values keep their types, and bigints add up exactly', async () => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('client');
  const wallets = db.collection<{ wei: bigint; at?: Date; tags: Set<string> }>('wallets', { values: 'structured' });
  const initial = { wei: 2n ** 70n, tags: new Set(['a']) };
  const at = new Date(1_700_000_000_123);
  await cluster.run(
    db.transaction(async (tx) => tx.in(wallets).patch('w', { increment: { wei: 1n }, set: { at }, initial })),
  );
  expect(await cluster.run(wallets.patch('w', { increment: { wei: -1n }, min: 2n ** 70n }))).toEqual({
    ...initial,
    at,
  });
  await expect(cluster.run(wallets.patch('w', { increment: { wei: -1n }, min: 2n ** 70n }))).rejects.toMatchObject({
    code: 'outOfBounds',
    path: 'wei',
  });
  await expect(cluster.run(db.collection('wallets').patch('w', { set: { a: 1 } }))).rejects.toThrow(
    "values: 'structured'",
  );
});

test('a wrong patch is refused by its cause, and no path reaches a prototype', async () => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('client');
  const values = db.collection('values');
  const value = { name: 'x', list: [1], nothing: null };
  await cluster.run(values.put('k', value));
  for (const [patch, message] of [
    [undefined, 'patch: expected an object'],
    [{}, 'patch: needs increment, set or remove'],
    [{ add: { a: 1 } }, "patch: unknown option 'add'"],
    [{ increment: { a: Number.NaN } }, "increment: 'a': must be a finite number"],
    [{ increment: { a: { b: 1 } } }, "a nested field has a path, such as 'a.b'"],
    [{ increment: { a: 1n } }, "increment: 'a': a bigint cannot be stored as JSON"],
    [{ increment: { a: 1 }, max: 1n }, "max: 'a': a bigint cannot be stored as JSON"],
    [{ increment: 1, set: { a: 1 } }, 'a plain number has no fields'],
    [{ increment: { a: 1 }, min: { b: 0 } }, "min: 'b' is not among the paths of increment"],
    [{ increment: { a: 1 }, min: 2, max: 1 }, 'min: must not be greater than max'],
    [{ set: { a: undefined } }, "set: 'a' is undefined"],
    [{ set: { a: new Date() } }, 'value.set.a: an instance of Date cannot be stored as JSON'],
    [{ set: { a: 1 }, remove: ['a.b'] }, "changes both 'a' and 'a.b'"],
    [{ set: { 'a..b': 1 } }, 'set: expected a path'],
    [{ set: { '__proto__.isAdmin': true } }, 'without __proto__'],
    [JSON.parse('{ "increment": { "__proto__": 1 } }'), 'without __proto__'],
    [{ increment: 1 }, "the key's value is not a number"],
    [{ increment: { name: 1 } }, `patch: key 'k' of collection 'values': the field "name" is not a number`],
    [{ increment: { a: 2 ** 53 } }, 'where numbers are not exact'],
    [{ set: { 'nothing.a': 1 } }, 'the field "nothing" has no fields'],
    [{ set: { 'list.4000000000': 1 } }, 'is no position that its array has'],
    [{ set: { 'list.length': 0 } }, 'is no position that its array has'],
    [{ increment: { 'lines.0.count': 1 } }, 'the field "lines" is missing, and 0 may be a position'],
    [{ remove: ['nothing.a'] }, 'the field "nothing" has no fields'],
    [{ remove: ['list.0'] }, 'lies in an array'],
  ] as [Patch, string][]) {
    const refusal = { code: 'invalidArgument', message: expect.stringContaining(message) };
    await expect(cluster.run(values.patch('k', patch))).rejects.toMatchObject(refusal);
    await expect(cluster.run(db.transaction(async (tx) => tx.in(values).patch('k', patch)))).rejects.toMatchObject(
      refusal,
    );
  }
  const patched = await cluster.run(
    values.patch('k', { set: { 'constructor.prototype.isAdmin': true }, increment: { toString: 1 } }),
  );
  expect(JSON.stringify(patched)).toBe(
    JSON.stringify({ ...value, toString: 1, constructor: { prototype: { isAdmin: true } } }),
  );
  expect('isAdmin' in {}).toBe(false);
  await expect(db.collection('texts', { values: 'text' }).patch('k', { set: {} as never })).rejects.toThrow(
    'have no fields',
  );
});

test('paths and values are typed', () => {
  interface Order {
    cents: number;
    state: 'open' | 'paid';
    note?: string;
    lines: { count: number }[];
    byDay: Record<string, { calls: number }>;
    votes: Record<string, number>;
  }
  const patches: Patch<Order>[] = [
    { increment: { cents: 1, 'lines.0.count': 1, 'byDay.monday.calls': 1, 'votes.yes': 1 }, min: { cents: 0 }, max: 9 },
    { set: { state: 'paid', 'lines.1': { count: 1 }, 'byDay.monday': { calls: 1 } }, remove: ['note', 'votes.no'] },
    { set: { 'byDay.monday.calls': 1 } },
    // @ts-expect-error no such field
    { increment: { cent: 1 } },
    // @ts-expect-error no number
    { increment: { note: 1 } },
    // @ts-expect-error the value is no plain number
    { increment: 1 },
    // @ts-expect-error another type
    { set: { state: 'lost' } },
    // @ts-expect-error the field is required
    { remove: ['cents'] },
    // @ts-expect-error not a whole value
    { increment: { cents: 1 }, initial: { cents: 0 } },
  ];
  // @ts-expect-error a number has no fields
  const ofNumbers: Patch<number>[] = [{ increment: 1, min: 0, initial: 5 }, { increment: { a: 1 } }];
  expect([patches.length, ofNumbers.length]).toEqual([9, 2]);
});
