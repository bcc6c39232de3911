// The contract's cases about time run by the real clock, and one of them needs a node to start within 6 s. So `npm test -- --soak`
// runs this file while no other tests compete for the cores.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

const cases = new URL('../../../../shared/conformance/discovery', import.meta.url);

test.skipIf(!existsSync(cases))(
  'real nodes keep to the contract that lies beside the checkout',
  () => {
    const runner = fileURLToPath(new URL('./conformance.mjs', import.meta.url));
    const { stdout, stderr } = spawnSync(process.execPath, [runner], { encoding: 'utf8' });
    expect(`${stderr}${stdout}`).toMatch(/\n[1-9]\d* passed, 0 failed\n$/);
  },
  600_000,
);
