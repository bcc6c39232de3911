import { expect, test } from 'vitest';
import { ProgressRounds, requestsPerRound } from '../../src/etcd/progress-rounds.ts';

test('gives up a round that is not answered, and asks again', () => {
  const rounds = new ProgressRounds(0);
  expect(rounds.dueAtMs).toBe(250);
  rounds.begin(250);
  // The member has no answer while a watch is catching up.
  expect(rounds.dueAtMs).toBe(750);
  rounds.begin(750);
  for (let answer = 1; answer < requestsPerRound; answer += 1) expect(rounds.answered(7n, 800)).toBeUndefined();
  expect(rounds.answered(7n, 800)).toBe(7n);
});

test('believes no round during which the stream has brought events, and waits for quiet before the next', () => {
  const rounds = new ProgressRounds(0);
  rounds.begin(250);
  rounds.disturb(260);
  for (let answer = 1; answer <= requestsPerRound; answer += 1) expect(rounds.answered(7n, 270)).toBeUndefined();
  expect(rounds.dueAtMs).toBe(510);
});
