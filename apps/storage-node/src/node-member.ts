import type { Engine } from '@flotilla/engine';
import type { Runtime } from '@flotilla/runtime';
import { type Invitation, nodeMemberName, openMemberDatabase, type SchedulerMember } from '@flotilla/scheduler';
import { discardMember, type RememberedMembers, type SchedulerHost } from '@flotilla/server';
import type { CleanupStack } from './cleanup-stack.ts';
import type { StorageNodeConfig } from './config.ts';
import type { DataDirectory } from './data-directory.ts';
import type { DamageWatch } from './healing/damage-watch.ts';
import type { ReadinessProbe } from './readiness-probe.ts';

/** The parts of a node that its member of the scheduler needs. */
export interface NodeMemberOptions {
  readonly config: StorageNodeConfig;
  readonly directory: DataDirectory;
  readonly members: RememberedMembers;
  readonly watch: DamageWatch;
  readonly probe?: Pick<ReadinessProbe, 'hasSickDisk' | 'isStarved'> | undefined;
  readonly runtime: Runtime;
  readonly cleanup: CleanupStack;
  /** The process's place for a member. Its services are served where the node is reached. */
  readonly host: SchedulerHost;
  /** The marks of the scheduler that the node's store has kept. */
  readonly recordedMarks?: Uint8Array | undefined;
  /** Where the other nodes reach this one, as host:port. */
  readonly address: string;
}

/** The member of the scheduler in a node, with its database. Members come and go while the node runs. Calls must not overlap. */
export class NodeMember {
  readonly #options: NodeMemberOptions;
  #engine: Engine | undefined;

  constructor(options: NodeMemberOptions) {
    this.#options = options;
    options.cleanup.push('the scheduler', (hurry) => options.host.close(hurry).finally(() => this.#closeEngine()));
  }

  /** Opens the first member of a cluster, one that is invited, or the one that was there before. */
  async open(invitation?: Invitation): Promise<SchedulerMember> {
    const { address, config, directory, host, probe, recordedMarks, runtime, watch } = this.#options;
    this.#engine ??= await openMemberDatabase({ path: directory.schedulerPath }, runtime);
    const engine = this.#engine;
    const own = { name: nodeMemberName, address, config: { maxPeerCount: config.maxPeerCount } };
    const disk = { diskStallMs: config.diskStallMs, isDiskSick: () => probe?.hasSickDisk === true };
    const isStarved = () => probe?.isStarved === true;
    const member = await host.open({ ...own, ...disk, isStarved, engine, runtime, invitation, recordedMarks });
    watch.watchMember(member, engine);
    return member;
  }

  /** Closes a member that was removed from the scheduler, and deletes its database. */
  async discard(): Promise<void> {
    const { directory, host, members, runtime } = this.#options;
    const memberId = host.member?.memberId;
    await host.vacate();
    await this.#closeEngine();
    await discardMember(directory.schedulerPath, members);
    runtime.logger.info('this node no longer runs a member of the scheduler', { memberId });
  }

  async #closeEngine(): Promise<void> {
    const engine = this.#engine;
    this.#engine = undefined;
    await engine?.close();
  }
}
