import type { Engine } from '@flotilla/engine';
import { metapb } from '@flotilla/protocol';
import { poll, type Runtime, retryPolicies } from '@flotilla/runtime';
import { SchedulerCore, SchedulerDataError, SchedulerMember } from '@flotilla/scheduler';
import { partOfCluster } from './node-refusals.ts';

/** The address of a store or a member that nobody can call. */
export const noAddress = '127.0.0.1:1';

/** The window is about as short as the start of a process, so that an opening after a crash seldom waits for it. */
const config = { maxPeerCount: 1, timestampWindowMs: 250 };

/**
 * Opens the scheduler of a cluster of one. `onOpen` receives what the caller has to close, after a failure too.
 *
 * @throws {EngineError} when the cluster has other stores or members; {SchedulerDataError} as the scheduler does.
 */
export async function openLocalScheduler(
  engine: Engine,
  runtime: Runtime,
  onOpen: (part: { close(): Promise<void> }) => void,
  directory = '',
  recordedMarks?: Uint8Array,
): Promise<SchedulerCore> {
  let core: SchedulerCore;
  try {
    core = await SchedulerCore.open({ engine, runtime, config, recordedMarks });
    onOpen(core);
  } catch (error) {
    if (!(error instanceof SchedulerDataError) || error.code !== 'formatVersionMismatch') throw error;
    // Once a storage node has run on the directory, the database has a layout that only a member may write to.
    const network = { send: async () => false };
    const member = await SchedulerMember.open({
      engine,
      runtime,
      config,
      recordedMarks,
      network,
      name: 'node',
      address: noAddress,
    });
    onOpen(member);
    core = await leadAlone(member, runtime, directory);
  }
  const stores = core.isBootstrapped ? core.getAllStores() : [];
  if (stores.filter(({ store }) => store.state !== metapb.StoreState.Tombstone).length > 1) {
    throw partOfCluster(directory);
  }
  return core;
}

/** The member may learn of others only from the end of its log, and would then wait for their votes for ever. */
function leadAlone(member: SchedulerMember, { timers }: Runtime, directory: string): Promise<SchedulerCore> {
  return poll({ timers }, { policy: retryPolicies.inProcess }, () => {
    if (member.isRemoved || member.members.length > 1) throw partOfCluster(directory);
    if (member.failure !== undefined) throw member.failure;
    return member.core;
  });
}
