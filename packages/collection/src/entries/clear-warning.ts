// A bound that is missing by mistake makes `clear` delete everybody's entries. Released programs have such bounds, so the call warns and goes on.
import type { ClientDependencies } from '@flotilla/txn-client';
import { timeOf } from '@flotilla/txn-format';
import { type CollectionCallOptions, shown } from '../call-options.ts';
import { shellWord } from '../shell-word.ts';
import { boundOptions } from './collection-shape.ts';
import { withinTime } from './timed-call.ts';

/** A read of the past has all commits of its millisecond, so the deletions have to wait for a later one. */
const pauseMs = 2;

/** Describes a range that is `undefined`, or its first bound that is present but empty. `equals` cannot widen a range. */
export function emptyBoundOf(range: object | undefined): string | undefined {
  if (range === undefined) return 'the range undefined';
  for (const name in boundOptions) {
    if (name === 'equals' || !(name in range)) continue;
    const bound = (range as Readonly<Record<string, unknown>>)[name];
    const hasLength = typeof bound === 'string' || Array.isArray(bound) || ArrayBuffer.isView(bound);
    if (bound === undefined || (hasLength && (bound as ArrayLike<unknown>).length === 0))
      return `${name}: ${shown(bound)}`;
  }
  return undefined;
}

/** Warns with the commands that bring back what is deleted after this has resolved. */
export async function warnOfClear(
  deps: ClientDependencies,
  collection: string,
  bound: string,
  limits: CollectionCallOptions,
): Promise<void> {
  const now = await withinTime(deps, limits, (time) => time.timestamp(deps.timestamps));
  const at = new Date(timeOf(now, deps.timestamps.leadAt(now))).toISOString();
  const place = `cleared.ndjson --in ${shellWord(collection)}`;
  const text =
    `clear of collection ${shown(collection)} was given ${bound}, and may delete more than was meant. ` +
    'Select by equals, leave the bound out, or write clear() for all entries. ' +
    `To undo this while old versions are kept, run \`flotilla export ${place} --at ${at}\` and then \`flotilla load ${place}\`, ` +
    'with --data-dir for a directory. That also undoes later changes of these entries, and drops their expiries.';
  process.emitWarning(text, { type: 'FlotillaWarning', code: 'FLOTILLA_CLEAR_BOUND' });
  await deps.runtime.timers.sleep(pauseMs);
}
