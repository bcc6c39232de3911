import { expect, it } from 'vitest';
import { type HeldPoll, PollBoard } from '../src/registry/poll-board.ts';
import type { PollRequest } from '../src/wire/discovery-request.ts';

function poll(poller: string, differences: Partial<PollRequest> = {}): HeldPoll<string> {
  const apps = ['cart', 'stock'].map((appid) => ({ appid, known: 1n }));
  const request = { type: 'poll', env: 'dev', zone: '', isSingle: false, takesDeltas: false, apps, poller } as const;
  return { request: { ...request, ...differences }, reply: poller, untilMs: 0 };
}

function woken(board: PollBoard<string>, appid: string): string[] {
  return board.releaseFor('dev', appid, 'east').map(({ polls }) => [...polls].map(({ reply }) => reply).join(' '));
}

it('groups only polls that get the same answer, and wakes each once', () => {
  const board = new PollBoard<string>();
  const apps = ['cart', 'stock'].map((appid) => ({ appid, known: 2n }));
  const others = [poll('delta', { takesDeltas: true }), poll('newer', { apps }), poll('west', { zone: 'west' })];
  for (const each of [poll('a'), poll('b'), ...others]) board.hold(each);
  expect(woken(board, 'cart')).toEqual(['a b', 'delta', 'newer']);
  expect(woken(board, 'stock')).toEqual([]);
  expect(board.releaseEnded().map(({ reply }) => reply)).toEqual(['west']);
});

it('keeps the rest of a group when one poll leaves, and forgets a group without polls', () => {
  const board = new PollBoard<string>();
  const [first, lone] = [poll('a'), poll('lone', { takesDeltas: true })];
  for (const each of [first, lone, poll('b')]) board.hold(each);
  expect([first, first, lone].map((each) => board.release(each))).toEqual([true, false, true]);
  expect(woken(board, 'cart')).toEqual(['b']);
  expect(board.size).toBe(0);
});
