import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClusterRecords, type RestoreSource } from '@flotilla/archive';
import type { ClusterReach } from '@flotilla/client/routing';
import { schedulerpb } from '@flotilla/protocol';
import { type Runtime, runBounded } from '@flotilla/runtime';
import { type CollectionView, createTransactionClient, type IndexCopy, indexCopiesIn } from '@flotilla/transaction';
import { type CommandContext, CommandError } from '../../command-context.ts';
import { exitCode } from '../../exit-code.ts';
import { ProgressDisplay } from '../../load/progress-display.ts';
import { withPrivateStore } from '../../recover/private-store.ts';
import { byteCollection } from '../byte-collection.ts';
import { collectionRecords } from './collection-records.ts';

/** A collection as it was at one moment. */
export interface SavedCollection {
  readonly entries: CollectionView<Uint8Array, Uint8Array>;
  readonly count: number;
  readonly indexes: readonly IndexCopy[];
}

/** A moment of a backup's database: the physical part up to which commits count, and the time by which entries have expired. */
export interface SavedMoment {
  readonly physicalMs: number;
  readonly timeMs: number;
}

/** The moment whose records an archive gives. */
export function endOfArchive({ timeMs, timestampMs }: RestoreSource['header']): SavedMoment {
  return { physicalMs: timestampMs, timeMs };
}

/** Which collection of a backup is wanted, and as of which moment. */
export interface SavedPlace {
  readonly source: RestoreSource;
  readonly name: string;
  readonly moment: SavedMoment;
}

/** Longer than any lock lives, so that no read waits for a transaction of the backup. */
const afterBackupMs = 48 * 3_600_000;
const pagesAtOnce = 4;
/** A page of a scan may have to pass many deleted keys. */
const timeoutMs = 600_000;

/** Loads a collection of a backup into a store in the temporary directory, and runs `work` once the whole backup has been verified. */
export async function withSavedCollection<T>(
  context: CommandContext,
  place: SavedPlace,
  work: (saved: SavedCollection) => Promise<T>,
): Promise<T> {
  const runtime = withClockFrom(context.runtime, place.source.header.timestampMs + afterBackupMs);
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-restore-'));
  let isLoaded = false;
  let source: RestoreSource;
  try {
    return await withPrivateStore(directory, runtime, async (reach) => {
      await load(context, place, reach);
      isLoaded = true;
      // The private scheduler has seen none of the backup's timestamps, so it is told the one moment that is read.
      const { physicalMs, timeMs } = place.moment;
      const stretch = schedulerpb.LeadStretch.create({ tick: physicalMs, timeMs, standsStill: true });
      reach.schedulerClient.getLeadHistory = async () => [stretch];
      const client = createTransactionClient({ ...reach, config: { timeoutMs } });
      try {
        const snapshot = await client.snapshot({ at: new Date(place.moment.timeMs), signal: context.interrupt });
        const entries = snapshot.in(byteCollection(client, place.name));
        return await work({
          entries,
          count: await entries.count(),
          indexes: await indexCopiesIn(snapshot, place.name),
        });
      } finally {
        await client.close();
      }
    });
  } catch (error) {
    if (isLoaded) throw error;
    source = await place.source.alternativeAfter(error);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
  // A restore is known by its moment, so other files serve only if they have the same one.
  if (source.header.timeMs !== place.source.header.timeMs) throw movedError(source);
  return withSavedCollection(context, { ...place, source, moment: endOfArchive(source.header) }, work);
}

async function load(context: CommandContext, { name, source }: SavedPlace, reach: ClusterReach): Promise<void> {
  const records = new ClusterRecords(reach);
  const done = { records: 0, bytes: 0, totalBytes: source.bytes };
  using _display = new ProgressDisplay(context, () => done);
  await runBounded(collectionRecords(source, name), pagesAtOnce, async ({ cf, offset, pairs }) => {
    context.interrupt.throwIfAborted();
    done.bytes = offset;
    if (pairs.length > 0) await records.put(cf, pairs, context.interrupt);
    done.records += pairs.length;
  }).finally(() => records.close());
}

function movedError({ header }: RestoreSource): CommandError {
  return new CommandError('a file that this moment needs is damaged', exitCode.badData, {
    hint: `the archive can be restored with --at ${new Date(header.timeMs).toISOString()}`,
  });
}

function withClockFrom(runtime: Runtime, startMs: number): Runtime {
  const monotonicMs = (): number => runtime.clock.monotonicMs();
  const beganMs = monotonicMs();
  return { ...runtime, clock: { monotonicMs, wallMs: () => startMs + Math.floor(monotonicMs() - beganMs) } };
}
