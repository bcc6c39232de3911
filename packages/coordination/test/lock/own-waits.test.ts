import { describe, expect, it } from 'vitest';
import { ConflictError, NotHeldError, ValidationError } from '../../src/index.ts';
import { LockWorld } from './lock-world.ts';

const mine = { owner: 'me' };

async function begin() {
  const w = await LockWorld.open();
  return { w, ...w.process('a'), others: w.process('b').locks };
}

describe('a re-entrant lock', () => {
  it('stays held however often an inner hold is released, or a released one is disposed of', async () => {
    const { w, locks } = await begin();
    const outer = await w.run(locks.acquireReentrant('k', mine));
    const inner = await w.run(locks.acquireReentrant('k', mine));
    await w.run(Promise.all([inner.release(), inner.release(), inner[Symbol.asyncDispose]()]));
    expect([outer.isHeld, outer.acquireCount()]).toEqual([true, 1]);
    const last = await w.run(locks.acquireReentrant('k', mine));
    await w.run(Promise.all([outer.release(), outer[Symbol.asyncDispose]()]));
    expect(last.acquireCount()).toBe(1);
    await w.run(last.release());
    expect(await w.keys()).toEqual([]);
  });
});

describe('a writer that asks for the read lock', () => {
  it('gets it, and lets readers in but no writer once it has released the write lock', async () => {
    const { w, locks, others } = await begin();
    const writing = await w.run(locks.acquireWriteLock('k', mine));
    const reader = others.acquireReadLock('k');
    const reading = await w.run(locks.acquireReadLock('k', mine));
    expect(await w.isOpen(reader, 20_000)).toBe(true);
    await w.run(writing.release());
    await w.run((await w.run(reader)).release());
    expect(await w.run(others.tryAcquire('k'))).toBeUndefined();
    await w.run(reading.release());
    expect(await w.keys()).toEqual([]);
  });

  it.each(['write', 'read'])('keeps a waiting writer out until both are released, the %s lock first', async (first) => {
    const { w, locks, others } = await begin();
    const writing = await w.run(locks.acquireWriteLock('k', mine));
    const writer = others.acquireWriteLock('k');
    await w.isOpen(writer, 1_000);
    const reading = await w.run(locks.acquireReadLock('k', mine));
    const [one, other] = first === 'write' ? [writing, reading] : [reading, writing];
    await w.run(one.release());
    expect(await w.isOpen(writer, 60_000)).toBe(true);
    expect([one.isHeld, other.isHeld]).toEqual([false, true]);
    await w.run(other.guardedPut('note', 'mine'));
    await w.run(other.release());
    expect((await w.run(writer, 1_000)).fencingToken).toBeGreaterThan(reading.fencingToken);
    expect(await w.leaseIds()).toHaveLength(1);
  });

  it('loses the read lock before a waiting writer enters, although its own lease is longer', async () => {
    const { w, locks, link, others } = await begin();
    const writing = await w.run(locks.acquireWriteLock('k', mine));
    const writer = others.acquireWriteLock('k');
    await w.isOpen(writer, 1_000);
    const reading = await w.run(locks.acquireReadLock('k', { ...mine, ttlMs: 600_000 }));
    await w.run(writing.release());
    link.isCut = true;
    expect(await w.run(writer.then(() => reading.signal.aborted))).toBe(true);
    await expect(reading.guardedPut('note', 'late')).rejects.toBeInstanceOf(NotHeldError);
  });

  it('waits like any reader if it releases the write lock before it has the read lock', async () => {
    const { w, locks, others } = await begin();
    const writing = await w.run(locks.acquireWriteLock('k', mine));
    const writer = others.acquireWriteLock('k');
    await w.isOpen(writer, 1_000);
    const reading = locks.acquireReadLock('k', mine);
    await w.run(writing.release());
    expect(await w.isOpen(reading, 20_000)).toBe(true);
    await w.run((await w.run(writer)).release());
    expect((await w.run(reading)).isHeld).toBe(true);
  });

  it('is known inside withLock, and other callers of the process are not', async () => {
    const { w, locks } = await begin();
    const reading = await w.run(locks.withLock('k', () => locks.acquireReadLock('k')));
    expect(reading.isHeld).toBe(true);
    await w.run(locks.acquireWriteLock('named', mine));
    await w.run(locks.acquireWriteLock('unnamed'));
    const strangers = [
      locks.acquireReadLock('named'),
      locks.acquireReadLock('named', { owner: 'you' }),
      locks.acquireReadLock('unnamed'),
    ];
    expect(await w.isOpen(Promise.race(strangers), 20_000)).toBe(true);
  });
});

describe('a wait that can never end', () => {
  it('is refused inside withLock of the same name, and leaves nothing behind', async () => {
    const { w, locks } = await begin();
    for (const call of [
      () => locks.withLock('k', () => {}),
      () => locks.withLock('between', () => locks.acquire('/k')),
      () => locks.acquireWriteLock('k'),
      () => locks.acquireReentrant('k', mine),
      () => locks.acquireAll(['a', 'k']),
    ]) {
      await expect(w.run(locks.withLock<unknown>('k', call))).rejects.toBeInstanceOf(ValidationError);
      expect(await w.keys()).toEqual([]);
    }
  });

  it('is refused for a reader that asks for the write lock', async () => {
    const { w, locks } = await begin();
    const reading = await w.run(locks.acquireReadLock('k', mine));
    await expect(w.run(locks.acquireWriteLock('k', mine))).rejects.toThrow('would wait for itself');
    await w.run(reading.release());
    await w.run(locks.acquireWriteLock('k', mine));
  });

  it('is refused for the one callback that would close a circle', async () => {
    const { w, locks, runtime } = await begin();
    const both = (first: string, second: string) =>
      locks.withLock(first, async () => {
        await runtime.timers.sleep(1_000);
        await locks.withLock(second, () => {});
      });
    const outcomes = await w.run(Promise.allSettled([both('a', 'b'), both('b', 'c'), both('c', 'a')]));
    expect(outcomes.filter(({ status }) => status === 'rejected')).toMatchObject([
      { reason: expect.any(ConflictError) },
    ]);
  });

  it('is not that of callers that only contend', async () => {
    const { w, locks, runtime } = await begin();
    const later: Promise<unknown>[] = [];
    let ended = 0;
    const work = async () => {
      await runtime.timers.sleep(1_000);
      ended += 1;
    };
    const start = () => {
      later.push(runtime.timers.sleep(2_000).then(() => locks.withLock('k', work)));
      later.push(locks.withLock('k', work, { owner: 'background' }));
      return work();
    };
    await w.run(
      Promise.all([locks.withLock('k', start, mine), locks.withLock('k', work, mine), locks.withLock('k', work)]),
    );
    await w.run(Promise.all(later));
    expect(ended).toBe(5);
  });
});
