import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { temporaryDirectory } from './databases.ts';

const program = `
  import { randomBytes } from 'node:crypto';
  import { closeSync, openSync } from 'node:fs';
  import { open } from ${JSON.stringify(new URL('../dist/main/index.js', import.meta.url))};
  const first = await open(process.argv[1]);
  await first.put('small', '1');
  const taken = [];
  try {
    for (;;) taken.push(openSync('/dev/null'));
  } catch {}
  const stopped = new AbortController();
  process.once('warning', () => stopped.abort());
  let written = 0;
  try {
    for (; written < 100; written += 1) await first.put('large ' + written, randomBytes(2e6), { signal: stopped.signal });
  } catch {}
  taken.forEach((descriptor) => closeSync(descriptor));
  await first.close();
  await using second = await open(process.argv[1]);
  console.log((await second.bytes.get('large ' + (written - 1))).length);`;

test.runIf(process.platform === 'linux')(
  'a store that cannot make its next file says why it stops, and opens again with its writes',
  async () => {
    const node = [process.execPath, '--input-type=module', '--eval', program, await temporaryDirectory()];
    const args = ['-c', 'ulimit -n 200 && exec "$@"', 'sh', ...node];
    expect(spawnSync('sh', args, { encoding: 'utf8', timeout: 120_000 })).toMatchObject({
      status: 0,
      stdout: '2000000\n',
      stderr: expect.stringMatching(/FLOTILLA_NODE_STOPPED.*opened again: .*too many open files/i),
    });
  },
);
