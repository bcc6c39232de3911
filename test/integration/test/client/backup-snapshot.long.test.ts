import { type BackupSnapshot, createRawClient, type RawClient, type StoreChannels } from '@flotilla/client';
import { flotillapb } from '@flotilla/protocol';
import { type SimulatedClient, TestCluster, type TestNode } from '@flotilla/test-harness';
import { describe, expect, it } from 'vitest';

/** In the order in which each round writes them; regions end between them. */
const keys = ['t', 'c', 'p', 'a', 'x'] as const;

const { readCut } = flotillapb.Backups;
const broken = { type: 'broken', cause: new Error('the connection was lost') } as const;

type Outcome = Awaited<ReturnType<StoreChannels['attempt']>>;
/** Stands between a client and the stores. */
type Meddle = (method: unknown, request: unknown, send: () => Promise<Outcome>) => Promise<Outcome>;

/** Numbers as writers have them, and how far each number may have come. */
interface Rounds {
  readonly writer: string;
  /** Of the last round that has begun, and of the last one that was acknowledged whole. */
  begun: number;
  done: number;
}

/** Writes one key after the other, each only when the one before is acknowledged; a reader would never see a later key ahead. */
async function writeInTurn(client: SimulatedClient, rounds: Rounds, isOver: () => boolean): Promise<void> {
  while (!isOver()) {
    rounds.begun += 1;
    for (const key of keys) await client.put(`${key}/${rounds.writer}`, String(rounds.begun));
    rounds.done = rounds.begun;
  }
}

async function contentOf(snapshot: BackupSnapshot): Promise<Map<string, number>> {
  const found = new Map<string, number>();
  for await (const { pairs } of snapshot.pages()) {
    for (const { key, value } of pairs) {
      expect(found.has(Buffer.from(key).toString())).toBe(false);
      found.set(Buffer.from(key).toString(), Number(Buffer.from(value).toString()));
    }
  }
  return found;
}

describe('a consistent snapshot of the cluster', () => {
  it('tells a fifth caller of the limit of four at once, and serves that caller when one has ended', async () => {
    await using cluster = await TestCluster.start(3, { seed: 1 });
    const taker = createTaker(cluster);
    const four: BackupSnapshot[] = [];
    while (four.length < 4) four.push(await cluster.run(taker.takeCut(), 60_000));
    const refusal = await cluster.run(
      taker.takeCut().catch((error: unknown) => error),
      1_000,
    );
    expect(refusal).toMatchObject({ code: 'unavailable', message: expect.stringMatching(/4 backups .* limit/) });
    await cluster.run(four[0]!.close(), 60_000);
    expect(await cluster.run(taker.takeCut(), 60_000)).toBeDefined();
  });

  for (const seed of [1, 2, 3]) {
    it(`has no write without those that were acknowledged before it was sent, from seed ${seed}`, async () => {
      await using cluster = await TestCluster.start(3, { seed, syncMs: { min: 0, max: 5 } });
      const patient = { requestTimeoutMs: 300_000, retryUnknownWrites: true, maxAttempts: 10_000 };
      const taker = createTaker(cluster);
      for (const splitKey of ['b', 'd', 'q', 'u']) await cluster.orders.split(splitKey);
      spreadLeaders(cluster, 0);
      await cluster.world.advance(1_000);
      const writers = ['one', 'two'].map((writer): Rounds => ({ writer, begun: 0, done: 0 }));
      let isOver = false;
      const writing = writers.map((rounds) =>
        writeInTurn(cluster.createClient(rounds.writer, patient), rounds, () => isOver),
      );
      const random = cluster.world.random.fork('blows');
      let whole = 0;
      for (let snapshots = 0; snapshots < 10; snapshots += 1) {
        const before = writers.map(({ done }) => done);
        const mend = strike(cluster, random.integer(0, 3), random.integer(0, 2));
        const snapshot = await cluster.run(taker.takeCut(), 200_000);
        const after = writers.map(({ begun }) => begun);
        await cluster.world.advance(random.integer(0, 500));
        const found = await cluster.run(contentOf(snapshot), 60_000).catch(() => undefined);
        await cluster.run(snapshot.close(), 60_000);
        await mend();
        // A store that crashed has taken its part with it.
        if (found === undefined) continue;
        whole += 1;
        for (const [position, { writer }] of writers.entries()) {
          const numbers = keys.map((key) => found.get(`${key}/${writer}`) ?? 0);
          expect(numbers).toEqual([...numbers].sort((left, right) => right - left));
          expect((numbers[0] as number) - (numbers.at(-1) as number)).toBeLessThanOrEqual(1);
          expect(numbers.at(-1)).toBeGreaterThanOrEqual(before[position] as number);
          expect(numbers[0]).toBeLessThanOrEqual(after[position] as number);
        }
      }
      isOver = true;
      await cluster.run(Promise.all(writing), 300_000);
      expect(whole).toBeGreaterThan(5);
    });
  }
});

describe('snapshots that overlap', () => {
  async function takeAfterPut(cluster: TestCluster, value: string, meddle?: Meddle): Promise<BackupSnapshot> {
    await cluster.put('key', value);
    return cluster.run(createTaker(cluster, meddle).takeCut());
  }

  it('have each its own moment', async () => {
    await using cluster = await TestCluster.start(3, { seed: 1 });
    const [first, second] = [await takeAfterPut(cluster, '1'), await takeAfterPut(cluster, '2')];
    expect((await cluster.run(contentOf(first))).get('key')).toBe(1);
    expect((await cluster.run(contentOf(second))).get('key')).toBe(2);
  });

  it('do not end with one whose reader has gone', async () => {
    await using cluster = await TestCluster.start(3, { seed: 1 });
    let isGone = false;
    await takeAfterPut(cluster, '1', async (_method, _request, send) => (isGone ? broken : send()));
    isGone = true;
    const second = await takeAfterPut(cluster, '2');
    await cluster.world.advance(90_000);
    expect((await cluster.run(contentOf(second))).get('key')).toBe(2);
  });
});

describe('the reader of a snapshot', () => {
  const all = 'a'.repeat(8) + 'b'.repeat(8) + 'c'.repeat(8);

  /** Reads 4 MB of each of three stores, and pauses after the first page. Gives the first letters of the keys. */
  async function readWithPause(pauseMs: number, meddle?: Meddle): Promise<string> {
    await using cluster = await TestCluster.start(3, { seed: 1 });
    for (const splitKey of ['b', 'c']) await cluster.orders.split(splitKey);
    const writer = cluster.createClient('writer');
    for (const letter of 'abc') {
      for (let at = 0; at < 8; at += 1) await cluster.run(writer.put(`${letter}${at}`, 'x'.repeat(530_000)));
    }
    spreadLeaders(cluster, 0);
    await cluster.world.advance(1_000);
    const snapshot = await cluster.run(createTaker(cluster, meddle).takeCut(), 200_000);
    const read = async (): Promise<string> => {
      let letters = '';
      for await (const { pairs } of snapshot.pages()) {
        await cluster.clock.timers.sleep(letters === '' ? pauseMs : 500);
        letters += pairs.map(({ key }) => Buffer.from(key).toString()[0]).join('');
      }
      return letters;
    };
    return await cluster.run(read(), pauseMs + 120_000);
  }

  it('gets all of it, although the stores are asked for no page for over a minute', async () => {
    const letters = await readWithPause(90_000);
    expect([...letters].sort().join('')).toBe(all);
  });

  it('gets each page once although answers are lost, the last ones too', async () => {
    const seen = new Set<string>();
    const letters = await readWithPause(0, async (method, request, send) => {
      const outcome = await send();
      const name = JSON.stringify(request);
      if (method !== readCut || seen.has(name)) return outcome;
      seen.add(name);
      return broken;
    });
    expect([...letters].sort().join('')).toBe(all);
  });

  it('gives up a store that stays silent', async () => {
    const reading = readWithPause(0, async (method, _, send) => (method === readCut ? broken : send()));
    await expect(reading).rejects.toThrow('was lost together with its snapshot');
  });

  it.skipIf(process.env['FLOTILLA_SOAK'] === '0')('loses it after more than ten minutes, and is told why', async () => {
    await expect(readWithPause(700_000)).rejects.toThrow('the target took nothing');
  });
});

/** A client whose requests reach the stores far apart, so that others write in between. */
function createTaker(cluster: TestCluster, meddle?: Meddle): RawClient {
  const through = (channels: StoreChannels): StoreChannels => ({
    attempt: async (storeId, method, request, signal, timeoutMs) => {
      await cluster.clock.timers.sleep(cluster.world.random.integer(0, 100));
      const send = () => channels.attempt(storeId, method, request, signal, timeoutMs);
      return (meddle?.(method, request, send) ?? send()) as ReturnType<typeof send>;
    },
    stream: (storeId, method, request) => channels.stream(storeId, method, request),
    doubt: (storeId) => channels.doubt(storeId),
    close: () => channels.close(),
  });
  const { channels, runtime, schedulerClient } = cluster.transactionClientOptions('taker', { through });
  const config = { keyPrefix: '', requestTimeoutMs: 120_000, attemptTimeoutMs: 1_000 };
  return createRawClient({ channels, runtime, schedulerClient, config });
}

/** What happens while the snapshot is taken: nothing, changes of leaders, a crash, a store that stands still. Returns what mends it. */
function strike(cluster: TestCluster, kind: number, position: number): () => Promise<unknown> {
  const node = cluster.nodes[position] as TestNode;
  if (kind === 1) spreadLeaders(cluster, position);
  if (kind === 2) {
    cluster.crash(node);
    return () => cluster.restart(node);
  }
  if (kind === 3) {
    cluster.pause(node);
    cluster.clock.timers.after(3_000, () => cluster.resume(node));
  }
  return async () => {};
}

/** Gives neighbours different leaders, so that each snapshot has parts of several stores. */
function spreadLeaders(cluster: TestCluster, shift: number): void {
  for (const [position, { region }] of cluster.scheduler.regions().entries()) {
    const { storeId } = cluster.nodes[(position + shift) % cluster.nodes.length] as TestNode;
    const target = region.peers.find((peer) => peer.storeId === storeId);
    if (target !== undefined) cluster.scheduler.transferLeader(region.id, target);
  }
}
