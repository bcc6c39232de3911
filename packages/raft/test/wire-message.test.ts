import { expect, test } from 'vitest';
import { draftMessage } from '../src/message-draft.ts';
import { fromWireMessage, isForwarded, toWireMessage } from '../src/wire-message.ts';

test.each(['MsgProp', 'MsgTransferLeader'] as const)('a %s that a follower passes on reaches the leader', (type) => {
  const entries = [{ type: 'normal', term: 0, index: 0, data: Uint8Array.of(1) } as const];
  const message = { ...draftMessage(type, 1), from: 2, entries };
  const wire = toWireMessage(message);
  const arrived = wire && fromWireMessage(wire);
  expect(arrived).toMatchObject({ type, to: 1, from: 2, entries });
  expect(arrived && isForwarded(arrived)).toBe(true);
});
