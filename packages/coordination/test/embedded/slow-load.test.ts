import { expect, it, onTestFinished, vi } from 'vitest';
import { MachineBackend } from '../../src/embedded/machine-backend.ts';
import { openEmbeddedCoordination } from '../../src/index.ts';
import { runAtOnce, Turns } from '../../src/machine/steps.ts';

it('opens although the load takes longer than a call may', async () => {
  onTestFinished(() => void vi.restoreAllMocks());
  const run = vi.spyOn(Turns.prototype, 'run');
  const realPing = MachineBackend.prototype.ping;
  const ping = vi.spyOn(MachineBackend.prototype, 'ping');
  // A new cluster has to make the machine's region first, which must not use up the time of the first call.
  ping.mockImplementationOnce(async function (this: MachineBackend, options) {
    await vi.waitUntil(() => run.mock.calls.length > 0, { timeout: 20_000 });
    return realPing.call(this, options);
  });
  let pingsDuringLoad = 0;
  // The first work of a machine is the index of its load, which is held up until a call has run out of time.
  run.mockImplementationOnce(async (steps) => {
    await vi.waitUntil(() => ping.mock.settledResults[0]?.type === 'rejected', { timeout: 20_000 });
    pingsDuringLoad = ping.mock.calls.length;
    return runAtOnce(steps);
  });
  await using backend = await openEmbeddedCoordination({ memory: true, timeoutMs: 200 });
  // No further call, with a time limit of its own, was made while the load went on.
  expect(pingsDuringLoad).toBe(1);
  expect(await backend.range({ key: Buffer.from('ship') }, { timeoutMs: 20_000 })).toMatchObject({ count: 0 });
});
