import { expect, test } from 'vitest';
import { poll, type Runtime, repeat, retry, retryPolicies, SimulatedWorld } from '../src/index.ts';

/** Plays a loop to its end. `note` records the time of an attempt. */
async function play(run: (runtime: Runtime, note: () => number) => Promise<unknown>) {
  const world = new SimulatedWorld(1);
  const times: number[] = [];
  const ended = run(world.createRuntime('loop'), () => times.push(world.nowMs)).then(
    (result) => ({ result, error: undefined, atMs: world.nowMs, times }),
    (error: unknown) => ({ result: undefined, error, atMs: world.nowMs, times }),
  );
  await world.runUntilIdle();
  return ended;
}

function abortingAt({ timers }: Runtime, atMs: number): AbortSignal {
  const controller = new AbortController();
  timers.after(atMs, () => controller.abort('stop'));
  return controller.signal;
}

const policy = retryPolicies.change;

test('poll doubles its pauses up to the bound, and takes 0 for a result', async () => {
  const outcome = await play((runtime, note) => poll(runtime, { policy }, () => note() === 7 && 0));
  expect(outcome).toMatchObject({ result: 0, times: [0, 20, 60, 140, 300, 500, 700] });
});

test('poll looks a last time at the end of its time', async () => {
  const outcome = await play((runtime, note) => poll(runtime, { policy, timeoutMs: 100 }, () => note() < 0));
  expect(outcome).toEqual({ result: undefined, error: undefined, atMs: 100, times: [0, 20, 60, 100] });
});

test('retry ends with a success, also one without a value, or with the failure that is refused', async () => {
  const failUntil = (last: number, refused: number) =>
    play((runtime, note) =>
      retry(runtime, { policy, mayRetry: (_error, failures) => failures < refused }, async (attempt) => {
        if (note() < last) throw attempt;
      }),
    );
  expect(await failUntil(3, 9)).toMatchObject({ error: undefined, times: { length: 3 } });
  expect(await failUntil(9, 2)).toMatchObject({ error: 2, times: { length: 2 } });
});

test('retry shortens its pauses by chance, and throws the latest failure before its time is over', async () => {
  const { atMs, error, times } = await play((runtime, note) =>
    retry(runtime, { policy: retryPolicies.outage, timeoutMs: 5_000, mayRetry: () => true }, () =>
      Promise.reject(note()),
    ),
  );
  expect(error).toBe(times.length);
  expect(times.length).toBeGreaterThan(11);
  expect(atMs).toBeGreaterThanOrEqual(4_500);
  expect(atMs).toBeLessThan(5_000);
});

test('a signal ends a pause at once, and keeps retry from beginning', async () => {
  const looking = await play((runtime) => poll(runtime, { policy, signal: abortingAt(runtime, 30) }, () => false));
  expect(looking).toMatchObject({ error: 'stop', atMs: 30 });
  const plan = { policy, signal: AbortSignal.abort('stop'), mayRetry: () => true };
  expect(await play((runtime, note) => retry(runtime, plan, async () => note()))).toMatchObject({
    error: 'stop',
    times: [],
  });
});

test('repeat runs until its signal aborts, or a round is the last', async () => {
  const aborted = await play((runtime, note) =>
    repeat(runtime, { firstPauseMs: 5, pauseMs: 100, signal: abortingAt(runtime, 250) }, note),
  );
  expect(aborted).toMatchObject({ error: undefined, atMs: 250, times: [5, 105, 205] });
  const { signal } = new AbortController();
  const done = await play((runtime, note) =>
    repeat(runtime, { pauseMs: () => 7, signal }, () => note() === 2 && 'done'),
  );
  expect(done).toMatchObject({ atMs: 7, times: [0, 7] });
});
