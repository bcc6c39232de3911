import { type KeyRange as DataRange, dataRanges, lockDirectory, rangesOverlap } from '@flotilla/engine';
import { type GatheredRange, gatherData, planGathering, type Survivor } from '@flotilla/raftstore';
import type { SchedulerDataSummary } from '@flotilla/scheduler';
import { explain } from '../check/check.ts';
import { withProgress } from '../check/check-progress.ts';
import type { DataDirectory } from '../check/data-directory.ts';
import { Examination } from '../check/examine.ts';
import { PrivateCopy } from '../check/private-copy.ts';
import { salvage } from '../check/salvage.ts';
import { type CommandContext, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';

/** What the directories of stopped processes hold of their cluster. Everything happens in private copies. */
export interface Remains {
  readonly clusterId: number;
  /** The directories with a store, in the order in which they were named. The first one's copy takes the data. */
  readonly stores: readonly [Examination, ...Examination[]];
  /** The scheduler's database that has come furthest. */
  readonly scheduler: SchedulerDataSummary | undefined;
  readonly ranges: readonly GatheredRange[];
  /** Brings the data of all ranges together in the first store's copy. */
  gather(): Promise<void>;
}

/** Examines the directories, and keeps them locked while `work` runs. For a `replacement` the first copy can take its directory's place. */
export async function withRemains<T>(
  context: CommandContext,
  directories: readonly DataDirectory[],
  purpose: 'replacement' | 'allData' | 'query',
  work: (remains: Remains) => Promise<T>,
): Promise<T> {
  const isReplacement = purpose === 'replacement';
  const examinations: Examination[] = [];
  const unlocks: (() => void)[] = [];
  const first = directories.find(({ kind }) => kind !== 'scheduler');
  try {
    for (const directory of directories) {
      await explaining(directory, async () => {
        const copy = await PrivateCopy.create(directory, context.runtime.clock, isReplacement && directory === first);
        const examination = new Examination(context, directory, copy, purpose !== 'query' || directories.length > 1);
        examinations.push(examination);
        await examination.run();
        if (isReplacement && examination.hasData) unlocks.push(await lockDirectory(copy.originalOf('kv')));
      });
    }
    return await explaining(first, async () => work(await remainsOf(context, examinations)));
  } finally {
    for (const unlock of unlocks) unlock();
    for (const { copy } of examinations) await copy.remove();
  }
}

async function explaining<T>(directory: DataDirectory | undefined, work: () => Promise<T>): Promise<T> {
  return work().catch((error: unknown) => {
    throw explain(error, directory?.path ?? 'the directory');
  });
}

async function remainsOf(context: CommandContext, examinations: readonly Examination[]): Promise<Remains> {
  const [first, ...others] = examinations.filter(({ directory }) => directory.kind !== 'scheduler');
  if (first === undefined) {
    const paths = examinations.map(({ directory }) => directory.path).join(', ');
    throw new CommandError(`no store is in ${paths}`, exitCode.usage, { hint: 'name the --data-dir of a node' });
  }
  const stores = [first, ...others] as const;
  const clusterId = checkOneCluster(stores, examinations);
  const survivors: Survivor[] = [];
  for (const examination of stores) {
    const { copy, hasLog, ident, replicas } = examination;
    const { replayed } = await salvage(context, examination, 'end');
    survivors.push({
      storeId: ident?.storeId ?? 0,
      kvEngine: await copy.open('kv'),
      raftEngine: hasLog ? await copy.open('log') : undefined,
      replicas,
      replayed,
    });
  }
  const planned = planGathering(survivors);
  const ranges = planned.map((range) => ({
    ...range,
    doubt: range.source && damageIn(range, stores) ? 'a file with its keys is damaged' : range.doubt,
  }));
  const schedulers = examinations.flatMap(({ scheduler }) => (scheduler?.clusterId === undefined ? [] : [scheduler]));
  return {
    clusterId,
    stores,
    scheduler: schedulers.sort((left, right) => (right.timestampMarkMs ?? 0) - (left.timestampMarkMs ?? 0))[0],
    ranges,
    gather: () =>
      withProgress(context, 'bringing the data together', (onProgress) =>
        gatherData(survivors, ranges, {
          onProgress: (bytes) => onProgress(bytes, undefined),
          signal: context.interrupt,
        }),
      ),
  };
}

/** Whether any store has lost some of the range's keys or log entries to damage. Its replica may have been the newest. */
function damageIn({ endKey, startKey }: GatheredRange, stores: readonly Examination[]): boolean {
  const touches = (keys: DataRange): boolean => dataRanges(startKey, endKey).some((own) => rangesOverlap(own, keys));
  return stores.some(({ findings }) =>
    findings.some(({ keys }) => keys === 'any' || (keys !== 'none' && touches(keys))),
  );
}

function checkOneCluster(stores: readonly Examination[], all: readonly Examination[]): number {
  for (const [position, { directory, ident }] of stores.entries()) {
    if (ident === undefined) {
      throw new CommandError(`${directory.path} holds no store that can be read`, exitCode.badData, {
        hint: 'leave it out; flotilla check --data-dir tells what is wrong with it',
      });
    }
    const twin = stores
      .slice(0, position)
      .find((other) => other.ident?.storeId === ident.storeId && other.ident.clusterId === ident.clusterId);
    if (twin !== undefined) {
      throw new CommandError(
        `${twin.directory.path} and ${directory.path} both hold store ${ident.storeId}; name the newer one only`,
        exitCode.usage,
      );
    }
  }
  const clusterId = stores[0]?.ident?.clusterId ?? 0;
  for (const { directory, ident, scheduler } of all) {
    const other = ident?.clusterId ?? scheduler?.clusterId ?? clusterId;
    if (other === clusterId) continue;
    const text = `${stores[0]?.directory.path} belongs to cluster ${clusterId}, and ${directory.path} to cluster ${other}`;
    throw new CommandError(text, exitCode.usage);
  }
  return clusterId;
}
