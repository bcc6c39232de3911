import type { Runtime } from '@flotilla/runtime';
import { createWaitNotice, type RememberedMembers, renewMember } from '@flotilla/server';
import type { CleanupStack } from '../cleanup-stack.ts';
import type { StorageNodeConfig } from '../config.ts';
import { type DataDirectory, openDataDirectory } from '../data-directory.ts';
import { updateMarker } from '../marker.ts';
import { toNodeError } from '../node-error.ts';
import type { ReadinessProbe } from '../readiness-probe.ts';
import { knownEndpoints, type SchedulerLink } from '../scheduler-link.ts';
import type { WaitListener } from '../start-wait.ts';
import { type FoundDamage, manualRefusalOf, type NodePart, refusalOf } from './found-damage.ts';
import type { HealingState } from './healing-state.ts';
import { lockStore } from './set-aside.ts';
import { giveUpStore } from './store-renewal.ts';

/** The parts of a starting node that its renewal needs. */
export interface RenewalContext {
  readonly config: StorageNodeConfig;
  readonly runtime: Runtime;
  readonly signal: AbortSignal;
  readonly cleanup: CleanupStack;
  readonly probe: ReadinessProbe;
  readonly healing: HealingState;
  readonly onWait?: WaitListener | undefined;
}

/** The steps that a start takes for damage which an earlier start or run has found. Without such damage they do nothing. */
export class RenewalSteps {
  readonly #context: RenewalContext;
  readonly #members: RememberedMembers;
  #directory: DataDirectory;
  #unlockStore = (): void => {};

  constructor(context: RenewalContext, directory: DataDirectory, members: RememberedMembers) {
    this.#context = context;
    this.#directory = directory;
    this.#members = members;
  }

  /** The data directory as the steps so far have left it. */
  get directory(): DataDirectory {
    return this.#directory;
  }

  /**
   * Refuses damage that no cluster can heal, before anything is changed, and locks a damaged store.
   *
   * @throws {NodeError} `damagedData` or `directoryInUse`.
   */
  async begin(): Promise<void> {
    const { cleanup, healing, probe } = this.#context;
    const { member, store } = healing.damage;
    for (const damage of [member, store]) if (damage !== undefined) this.#admit(damage);
    if (member !== undefined || store !== undefined) probe.phase = 'healing';
    if (store === undefined) return;
    const { directory, unlock } = await lockStore(this.#directory);
    cleanup.push('the lock of the damaged store', unlock);
    this.#unlockStore = unlock;
    // Another process may have renewed the store between the failed opening and the lock.
    if (directory.identity.storeId !== this.#directory.identity.storeId) {
      throw manualRefusalOf(store, 'another process has changed its directory', this.#place);
    }
    // The scheduler's database is opened next, and its values may get checksums.
    await updateMarker(directory.path, {});
  }

  /** Replaces a damaged member of the scheduler, as far as the node can before it joins again. */
  async renewMember(address: string): Promise<void> {
    const { config, healing, runtime, signal } = this.#context;
    const damage = healing.damage.member;
    if (damage === undefined) return;
    const { identity, schedulerPath: path } = this.#directory;
    const members = this.#members;
    const endpoints = knownEndpoints(config, members);
    const contact = { clusterId: identity.clusterId, address, endpoints, runtime, signal };
    using _wait = this.#waitFor('member');
    await renewMember({ ...contact, path, damage, members, onWait: this.#noticeOf('member') }).catch(
      (error: unknown) => {
        throw toNodeError(`${damage.message}. The damaged member cannot be replaced`, error);
      },
    );
    healing.damage.member = undefined;
    this.#context.probe.waitsFor = undefined;
  }

  /** Sets a damaged store aside. The directory is ready for a new store then. */
  async renewStore(address: string, link: SchedulerLink): Promise<void> {
    const { healing, runtime, signal } = this.#context;
    const damage = healing.damage.store;
    if (damage === undefined) return;
    const directory = this.#directory;
    using _wait = this.#waitFor('store');
    await giveUpStore({ directory, damage, link, address, runtime, signal, onWait: this.#noticeOf('store') });
    healing.damage.store = undefined;
    this.#context.probe.waitsFor = undefined;
    this.#directory = await openDataDirectory(directory.path);
    this.#unlockStore();
  }

  get #place() {
    return { dataDir: this.#directory.path, storeId: this.#directory.identity.storeId };
  }

  #admit(damage: FoundDamage): void {
    const { config, healing, runtime } = this.#context;
    const { path } = this.#directory;
    if (knownEndpoints(config, this.#members).length === 0) {
      throw refusalOf(damage, 'it knows no other member of the scheduler', path);
    }
    if (damage.part === 'member' && this.#members.record.isIndispensable === true) {
      throw refusalOf(damage, 'the scheduler has no majority without its member', path);
    }
    if (config.renewal === 'off') throw manualRefusalOf(damage, 'it runs with --renewal off', this.#place);
    if (!healing.admitRenewal(damage)) {
      throw manualRefusalOf(
        damage,
        'it was renewed several times within an hour, and its disk may be failing',
        this.#place,
      );
    }
    runtime.logger.error(
      `${damage.message}. The node replaces its ${names[damage.part]} once the cluster can do without it`,
    );
  }

  #waitFor(part: NodePart): Disposable | undefined {
    const { onWait, probe } = this.#context;
    return onWait?.(
      () => `a cluster that can do without its damaged ${names[part]}; ${probe.waitsFor ?? 'none has answered yet'}`,
    );
  }

  #noticeOf(part: NodePart): (reason: string) => void {
    const { probe, runtime } = this.#context;
    const notice = createWaitNotice(
      `the node keeps its damaged ${names[part]} until the cluster can do without it; if the other nodes cannot come back, stop this ` +
        `one and run "flotilla check --data-dir ${this.#directory.path}"`,
      runtime,
    );
    return (reason) => {
      probe.waitsFor = reason;
      notice(reason);
    };
  }
}

const names: Readonly<Record<NodePart, string>> = { store: 'store', member: 'member of the scheduler' };
