import { SimulatedWorld } from '@flotilla/runtime';
import { describe, expect, it } from 'vitest';
import { UsageError } from '../../src/cluster/options.ts';
import { parseLargeOptions } from '../../src/large/options.ts';
import { type KeyValueStore, Phase, type PhasePlan } from '../../src/large/phase.ts';
import { drawParts } from '../../src/large/picture.ts';
import { type PartResult, type Sample, verdictLines } from '../../src/large/report.ts';

const mib = 1024 * 1024;

describe('the options', () => {
  it('are the full sizes unless told otherwise', () => {
    expect(parseLargeOptions([])).toMatchObject({ parts: ['open', 'cluster', 'level'], gib: 10, clusterGib: 3 });
    expect(parseLargeOptions(['--only=level,open', '--gib', '.5'])).toMatchObject({
      parts: ['open', 'level'],
      gib: 0.5,
    });
  });

  it.each([
    [['--gib', '0'], '--gib: 0'],
    [['--seconds', '1e3'], '--seconds: 1e3'],
    [['--only', 'redis'], '--only: redis'],
    [['--only', 'baseline'], 'needs --baseline'],
    [['--baseline', 'nowhere'], 'nowhere is not a built checkout'],
    [['--out', 'nowhere/large.svg'], '--out'],
    [['--speed'], '--speed'],
  ])('refuse %j, naming it', (args, complaint) => {
    expect(() => parseLargeOptions(args)).toThrow(UsageError);
    expect(() => parseLargeOptions(args)).toThrow(complaint);
  });
});

describe('a phase', () => {
  const setUp = () => {
    const world = new SimulatedWorld(1);
    const runtime = world.createRuntime('bench');
    const values = new Map<string, Uint8Array>();
    const delay = { ms: 10 };
    const store: KeyValueStore = {
      put: (key, value) => runtime.timers.sleep(delay.ms).then(() => values.set(String(key), value)),
      get: (key) => runtime.timers.sleep(delay.ms).then(() => values.get(String(key))),
    };
    const begin = (name: PhasePlan['name'], limitMs: number): Phase => {
      const phase = new Phase(store, { name, keys: 40, callers: 4, limitMs }, runtime);
      void phase.run();
      return phase;
    };
    return { world, values, delay, begin };
  };

  it('loads each key once, and reports a pause while it lasts', async () => {
    const { begin, delay, values, world } = setUp();
    const load = begin('load', 60_000);
    await world.advance(15);
    delay.ms = 700;
    await world.advance(605);
    expect(load.report()).toMatchObject({ succeeded: 8, pauseMs: 600, isDone: false });
    delay.ms = 10;
    await world.advance(1_000);
    expect(load.report()).toMatchObject({ succeeded: 40, failed: 0, pauseMs: 700, slowestCallMs: 700, isDone: true });
    expect(values.size).toBe(40);
  });

  it('ends at its time limit, and counts a wrong value as a failed call', async () => {
    const { begin, values, world } = setUp();
    begin('load', 60_000);
    await world.advance(1_000);
    const right = begin('read', 100);
    await world.advance(1_000);
    expect(right.report()).toMatchObject({ succeeded: 40, failed: 0, elapsedMs: 100 });
    for (const value of values.values()) value.fill(0xff);
    const wrong = begin('read', 100);
    await world.advance(1_000);
    expect(wrong.report()).toMatchObject({ succeeded: 0, firstError: expect.stringContaining('has a wrong value') });
  });
});

const second = (calls: number, pauseMs = 20, memoryMib = 400): Sample => ({
  ms: 1_000,
  calls,
  pauseMs,
  anonymousBytes: memoryMib * mib,
});

function partOf(name: PartResult['name'], samples: Sample[], { failed = 0, restartMs = 900 } = {}): PartResult {
  const succeeded = samples.reduce((sum, { calls }) => sum + calls, 0);
  const counts = { succeeded, failed, firstError: undefined, slowestCallMs: 0, writtenBytes: 0 };
  const load = { ...counts, name: 'load', elapsedMs: samples.length * 1_000, samples } as const;
  return { name, wantedKeys: 300, restartMs, phases: [load] };
}

describe('the closing lines', () => {
  const wordsOf = (...parts: PartResult[]) => verdictLines(parts).map((line) => line.slice(0, 12).trim());
  const good = partOf('open', [second(100), second(100), second(100)]);

  it('state each figure as met or missed', () => {
    expect(wordsOf(good, partOf('level', [second(1, 9_000)]))).toEqual([...new Array(6).fill('met'), 'not measured']);
    const bad = partOf('cluster', [second(100), second(9, 501), second(9, 20, 600)], { failed: 1, restartMs: 5_000 });
    expect(wordsOf(bad)).toEqual(new Array(6).fill('MISSED'));
  });

  it('compare rates over what both have loaded', () => {
    const slowing = partOf('open', [second(200), second(50), second(50)]);
    const baseline = partOf('baseline', [second(150), second(50)]);
    expect(verdictLines([slowing, baseline]).at(-1)).toMatch(/^met .*200 against 100\/s/);
    expect(wordsOf(good, partOf('baseline', [second(300)])).at(-1)).toBe('MISSED');
  });
});

it('draws the pauses of all parts to one scale', () => {
  const picture = drawParts([partOf('open', [second(100, 50)]), partOf('level', [second(300, 100)])]);
  expect(picture).toContain('classic-level: load 300/s for 1 s');
  const heights = [...picture.matchAll(/H940" class="axis"\/>\n<polyline points="[\d.]+,([\d.]+)" class="pause"/g)];
  // The rows' floors are at 198 and 494, and a row is 70 high.
  expect(heights.map(([, y]) => y)).toEqual(['163.0', '424.0']);
});
