import { SimulatedWorld, silentLogger } from '@flotilla/runtime';
import { expect, it } from 'vitest';
import { standardDurations } from '../src/durations.ts';
import { Startup } from '../src/node/startup.ts';

it('asks a silent peer at once when it is first listed, and otherwise after growing pauses', async () => {
  const world = new SimulatedWorld(1);
  const askedAtMs: number[] = [];
  const call = (): Promise<never> => {
    askedAtMs.push(world.nowMs);
    return Promise.reject(new Error('refused'));
  };
  const startup = new Startup({
    sources: [{ addresses: ['peer:1'], isOwnZone: true }],
    network: { call },
    runtime: world.createRuntime('node', silentLogger),
    durations: standardDurations,
    onCopied: () => {},
    onLateCopy: () => {},
  });
  await startup.run();
  for (const listed of ['other:1', 'peer:1', 'peer:1', 'peer:1']) {
    startup.hurry([listed]);
    await world.advance(1_500);
  }
  startup.stop();
  await world.advance(60_000);
  expect(askedAtMs).toEqual([0, 1_000, 1_500, 5_500]);
});
