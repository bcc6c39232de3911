import { join } from 'node:path';
import type { Engine } from '@flotilla/engine';
import { type errorpb, type metapb, raft_cmdpb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import type { CommandResult } from '../command-result.ts';
import { invalidRequest, machineNotHere, serverIsBusy } from '../region-error.ts';
import { CacheFile } from './cache-file.ts';
import { refusalAfterThrow } from './call-answer.ts';
import { MachineKinds } from './machine-kinds.ts';
import { createMachineReader, MachineReplica, type ReplicaSubscription } from './machine-replica.ts';
import { notesFile } from './notes-file.ts';
import type { MachineCache, MachineNotes, RegionMachineKind, RegionMachineList } from './region-machine.ts';

/** The services of the store that its machines use. */
export interface RegionMachinesOptions {
  readonly kinds: RegionMachineList;
  readonly kvEngine: Engine;
  readonly runtime: Runtime;
  /** Runs a command of the store's own; always answers. */
  readonly execute: (request: raft_cmdpb.RaftCmdRequest) => Promise<CommandResult>;
  /** Why a region's replica here cannot keep a subscriber up to date, if it cannot. */
  readonly refusalToFollow?: ((regionId: number) => errorpb.Error | undefined) | undefined;
}

/** The outcome of a request to follow a machine. */
export type SubscribeOutcome =
  | { readonly type: 'subscribed'; readonly subscription: ReplicaSubscription }
  | { readonly type: 'refused'; readonly error: errorpb.Error };

/**
 * The machines of a store's replicas. The apply worker makes and ends them, because it alone knows which data are there;
 * the raft worker reads them, on the same thread.
 */
export class RegionMachines {
  readonly kinds: MachineKinds;
  readonly #options: RegionMachinesOptions;
  readonly #replicas = new Map<number, MachineReplica>();
  /** The writes of notes and caches that are under way. None of them rejects. */
  readonly #fileWrites = new Set<Promise<void>>();
  #isClosed = false;

  constructor(options: RegionMachinesOptions) {
    this.#options = options;
    this.kinds = new MachineKinds(options.kinds);
  }

  /** The machine of a region's replica here, when the region's range is a machine's. */
  get(regionId: number): MachineReplica | undefined {
    return this.#replicas.get(regionId);
  }

  /** Creates the machine of a region whose data are in place, if the region's range is a machine's, and starts loading it. */
  attach(region: metapb.Region): MachineReplica | undefined {
    const kind = this.kinds.ofRegion(region);
    if (kind === undefined) return undefined;
    this.detach(region.id);
    const { kvEngine, runtime } = this.#options;
    const replica: MachineReplica = new MachineReplica(kind, {
      regionId: region.id,
      reader: createMachineReader(kvEngine, kind),
      notes: this.#notesOf(region.id),
      cache: this.#cacheOf(region.id, () => this.get(region.id) === replica),
      runtime,
      propose: (payload) => this.#propose(region, kind, payload),
    });
    this.#replicas.set(region.id, replica);
    return replica;
  }

  /** Ends the machine of a region whose replica, or whose data, are about to go. */
  detach(regionId: number): void {
    this.#replicas.get(regionId)?.close();
    this.#replicas.delete(regionId);
  }

  /** Follows the machine that the key belongs to, if its replica here can be followed. */
  subscribe(key: Uint8Array, payload: Uint8Array): SubscribeOutcome {
    const kind = this.kinds.ofKey(key);
    if (kind === undefined) return refused(invalidRequest('key', 'no machine of this store has the key'));
    const [regionId = 0, replica] = [...this.#replicas].find(([, one]) => one.kind.name === kind.name) ?? [];
    if (replica === undefined) return refused(machineNotHere(kind.name));
    if (!replica.isReady) return refused(serverIsBusy(`the machine ${kind.name} is being loaded`));
    let subscription: ReplicaSubscription;
    try {
      subscription = replica.subscribe(payload);
    } catch (error) {
      return refused(refusalAfterThrow(error, this.#options.runtime));
    }
    const refusal = subscription.needsNoLeader === true ? undefined : this.#options.refusalToFollow?.(regionId);
    if (refusal === undefined) return { type: 'subscribed', subscription };
    subscription.close();
    return refused(refusal);
  }

  /** Sends all subscribers elsewhere: the store is about to end. */
  endSubscriptions(): void {
    for (const replica of this.#replicas.values()) replica.endSubscriptions();
  }

  close(): void {
    for (const regionId of [...this.#replicas.keys()]) this.detach(regionId);
    this.#isClosed = true;
  }

  /** Resolves when the writes of files that the machines have begun are over. After `close` the machines begin no more. */
  async filesWritten(): Promise<void> {
    await Promise.all(this.#fileWrites);
  }

  #notesOf(regionId: number): MachineNotes | undefined {
    const { path } = this.#options.kvEngine;
    if (path === undefined) return undefined;
    const file = notesFile(join(path, `machine-${regionId}.notes`));
    return { read: () => file.read(), write: (notes) => this.#writeFile(() => file.write(notes)) };
  }

  #cacheOf(regionId: number, isCurrent: () => boolean): MachineCache | undefined {
    const { kvEngine, runtime } = this.#options;
    if (kvEngine.path === undefined) return undefined;
    const path = join(kvEngine.path, `machine-${regionId}.cache`);
    const file = new CacheFile({ path, regionId, kvEngine, logger: runtime.logger, isCurrent });
    return { read: () => file.read(), write: (pieces) => this.#writeFile(() => file.write(pieces)) };
  }

  async #writeFile(write: () => Promise<void>): Promise<void> {
    if (this.#isClosed) return;
    const written = write();
    this.#fileWrites.add(written);
    await written;
    this.#fileWrites.delete(written);
  }

  /** A machine's region is never split, so the epoch version that the machine was created with stays valid. */
  async #propose(region: metapb.Region, kind: RegionMachineKind, payload: Uint8Array): Promise<Uint8Array | undefined> {
    const call = raft_cmdpb.CallRequest.create({ key: kind.range.start, payload });
    const { id: regionId, regionEpoch } = region;
    const { response } = await this.#options.execute(
      raft_cmdpb.RaftCmdRequest.create({
        header: raft_cmdpb.RaftRequestHeader.create({ regionId, regionEpoch }),
        requests: [raft_cmdpb.Request.create({ cmdType: raft_cmdpb.CmdType.Call, call })],
      }),
    );
    return response.header?.error === undefined ? response.responses[0]?.call?.payload : undefined;
  }
}

function refused(error: errorpb.Error): SubscribeOutcome {
  return { type: 'refused', error };
}
