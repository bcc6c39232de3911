import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import type { Runtime } from '@flotilla/runtime';
import { wholeNumber } from '../whole-number.ts';
import { type LargeRequest, largeRequests } from './large-requests.ts';
import { MeasuredNode } from './measured-node.ts';

/** The text of `--help`. */
export const largeRequestsUsage = `usage: npm run chaos -- large-requests [option ...]

Lists, compares, deletes and compacts many keys with one request each, and reads from the node's metrics how long its thread was held.
A request passes when that is within the limit. Run this on a quiet machine.

  --keys N       the number of keys (100000)
  --limit-ms N   the longest that the thread may be held (50)
  --help         this
`;

/** The size of a run. */
export interface LargeRequestsOptions {
  readonly keys: number;
  readonly limitMs: number;
}

/** Reads a command line: the options, or what is wrong with it. */
export function parseLargeRequestsOptions(
  args: readonly string[],
): LargeRequestsOptions | 'help' | { readonly complaint: string } {
  try {
    const { values } = parseArgs({
      args: [...args],
      options: { keys: { type: 'string' }, 'limit-ms': { type: 'string' }, help: { type: 'boolean' } },
    });
    if (values.help === true) return 'help';
    return {
      keys: wholeNumber('--keys', values.keys, 1) ?? 100_000,
      limitMs: wholeNumber('--limit-ms', values['limit-ms'], 1) ?? 50,
    };
  } catch (error) {
    return { complaint: (error as Error).message };
  }
}

/** Resolves with whether every request has passed. */
export async function runLargeRequests(
  { keys, limitMs }: LargeRequestsOptions,
  _runtime: Runtime,
  say: (line: string) => void,
): Promise<boolean> {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-large-requests-'));
  say(`== requests about ${keys} keys; the node's log is in ${directory} until all have passed`);
  const node = await MeasuredNode.start(directory);
  let filledBy: LargeRequest['fill'] | undefined;
  let failed = 0;
  for (const { deletes, fill, name, prepare, send } of largeRequests) {
    if (filledBy !== fill) await fill(node, keys);
    await prepare?.(node);
    const { heldMs, tookMs } = await node.measure(() => send(node));
    filledBy = deletes ? undefined : fill;
    const isShort = heldMs <= limitMs;
    if (!isShort) failed += 1;
    say(`${isShort ? 'ok  ' : 'FAIL'} ${name} held the thread for ${Math.round(heldMs)} of ${Math.round(tookMs)} ms`);
  }
  await node.close();
  if (failed === 0) rmSync(directory, { recursive: true, force: true });
  say(`${largeRequests.length - failed} passed, ${failed} failed`);
  return failed === 0;
}
