import { MemoryEngine } from '@flotilla/engine';
import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { HashPace } from '../../src/consistency/hash-pace.ts';

test('a hash goes on when its thread stands still between two looks at the clock', async () => {
  const world = new SimulatedWorld(1);
  const { timers } = world.createRuntime('store');
  let looks = 0;
  const pace = new HashPace({ clock: { wallMs: () => 0, monotonicMs: () => 600 * looks++ }, timers }, 1_000);
  const pairs = [{ key: Buffer.alloc(1), value: Buffer.alloc(999) }];
  const paid = pace.pay(pairs, new MemoryEngine().snapshot(), new AbortController().signal);
  await Promise.all([expect(paid).resolves.toBeUndefined(), world.advance(1_000)]);
});
