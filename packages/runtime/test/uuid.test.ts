import { expect, test } from 'vitest';
import { createSeededRandom, createSystemRuntime, nextUuid, silentLogger, uuidText } from '../src/index.ts';

test('UUIDs have version 7 and their time, and rise through a full millisecond and a clock that is set back', () => {
  let wallMs = 0x017f22e279b0;
  const runtime = { clock: { wallMs: () => wallMs, monotonicMs: () => 0 }, random: createSeededRandom(1) };
  const texts = Array.from({ length: 5_000 }, () => uuidText(nextUuid(runtime)));
  wallMs -= 60_000;
  texts.push(uuidText(nextUuid(runtime)));
  expect(texts[0]).toMatch(/^017f22e2-79b0-7000-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/);
  expect(texts.at(-1)).toMatch(/^017f22e2-79b1-7/);
  expect(texts.filter((text, at) => text <= (texts[at - 1] ?? ''))).toEqual([]);
});

test('processes with the same time and the same seed of 32 bits make different UUIDs', () => {
  const ofProcess = () => ({
    ...createSystemRuntime({ logger: silentLogger }),
    clock: { wallMs: () => 1, monotonicMs: () => 0 },
    random: createSeededRandom(1),
  });
  expect(nextUuid(ofProcess())).not.toEqual(nextUuid(ofProcess()));
});
