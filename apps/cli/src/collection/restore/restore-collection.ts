import type { RestoreSource } from '@flotilla/archive';
import { type flotillapb, physicalAt, timeOfPhysical } from '@flotilla/protocol';
import { formatTime } from '@flotilla/runtime';
import { queueCollectionPrefix, unknownTimeText } from '@flotilla/transaction';
import { openRestoreSource, type SourceArguments } from '../../backup/open-source.ts';
import { type CommandContext, CommandError, withConnection } from '../../command-context.ts';
import { exitCode } from '../../exit-code.ts';
import { describeFailure } from '../../failure.ts';
import { counted, grouped, shortDuration } from '../../load/progress.ts';
import { refuseIfInternal } from '../internal-collection.ts';
import { CollectionRestore, type RestoreCounts, type RestorePlan } from './collection-restore.ts';
import { endOfArchive, type SavedMoment, withSavedCollection } from './saved-collection.ts';

/** The arguments of `restore --in`. */
export interface CollectionArguments {
  /** The collection in the source. */
  readonly in: string;
  /** Its name in the database; the same unless given. */
  readonly as?: string | undefined;
  readonly merge?: boolean | undefined;
  readonly replace?: boolean | undefined;
}

/** `restore SOURCE --in NAME`: brings one collection with its indexes into a database that is in use. */
export async function restoreCollection(
  context: CommandContext,
  args: CollectionArguments & SourceArguments,
): Promise<number> {
  const target = args.as ?? args.in;
  // The records of a queue agree with each other only as a whole.
  const isWholeQueue = args.merge !== true && [args.in, target].every((name) => name.startsWith(queueCollectionPrefix));
  if (!isWholeQueue) refuseIfInternal(target);
  const source = await openRestoreSource(context, args, { readsVersions: true });
  return restoreFrom(context, source, args).finally(() => source.close());
}

async function restoreFrom(
  context: CommandContext,
  source: RestoreSource,
  args: CollectionArguments & SourceArguments,
): Promise<number> {
  const { interrupt, runtime } = context;
  const beganMs = runtime.clock.monotonicMs();
  const { header, isArchive, notes } = source;
  // An archive has given the records of the moment already.
  const moment = isArchive ? endOfArchive(header) : momentOf(header, args.at);
  const at = formatTime(moment.timeMs);
  const plan: RestorePlan = {
    target: args.as ?? args.in,
    mode: args.replace === true ? 'replace' : args.merge === true ? 'merge' : 'refuse',
    origin: {
      clusterId: header.clusterId,
      collection: args.in,
      at,
      isReplacement: args.replace === true,
    },
  };
  let restore: CollectionRestore | undefined;
  try {
    const counts = await withConnection(context, async (connection) => {
      const begun = new CollectionRestore(context, await connection.transactions(), plan);
      restore = begun;
      await begun.checkTarget();
      await withSavedCollection(context, { source, name: args.in, moment }, async (saved) => {
        if (saved.count > 0 || saved.indexes.length > 0) return begun.run(saved);
        const text = `the source has no collection ${JSON.stringify(args.in)} as of ${at}`;
        throw new CommandError(text, exitCode.notFound);
      });
      return begun.counts;
    });
    for (const note of notes) context.terminal.writeError(`note: ${note}\n`);
    return await report(context, plan, counts, (runtime.clock.monotonicMs() - beganMs) / 1_000);
  } catch (cause) {
    const stopped = { message: 'stopped', exitCode: exitCode.interrupted };
    const failure = interrupt.aborted ? stopped : describeFailure(cause);
    if (restore?.isUnderWay !== true) {
      throw interrupt.aborted ? new CommandError('stopped; nothing was written', failure.exitCode, { cause }) : cause;
    }
    const text = `${failure.message}; collection ${JSON.stringify(plan.target)} is not whole yet`;
    const hint = `run the command again with --at ${plan.origin.at} to finish it`;
    throw new CommandError(text, failure.exitCode, { cause, hint });
  }
}

/** A backup also has the versions that its database still kept. */
function momentOf(header: flotillapb.BackupHeader, at: Date | undefined): SavedMoment {
  const { safePointMs, timestampMs } = header;
  const leadHistory = header.leadHistory?.stretches ?? [];
  const endMs = timeOfPhysical(leadHistory, timestampMs);
  const timeMs = at?.getTime() ?? endMs;
  if (timeMs === endMs) return { physicalMs: timestampMs, timeMs };
  if (timeMs > endMs) {
    const text = `the backup ends at ${formatTime(endMs)}, before ${formatTime(timeMs)}`;
    throw new CommandError(text, exitCode.notDone, { hint: 'without --at, the collection is restored as of that end' });
  }
  const physicalMs = physicalAt(leadHistory, timeMs);
  if (typeof physicalMs !== 'number') throw new CommandError(unknownTimeText(timeMs, physicalMs), exitCode.notDone);
  if (physicalMs < Math.min(safePointMs, timestampMs)) {
    const earliest = formatTime(timeOfPhysical(leadHistory, safePointMs));
    const text = `the backup has no versions of ${formatTime(timeMs)}: the earliest time in it is ${earliest}`;
    throw new CommandError(text, exitCode.notDone, { hint: 'use an earlier backup' });
  }
  return { physicalMs, timeMs };
}

async function report(
  { options, terminal }: CommandContext,
  { origin, target }: RestorePlan,
  counts: RestoreCounts,
  seconds: number,
): Promise<number> {
  const { deleted, expired, indexes, kept, refused, written } = counts;
  if (options.json) {
    const result = { done: 'restored', collection: target, at: origin.at, ...counts, seconds };
    await terminal.write(`${JSON.stringify(result)}\n`);
  } else {
    const parts = [`${counted(written, 'key')} written`];
    if (kept > 0) parts.push(`${grouped(kept)} there already`);
    if (deleted > 0) parts.push(`${grouped(deleted)} deleted before`);
    if (expired > 0) parts.push(`${grouped(expired)} expired since`);
    if (indexes > 0) parts.push(indexes === 1 ? '1 index' : `${indexes} indexes`);
    const what = `collection ${JSON.stringify(target)} as of ${origin.at}`;
    terminal.writeError(`restored ${what}: ${parts.join(', ')}, in ${shortDuration(seconds)}\n`);
  }
  if (refused === 0) return exitCode.ok;
  const text = `${grouped(refused)} of the entries and indexes could not be restored, because fields would not be unique`;
  throw new CommandError(text, exitCode.notDone, {
    hint: 'restore the collection under a new name with --as, and compare',
  });
}
