// Commands read a stopped node through the real store, which alone knows what open locks and expiries mean. A private copy of the node
// becomes a cluster of one for that.
import { createRawClient } from '@flotilla/client';
import { embeddedMarkerFields, nodeFormats, schedulerMarksKey, writeDirectoryMarker } from '@flotilla/engine';
import { collectionPrefix, entriesPrefix, indexRowsPrefix, type KeyRange, overlap, prefixEnd } from '@flotilla/region';
import { silentLogger } from '@flotilla/runtime';
import { decodeMarks, timestampAfterLoss } from '@flotilla/scheduler';
import { clusterKeyOf, createTransactionClient } from '@flotilla/transaction';
import { identifyDirectory } from '../check/data-directory.ts';
import { markedDatabases } from '../check/replace-directory.ts';
import { timeAfterCommits } from '../check/salvage.ts';
import type { DataAccess, ReadKeys } from '../cluster-connection.ts';
import type { CommandContext } from '../command-context.ts';
import { userKeys } from '../key-range-text.ts';
import { rawAccess } from '../raw-access.ts';
import { withPrivateStore } from './private-store.ts';
import { refuseIncomplete } from './range-report.ts';
import { type Remains, withRemains } from './remains.ts';
import { beginSuccessor } from './successor.ts';

/** Runs `work` with the data of directories that are not in use, and leaves the directories as they are. */
export async function withDirectoryData<T>(
  context: CommandContext,
  paths: readonly string[],
  read: ReadKeys,
  work: (data: DataAccess) => Promise<T>,
): Promise<T> {
  const directories = await Promise.all(paths.map(identifyDirectory));
  return withRemains(context, directories, 'query', async (remains) => {
    const ranges = remains.ranges.filter((range) => rangesOf(read).some((needed) => overlap(range, needed)));
    refuseIncomplete(context, { ranges, stores: remains.stores }, 'nothing was read');
    return withCopyOpen(context, await makeClusterOfCopy(context, remains), work).catch((error: unknown) => {
      // A read that meets damage names the file.
      if (Error.isError(error)) error.message = remains.stores[0].copy.aboutOriginal(error.message);
      throw error;
    });
  });
}

function rangesOf(read: ReadKeys): readonly KeyRange[] {
  if (read === 'raw') {
    const startKey = userKeys.inner(new Uint8Array(0));
    return [{ startKey, endKey: prefixEnd(startKey) }];
  }
  const prefixes = read === 'collections' ? [entriesPrefix] : [collectionPrefix(read.collection)];
  if (read !== 'collections' && read.isByIndex === true) prefixes.push(indexRowsPrefix(read.collection));
  return prefixes.map((prefix) => ({ startKey: clusterKeyOf(prefix), endKey: clusterKeyOf(prefixEnd(prefix)) }));
}

/** Resolves with the path of a directory that has all data. Its timestamps have leapt, so that no lock of a former transaction is waited for. */
async function makeClusterOfCopy(context: CommandContext, remains: Remains): Promise<string> {
  const { gather, scheduler, stores } = remains;
  const { interrupt: signal, runtime } = context;
  const [first] = stores;
  const { copy } = first;
  await gather();
  const nowMs = runtime.clock.wallMs();
  // The scheduler of `open()` has given out every timestamp in its directory, so its mark spares the search for the latest commit.
  // The scheduler's own database may be older than the data. The mark that the raft log has kept never is.
  const isAlone = stores.length === 1 && first.directory.kind === 'embedded' && first.hasLog;
  const marks = isAlone ? (await copy.open('log')).getSync(schedulerMarksKey) : undefined;
  const lastMs =
    marks === undefined
      ? await timeAfterCommits(context, first, scheduler)
      : Math.max(decodeMarks(marks).timestampMarkMs, scheduler?.timestampMarkMs ?? 0, Math.floor(nowMs));
  await copy.discard('log');
  await copy.discard('scheduler');
  await beginSuccessor({
    ...(await markedDatabases(first)),
    schedulerEngine: await copy.open('scheduler'),
    timestampMs: timestampAfterLoss({ timestampMs: lastMs, atMs: nowMs }, nowMs),
    gcSafePointMs: scheduler?.gcSafePointMs ?? 0,
    leadHistory: scheduler?.leadHistory,
    runtime: { ...runtime, logger: silentLogger },
    signal,
  });
  await copy.closeAll();
  await writeDirectoryMarker(copy.path, nodeFormats, embeddedMarkerFields);
  return copy.path;
}

async function withCopyOpen<T>(
  context: CommandContext,
  dataDirectory: string,
  work: (data: DataAccess) => Promise<T>,
): Promise<T> {
  const { timeoutMs } = context.options;
  return withPrivateStore(dataDirectory, context.runtime, async (reach) => {
    const client = createRawClient({ ...reach, config: { requestTimeoutMs: timeoutMs } });
    const transactions = createTransactionClient({ ...reach, config: { timeoutMs } });
    try {
      const raw = rawAccess(reach.schedulerClient.clusterId, client, () => client);
      return await work({ ...raw, transactions: async () => transactions });
    } finally {
      await transactions.close();
      await client.close();
    }
  });
}
