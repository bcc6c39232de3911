import type { CommandCase, ReplayCase, SessionCase } from './case-file.ts';
import { playCommands } from './command-runner.ts';
import { checkEncoding } from './encoding-runner.ts';
import { NotationError } from './notation.ts';
import { playSession } from './session-runner.ts';

/** The outcome of a case. */
export type ReplayOutcome =
  | { readonly type: 'passed' }
  | { readonly type: 'failed'; readonly difference: string }
  | { readonly type: 'skipped'; readonly reason: string };

/** The features that cases may require; all are implemented. */
const features: ReadonlySet<string> = new Set([
  'heartBeat',
  'wait',
  'resolveKeys',
  'passLocks',
  'minCommit',
  'pessimistic',
  'async',
  'onePhase',
  'gc',
  'serializable',
  'staleRead',
]);

/** Plays one case. */
export async function replayCase(one: ReplayCase): Promise<ReplayOutcome> {
  const missing = one.needs?.find((feature) => !features.has(feature));
  if (missing !== undefined) return { type: 'skipped', reason: `needs ${missing}` };
  try {
    const difference = await play(one);
    return difference === undefined ? { type: 'passed' } : { type: 'failed', difference };
  } catch (error) {
    if (error instanceof NotationError) return { type: 'failed', difference: error.message };
    return { type: 'failed', difference: error instanceof Error ? (error.stack ?? error.message) : String(error) };
  }
}

async function play(one: ReplayCase): Promise<string | undefined> {
  if ('bytes' in one || 'ascending' in one) return checkEncoding(one);
  const { steps } = one as { readonly steps?: unknown };
  if (!Array.isArray(steps)) throw new NotationError('steps: must be a list');
  return typeof steps[0] === 'string' ? playSession(one as SessionCase) : playCommands(one as CommandCase);
}
