import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { findCases } from '../src/find-cases.ts';
import { replay } from '../src/replay.ts';

// Reference data that is kept beside the checkout, not in it.
const folder = fileURLToPath(new URL('../../../../shared/conformance/scheduler', import.meta.url));
const isPresent = existsSync(folder);

test.skipIf(!isPresent)(
  'the reference data beside the checkout comes out as expected',
  async () => {
    const cases = await findCases([folder]);
    expect(cases.length).toBeGreaterThan(0);
    for (const { path, type, content } of cases) expect(await replay(type, content), path).toBeUndefined();
  },
  600_000,
);
