import { getEventListeners } from 'node:events';
import { describe, expect, it, vi } from 'vitest';
import {
  Deadline,
  type DeadlineErrors,
  type DeadlineLimits,
  firstAborted,
  SimulatedWorld,
  silentLogger,
  untilAborted,
} from '../src/index.ts';

const errors: Required<DeadlineErrors<string>> = {
  timeout: (limitMs) => `late after ${limitMs}`,
  cancelled: (reason) => `cancelled for ${reason}`,
};

function listenersOf(...controllers: AbortController[]): number {
  return controllers.flatMap(({ signal }) => getEventListeners(signal, 'abort')).length;
}

function setUp(limits: DeadlineLimits = {}) {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('node', silentLogger);
  const after = vi.spyOn(runtime.timers, 'after');
  const [caller, other] = [new AbortController(), new AbortController()];
  const all = { timeoutMs: 100, signal: caller.signal, others: [undefined, other.signal], ...limits };
  return { world, runtime, after, caller, other, deadline: new Deadline(runtime, all, errors) };
}

type Scene = ReturnType<typeof setUp>;

describe('Deadline', () => {
  describe.each([
    ['timeout', 'late after 100', ({ world }: Scene) => world.advance(1)],
    ['cancelled', 'cancelled for lunch', ({ caller }: Scene) => caller.abort('lunch')],
    ['other', 'closed', ({ other }: Scene) => other.abort('closed')],
    ['other', 'cancelled for AbortError: the call was ended', ({ deadline }: Scene) => deadline.end()],
    ['other', 'enough', ({ deadline }: Scene) => deadline.end('enough')],
  ])('ended by %s with "%s"', (by, reason, end) => {
    it('tells the listeners that have stayed, and later ones at once', async () => {
      const scene = setUp();
      const [left, stayed, late] = [vi.fn(), vi.fn(), vi.fn()];
      scene.deadline.onEnd(left)();
      expect(listenersOf(scene.caller, scene.other)).toBe(0);
      scene.deadline.onEnd(stayed);
      await scene.world.advance(99);
      await end(scene);
      scene.deadline.onEnd(late);
      expect([left, stayed, late].map(({ mock }) => mock.calls)).toEqual([[], [[reason]], [[reason]]]);
    });

    it.each([true, false])('keeps that end and leaves no listener; signal read before: %s', async (isArmed) => {
      const scene = setUp();
      const { deadline, world, caller, other } = scene;
      await world.advance(40);
      const signal = isArmed ? deadline.signal : undefined;
      await world.advance(59);
      expect([deadline.ended, deadline.spentMs, deadline.remainingMs]).toEqual([undefined, 99, 1]);
      await end(scene);
      expect(signal?.reason).toBe(isArmed ? reason : undefined);
      expect([deadline.endedBy, deadline.ended, listenersOf(caller, other)]).toEqual([by, reason, 0]);
      deadline.end('too late');
      await world.advance(100);
      expect([deadline.ended, deadline.signal.reason, deadline.remainingMs]).toEqual([reason, reason, 0]);
    });
  });

  it('has no timer and no listener until its signal is read, and none after its disposal', async () => {
    const { deadline, world, after, caller, other } = setUp();
    expect([deadline.ended, after.mock.calls.length, listenersOf(caller, other)]).toEqual([undefined, 0, 0]);
    const { signal } = deadline;
    expect([after.mock.calls.length, listenersOf(caller, other)]).toEqual([1, 2]);
    deadline.dispose();
    await world.advance(200);
    expect([signal.aborted, deadline.ended, listenersOf(caller, other)]).toEqual([false, undefined, 0]);
  });

  it('arms nothing after its disposal, without a limit, or when a signal has aborted already', () => {
    const [disposed, endless, given] = [setUp(), setUp({ timeoutMs: undefined }), setUp()];
    disposed.deadline.dispose();
    given.caller.abort('lunch');
    const scenes = [disposed, endless, given];
    expect(scenes.map(({ deadline }) => deadline.signal.reason)).toEqual([undefined, undefined, 'cancelled for lunch']);
    for (const { after } of scenes) expect(after).not.toHaveBeenCalled();
  });

  it('counts from an earlier start, and names the whole limit', async () => {
    const { runtime, world } = setUp();
    const startMs = runtime.clock.monotonicMs();
    await world.advance(70);
    const { signal } = new Deadline(runtime, { timeoutMs: 100, startMs });
    await world.advance(30);
    expect(signal.reason).toMatchObject({ name: 'TimeoutError', message: 'not done within 100 ms' });
  });

  it('lets work begin under a limit of 0', async () => {
    const { deadline, world } = setUp({ timeoutMs: 0 });
    expect(deadline.signal.aborted).toBe(false);
    await world.advance(0);
    expect(deadline.signal.reason).toBe('late after 0');
  });
});

describe('waits for signals', () => {
  it('untilAborted gives the outcome, or the error made of the reason', async () => {
    const caller = new AbortController();
    expect(await untilAborted(Promise.resolve(1), undefined)).toBe(1);
    await expect(untilAborted(Promise.reject('own'), caller.signal, errors.cancelled)).rejects.toBe('own');
    expect(listenersOf(caller)).toBe(0);
    const waiting = untilAborted(new Promise(() => {}), caller.signal, errors.cancelled);
    caller.abort('lunch');
    await expect(waiting).rejects.toBe('cancelled for lunch');
    await expect(untilAborted(new Promise(() => {}), caller.signal)).rejects.toBe('lunch');
  });

  it('firstAborted names the signal, and leaves the others alone', async () => {
    const [one, two] = [new AbortController(), new AbortController()];
    const first = firstAborted(one.signal, two.signal);
    two.abort();
    expect(await first).toBe(two.signal);
    expect(await firstAborted(one.signal, two.signal)).toBe(two.signal);
    expect(listenersOf(one, two)).toBe(0);
  });
});
