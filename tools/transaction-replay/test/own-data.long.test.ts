import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { readCases } from '../src/case-file.ts';
import { replayCase } from '../src/replay.ts';

const folder = fileURLToPath(new URL('../../../packages/transaction/testdata', import.meta.url));
const cases = (await readCases([folder])).flatMap((file) => file.cases);

test.each(cases.map((one) => ({ id: one.id, title: one.title, one })))('$id: $title', async ({ one }) => {
  expect(await replayCase(one)).toEqual({ type: 'passed' });
});
