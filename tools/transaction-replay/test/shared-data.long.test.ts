import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { readCases } from '../src/case-file.ts';
import { replayCase } from '../src/replay.ts';

// Reference data that is kept beside the checkout, not in it.
const folder = fileURLToPath(new URL('../../../../shared/conformance/transaction', import.meta.url));

test.skipIf(!existsSync(folder))(
  'the reference cases beside the checkout are played without a difference',
  async () => {
    const files = await readCases([folder]);
    expect(files.length).toBeGreaterThan(0);
    expect(files.flatMap(({ problems }) => problems)).toEqual([]);
    for (const one of files.flatMap(({ cases }) => cases)) {
      expect(await replayCase(one), `${one.id}: ${one.title}`).toEqual({ type: 'passed' });
    }
  },
  120_000,
);
