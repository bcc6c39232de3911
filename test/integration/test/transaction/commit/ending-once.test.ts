import { TestCluster } from '@flotilla/test-harness';
import { expect, test } from 'vitest';
import { clientOf } from '../text-client.ts';

async function afterContinuations(count: number): Promise<void> {
  for (let passed = 0; passed < count; passed += 1) await undefined;
}

test('of a commit and a rollback or second commit that follows it at any moment, exactly one succeeds', async () => {
  await using cluster = await TestCluster.start(1);
  const db = clientOf(cluster, 'client');
  const notes = db.collection<number>('notes');
  const race = async (second: 'commit' | 'rollback', delay: number) => {
    const key = `${second}/${delay}`;
    const tx = await db.begin();
    tx.in(notes).put(key, delay);
    const ends = [tx.commit(), afterContinuations(delay).then(() => tx[second]())];
    const [isCommitted, hasSecondSucceeded] = (await Promise.allSettled(ends)).map(
      ({ status }) => status === 'fulfilled',
    );
    expect(hasSecondSucceeded, key).toBe(!isCommitted);
    expect(await notes.has(key), key).toBe(isCommitted || second === 'commit');
  };
  await cluster.run(notes.put('first', 0));
  for (let delay = 0; delay < 12; delay += 1) {
    await cluster.run(race('rollback', delay));
    await cluster.run(race('commit', delay));
  }
});
