import { describe, expect, it } from 'vitest';
import { runBounded, SimulatedWorld, silentLogger } from '../src/index.ts';

describe.each(['a synchronous', 'an asynchronous'])('runBounded over %s source', (kind) => {
  /** Works on items that take as many milliseconds as they say, two at once; returns what happened, in order. */
  async function play(items: readonly (number | Error)[], outcomeOf: (ms: number) => unknown = () => undefined) {
    const world = new SimulatedWorld(1);
    const { timers } = world.createRuntime('node', silentLogger);
    const events: string[] = [];
    function* source(): Generator<number> {
      try {
        for (const item of items) {
          if (item instanceof Error) throw item;
          yield item;
        }
      } finally {
        events.push('closed');
      }
    }
    async function* later(): AsyncGenerator<number> {
      yield* source();
    }
    const work = async (ms: number, index: number): Promise<unknown> => {
      events.push(`+${index}`);
      await timers.sleep(ms);
      events.push(`-${index}`);
      return outcomeOf(ms);
    };
    void runBounded(kind === 'a synchronous' ? source() : later(), 2, work, (all) => all.join(' and ')).then(
      () => events.push('done'),
      (error) => events.push(error),
    );
    expect(events).toEqual(kind === 'a synchronous' ? ['+0', '+1'] : []);
    await world.runUntilIdle(1_000);
    return events.join(' ');
  }

  it('begins an item whenever one ends', async () => {
    expect(await play([50, 10, 10, 10])).toBe('+0 +1 -1 +2 -2 +3 -3 closed -0 done');
  });

  it('stops at `false`, waits for begun work and closes the source', async () => {
    expect(await play([50, 10, 10], () => false)).toBe('+0 +1 -1 -0 closed done');
  });

  it('stops at a failure, and offers all failures', async () => {
    expect(await play([50, 10, 10], (ms) => Promise.reject(ms))).toBe('+0 +1 -1 -0 closed 10 and 50');
  });

  it('reports the failure of the source after begun work', async () => {
    expect(await play([50, 10, new Error('torn')])).toBe('+0 +1 -1 closed -0 Error: torn');
  });
});
