// A node that is alone, as that of `open` with `listen`, may always end before its periodic duties have their turn. In a cluster the
// duties pass to the nodes that stay.
import type { ArchiveSupervisor } from '@flotilla/archive/supervisor';
import type { RaftStore } from '@flotilla/raftstore';
import { type Closing, Deadline, poll, type Runtime, retryPolicies } from '@flotilla/runtime';
import { repeatVersionCollection, type VersionCollectionOptions } from '@flotilla/transaction';
import type { CleanupStack } from './cleanup-stack.ts';

/** By then the node leads its regions, and its archive reads their logs. */
const afterStartMs = 1_000;
/** A node that has run for so long has had its first collection of old versions. */
const longRunMs = 70_000;
/** The longest wait of a stop for one duty, and for the archive within that. */
const dutyMs = 750;
const logReadingMs = 400;
/** A stop with less time than this does not catch up. */
const leastStopMs = 5_000;

/** Has a sole node's store catch up soon after its start. Returns a function that catches up before a stop, if there is a need. */
export function tendShortRun(
  { cleanup, runtime }: { readonly cleanup: CleanupStack; readonly runtime: Runtime },
  { archive, store }: { readonly archive: ArchiveSupervisor; readonly store: RaftStore },
  collection: Omit<VersionCollectionOptions, 'isResponsible'>,
): (closing: Closing) => Promise<void> | undefined {
  const startedMs = runtime.clock.monotonicMs();
  const isAlone = (): boolean => {
    const regions = store.status();
    return regions.length > 0 && regions.every(({ region }) => region?.peers.length === 1);
  };
  const tendStore = async (signal: AbortSignal) => store.catchUp?.(signal, () => archive.finish(logReadingMs));
  const collect = (deadline: Deadline): Promise<void> =>
    new Promise((onCaughtUp) => {
      const stop = repeatVersionCollection({ ...collection, isResponsible: () => false, catchesUp: true, onCaughtUp });
      deadline.onEnd(() => void stop());
    });
  const briefly = async ({ signal }: Closing, duty: (deadline: Deadline) => Promise<void>): Promise<void> => {
    using deadline = new Deadline(runtime, { timeoutMs: dutyMs, signal });
    await Promise.race([duty(deadline), new Promise<void>((resolve) => deadline.onEnd(() => resolve()))]);
    deadline.end();
  };
  const beforeStop = async (closing: Closing): Promise<void> => {
    // The supervisor may not have looked for its archive yet.
    const isKnown = (): boolean =>
      archive.hasNoArchive || archive.status() !== undefined || runtime.clock.monotonicMs() - startedMs > afterStartMs;
    await poll(runtime, { policy: retryPolicies.inProcess, signal: closing.signal }, isKnown).catch(() => {});
    // An archive may still need the versions from before the start.
    if (archive.hasNoArchive) await briefly(closing, collect);
    await briefly(closing, ({ signal }) => tendStore(signal));
  };
  const timer = runtime.timers.after(afterStartMs, () => {
    if (isAlone()) void tendStore(new AbortController().signal);
  });
  cleanup.push('catching up', async () => timer.cancel());
  return (closing) => {
    const isShort = runtime.clock.monotonicMs() - startedMs < longRunMs;
    return isShort && closing.timeoutMs >= leastStopMs && isAlone() ? beforeStop(closing) : undefined;
  };
}
