// A serializable transaction whose reads and writes lie in one region is checked and committed by that region's leader, in one step.
import type { StoreChannels } from '@flotilla/client';
import { dataKey } from '@flotilla/engine';
import { eraftpb, kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { collectionPrefix } from '@flotilla/region';
import { ProtocolClient, TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf, type TransactionError, timestampOf } from '@flotilla/transaction';
import { describe, expect, test } from 'vitest';
import { intercepting, losingFirstAnswer } from '../faulty-channels.ts';
import { clientOf } from '../text-client.ts';

type Client = ReturnType<typeof clientOf>;
type Tx = Awaited<ReturnType<Client['begin']>>;

const serializable = { isolation: 'serializable' } as const;
const twoPhases = ['KvPrewrite', 'KvValidateReads', 'KvCommit'];

/** Channels that list the methods which they carry. */
function listing(methods: string[], through = (inner: StoreChannels) => inner) {
  return (plain: StoreChannels): StoreChannels => {
    const inner = through(plain);
    return {
      ...inner,
      attempt(storeId, method, ...rest) {
        methods.push(method.path.slice(method.path.lastIndexOf('/') + 1));
        return inner.attempt(storeId, method, ...rest);
      },
      stream: (...args) => inner.stream(...args),
      doubt: (storeId) => inner.doubt(storeId),
      close: () => inner.close(),
    };
  };
}

const outcomeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'committed',
    (error: TransactionError) => error.code,
  );

async function countOf(items: AsyncIterable<unknown>): Promise<number> {
  let count = 0;
  for await (const _ of items) count += 1;
  return count;
}

const write = (db: Client, key: string, value = 'other') => db.transaction(async (tx) => tx.put(key, value));
const read = (db: Client, key: string) => db.transaction((tx) => tx.get(key));
const split = (cluster: TestCluster, key: string) => cluster.orders.split(clusterKeyOf(Buffer.from(key)));

/** A transaction that has read the key `a` and the range from `m` to `p`, and writes `b`. */
async function prepared(db: Client): Promise<Tx> {
  const tx = await db.begin(serializable);
  await Promise.all([tx.get('a'), countOf(tx.scan({ start: 'm', end: 'p' }))]);
  tx.put('b', 'mine');
  return tx;
}

describe('with reads of a collection', () => {
  interface Seat {
    readonly row: number;
    readonly code: string;
  }
  const seatsOf = (db: Client) => db.collection<Seat>('seats');
  const viewOf = (db: Client, tx: Tx) => tx.in(seatsOf(db));
  type Seats = ReturnType<typeof viewOf>;
  const reads: Record<string, (seats: Seats) => Promise<unknown>> = {
    'a key': (seats) => seats.get('b'),
    'a range': (seats) => countOf(seats.scan({ start: 'a', end: 'c' })),
    'a count': (seats) => seats.count(),
    'a unique index': (seats) => seats.by('code').get('new'),
    'a range of an index': (seats) => countOf(seats.by('row').scan({ equals: 2 })),
    'a pass with where': (seats) => countOf(seats.scan({ where: { row: 2 } })),
    'a sum': (seats) => seats.aggregate({ sum: 'row' }),
  };

  async function start(cluster: TestCluster) {
    const methods: string[] = [];
    const db = clientOf(cluster, 'client', { through: listing(methods) });
    await cluster.run(seatsOf(db).createIndex('row', { on: 'row' }));
    await cluster.run(seatsOf(db).createIndex('code', { on: 'code', unique: true }));
    await cluster.run(seatsOf(db).put('a', { row: 1, code: 'old' }));
    await cluster.sleep(1_000);
    const begin = async (look: (seats: Seats) => Promise<unknown>) => {
      const tx = await cluster.run(db.begin(serializable));
      await cluster.run(look(viewOf(db, tx)));
      tx.in(db.collection('notes')).put('note', 1);
      return tx;
    };
    return { begin, db, methods };
  }

  test('each commit takes one request and one raft command', async () => {
    await using cluster = await TestCluster.start(3);
    const { begin, methods } = await start(cluster);
    const entries = new Set<number>();
    cluster.network.filter = ({ message }) => {
      if (message?.msgType === eraftpb.MessageType.MsgAppend)
        for (const { index } of message.entries) entries.add(index);
      return true;
    };
    for (const [name, look] of Object.entries(reads)) {
      const tx = await begin(look);
      methods.length = 0;
      entries.clear();
      await cluster.run(tx.commit());
      await cluster.sleep(200);
      expect({ name, methods, commands: entries.size }).toEqual({ name, methods: ['KvPrewrite'], commands: 1 });
    }
  });

  test('that request finds an entry that has come into what was read', async () => {
    await using cluster = await TestCluster.start(1);
    const { begin, db, methods } = await start(cluster);
    for (const [name, look] of Object.entries(reads)) {
      const tx = await begin(look);
      await cluster.run(seatsOf(db).put('b', { row: 2, code: 'new' }));
      methods.length = 0;
      const outcome = await cluster.run(outcomeOf(tx.commit()));
      await cluster.sleep(200);
      expect({ name, methods, outcome }).toEqual({ name, methods: ['KvPrewrite'], outcome: 'conflict' });
      await cluster.run(seatsOf(db).delete('b'));
    }
    expect(await cluster.run(db.collection('notes').count())).toBe(0);
  });

  test.each(['a key', 'a range'])('an entry in %s that has expired since is a change', async (name) => {
    await using cluster = await TestCluster.start(1);
    const { begin, db } = await start(cluster);
    await cluster.run(seatsOf(db).put('b', { row: 2, code: 'new' }, { ttlMs: 60_000 }));
    const tx = await begin(reads[name]!);
    // The sweeper's timer has not run yet.
    (await cluster.awaitLeader()).runtime.clock.jumpWall(61_000);
    expect(await cluster.run(outcomeOf(tx.commit()))).toBe('conflict');
  });
});

describe('a range that was read', () => {
  const audited = { transactionLimits: { auditedRanges: 1 } };
  const notesOf = (db: Client) => db.collection<number>('notes');

  /** Commits a transaction that has read the notes from `m` to `p`, and tells whether the leader has read that range again. */
  async function commitAfter(cluster: TestCluster, db: Client, meanwhile: () => Promise<unknown>) {
    const tx = await cluster.run(db.begin(serializable));
    await cluster.run(countOf(tx.in(notesOf(db)).scan({ start: 'm', end: 'p' })));
    tx.put('b', 'mine');
    await meanwhile();
    const before = cluster.shortcuts.sums['unreadRanges'];
    const outcome = await cluster.run(outcomeOf(tx.commit()));
    return { outcome, isReadAgain: cluster.shortcuts.sums['unreadRanges'] === before };
  }

  async function start(cluster: TestCluster) {
    const db = clientOf(cluster, 'client');
    // A leader learns its region's locks after some requests.
    const busy = async () => {
      for (let round = 0; round < 20; round += 1) await cluster.run(notesOf(db).put('n', round));
      await cluster.sleep(1_000);
    };
    await busy();
    return { busy, db, put: (key: string, options = {}) => cluster.run(notesOf(db).put(key, 1, options)) };
  }

  test('breaks an audit if it has a commit of which the leader has no note', async () => {
    await using cluster = await TestCluster.start(1, audited);
    const { db } = await start(cluster);
    const { kvEngine } = await cluster.awaitLeader();
    const headOf = (key: string) =>
      dataKey('write', clusterKeyOf(Buffer.concat([collectionPrefix('notes'), Buffer.from(key)])));
    await commitAfter(cluster, db, async () => {
      await cluster.run(notesOf(db).put('x', 1));
      const batch = kvEngine.batch();
      batch.put(headOf('o'), kvEngine.getSync(headOf('x')) as Uint8Array);
      await cluster.run(kvEngine.write(batch, { sync: true }));
    });
    expect(String(cluster.brokenInvariants.splice(0))).toContain('a range that is not read again');
  });

  test('is read again only after a commit in it', async () => {
    await using cluster = await TestCluster.start(1, audited);
    const { db, put } = await start(cluster);
    expect(await commitAfter(cluster, db, () => put('p'))).toEqual({ outcome: 'committed', isReadAgain: false });
    expect(await commitAfter(cluster, db, () => put('m'))).toEqual({ outcome: 'conflict', isReadAgain: true });
  });

  test('is read again if the leader has forgotten a commit in it', async () => {
    await using cluster = await TestCluster.start(1);
    const { db, put } = await start(cluster);
    const others = Array.from({ length: 1_100 }, (_, at) => ({ type: 'put' as const, key: `z${at}`, value: at }));
    const meanwhile = () => put('o').then(() => cluster.run(notesOf(db).batch(others)));
    expect(await commitAfter(cluster, db, meanwhile)).toEqual({ outcome: 'conflict', isReadAgain: true });
  });

  test('is read again if it has a lock', async () => {
    await using cluster = await TestCluster.start(1);
    const { db } = await start(cluster);
    const lock = async () => cluster.run((await cluster.run(db.begin())).in(notesOf(db)).getForUpdate('o'));
    expect(await commitAfter(cluster, db, lock)).toEqual({ outcome: 'committed', isReadAgain: true });
  });

  test.each(['the leader', 'an earlier leader'])(
    'is read again if %s has given an entry in it an expiry',
    async (who) => {
      await using cluster = await TestCluster.start(3);
      const { busy, db, put } = await start(cluster);
      await put('q', { ttlMs: 600_000 });
      expect(await commitAfter(cluster, db, async () => {})).toEqual({ outcome: 'committed', isReadAgain: false });
      await put('m', { ttlMs: 60_000 });
      if (who === 'an earlier leader') await cluster.crash(await cluster.awaitLeader());
      await busy();
      const expire = async () => (await cluster.awaitLeader()).runtime.clock.jumpWall(61_000);
      expect(await commitAfter(cluster, db, expire)).toEqual({ outcome: 'conflict', isReadAgain: true });
    },
  );
});

describe.each([1, 3])('callers that commit at the same time on %i stores', (stores) => {
  /** Each of eight clients begins and reads, and then commits after a pause of its own. */
  async function race(
    cluster: TestCluster,
    round: number,
    body: (tx: Tx, caller: number) => Promise<void>,
    dbs: Client[],
  ) {
    const begin = async (db: Client, caller: number) => {
      const tx = await db.begin(serializable);
      await body(tx, caller);
      return tx;
    };
    const open = await cluster.run(Promise.all(dbs.map(begin)));
    const commit = async (tx: Tx, caller: number) => {
      if (round > 0) await cluster.clock.timers.sleep(((caller * 5) % 8) * round * 0.1);
      return outcomeOf(tx.commit());
    };
    return (await cluster.run(Promise.all(open.map(commit)))).sort();
  }
  const callers = [0, 1, 2, 3, 4, 5, 6, 7];
  const oneWins = ['committed', ...callers.slice(1).map(() => 'conflict')];

  test.each([
    ['write skew', (tx: Tx, prefix: string) => tx.getMany(callers.map((one) => `${prefix}${one}`))],
    ['phantom', (tx: Tx, prefix: string) => countOf(tx.scan({ start: prefix, end: `${prefix}~` }))],
  ])('leave no %s, and exactly one of them wins', async (_, look) => {
    await using cluster = await TestCluster.start(stores);
    const methods: string[] = [];
    const dbs = callers.map((caller) => clientOf(cluster, `client ${caller}`, { through: listing(methods) }));
    for (let round = 0; round < 10; round += 1) {
      const body = async (tx: Tx, caller: number) => {
        await look(tx, `${round}/`);
        tx.put(`${round}/${caller}`, 'mine');
      };
      expect(await race(cluster, round, body, dbs)).toEqual(oneWins);
      expect(await cluster.run(dbs[0]!.transaction((tx) => countOf(tx.scan())))).toBe(round + 1);
    }
    expect(methods).not.toContain('KvValidateReads');
  });

  test('all commit if they only read the same key and range', async () => {
    await using cluster = await TestCluster.start(stores);
    const dbs = callers.map((caller) => clientOf(cluster, `client ${caller}`));
    const body = async (tx: Tx, caller: number) => {
      await Promise.all([tx.get('workspace'), countOf(tx.scan({ start: 'm', end: 'p' }))]);
      tx.put(`post ${caller}`, 'mine');
    };
    expect(await race(cluster, 0, body, dbs)).toEqual(callers.map(() => 'committed'));
  });
});

test('a scan of other keys has not read the collections between its bounds', async () => {
  await using cluster = await TestCluster.start(3);
  const db = clientOf(cluster, 'client');
  let isOver = false;
  const writing = async (key: string) => {
    while (!isOver) await db.collection('notes').put(key, 1);
  };
  const writers = Promise.all(['a', 'b', 'c', 'd'].map(writing));
  for (let round = 0; round < 10; round += 1) {
    const tx = await cluster.run(db.begin(serializable));
    tx.put('count', String(await cluster.run(countOf(tx.scan()))));
    await cluster.run(tx.commit());
  }
  isOver = true;
  await cluster.run(writers);
});

test.each([
  ['nothing', async () => {}],
  ['a change of the leader', async (cluster: TestCluster) => cluster.crash(await cluster.awaitLeader())],
  ['a split among the reads', (cluster: TestCluster) => split(cluster, 'n')],
])('a commit whose answer is lost stands, after a change of what it has read and %s', async (_, meanwhile) => {
  await using cluster = await TestCluster.start(3);
  const other = clientOf(cluster, 'other');
  let loseAnswer: (() => void) | undefined;
  const through = losingFirstAnswer(
    'KvPrewrite',
    () =>
      new Promise<void>((resolve) => {
        loseAnswer = resolve;
      }),
  );
  const tx = await cluster.run(prepared(clientOf(cluster, 'client', { through })));
  const outcome = outcomeOf(tx.commit());
  await cluster.until('the leader has committed', () => loseAnswer !== undefined);
  await cluster.run(Promise.all([write(other, 'a'), write(other, 'o'), write(other, 'b', 'later')]));
  await meanwhile(cluster);
  loseAnswer?.();
  expect(await cluster.run(outcome)).toBe('committed');
  expect(await cluster.run(read(other, 'b'))).toBe('later');
});

describe.each([
  { changed: 'z', outcome: 'committed' },
  { changed: 'a', outcome: 'conflict' },
  { changed: 'o', outcome: 'conflict' },
])('a change of $changed', ({ changed, outcome }) => {
  async function commitAfter(
    cluster: TestCluster,
    meanwhile: () => Promise<unknown>,
    through?: Parameters<typeof listing>[1],
  ) {
    const methods: string[] = [];
    const other = clientOf(cluster, 'other');
    const tx = await cluster.run(prepared(clientOf(cluster, 'client', { through: listing(methods, through) })));
    await cluster.run(write(other, changed));
    await meanwhile();
    methods.length = 0;
    expect(await cluster.run(outcomeOf(tx.commit()))).toBe(outcome);
    expect(await cluster.run(read(other, 'b'))).toBe(outcome === 'committed' ? 'mine' : undefined);
    return [...new Set(methods)];
  }

  test('is judged by the next leader in one step', async () => {
    await using cluster = await TestCluster.start(3);
    const methods = await commitAfter(cluster, async () => cluster.crash(await cluster.awaitLeader()));
    expect(methods).not.toContain('KvValidateReads');
  });

  test('is judged by the client after a split of which it has not heard', async () => {
    await using cluster = await TestCluster.start(3);
    const methods = await commitAfter(cluster, () => split(cluster, 'n'));
    expect(methods).toContain('KvValidateReads');
  });

  test('is judged by the client where a leader has not checked the reads', async () => {
    await using cluster = await TestCluster.start(1);
    const through = intercepting('KvPrewrite', (send, _count, request) => {
      expect(request).toMatchObject({ reads: { keys: [Buffer.from('a')] } });
      Object.assign(request as object, { reads: undefined });
      return send();
    });
    const methods = await commitAfter(cluster, async () => {}, through);
    expect(methods).toEqual(outcome === 'committed' ? twoPhases : expect.arrayContaining(['KvValidateReads']));
  });
});

describe('a request that the library does not send', () => {
  async function send(cluster: TestCluster, fields: Partial<kvrpcpb.PrewriteRequest>) {
    const { logical, physical } = cluster.scheduler.allocateTimestamps(1);
    const key = Buffer.from('b');
    const mutations = [kvrpcpb.Mutation.create({ key, value: key })];
    const whole = {
      mutations,
      primaryLock: key,
      startVersion: timestampOf(physical, logical),
      lockTtl: 3_000,
      ...fields,
    };
    return cluster.run(
      new ProtocolClient(cluster, 'sender').send(clusterKeyOf(key), tinykvpb.TinyKv.kvPrewrite, whole),
    );
  }

  test.each(['tryOnePc', 'useAsyncCommit'])('is refused with reads beside %s', async (field) => {
    await using cluster = await TestCluster.start(1);
    await cluster.sleep(1_000);
    const outcome = await send(cluster, { reads: { keys: [], ranges: [] }, [field]: true });
    expect(outcome).toMatchObject({ cause: { message: expect.stringContaining('reads: cannot be combined') } });
  });

  test('only locks if a range goes beyond the region', async () => {
    await using cluster = await TestCluster.start(1);
    await split(cluster, 'n');
    await cluster.sleep(1_000);
    const ranges = [{ startKey: Buffer.from('m'), endKey: Buffer.from('p') }];
    const outcome = await send(cluster, { reads: { keys: [], ranges } });
    expect(outcome).toMatchObject({ response: { errors: [], regionError: undefined, onePcCommitTs: 0n } });
  });
});
