import type { coordinationpb } from '@flotilla/protocol';
import type { MachineNotes } from '@flotilla/raftstore';
import type { Runtime } from '@flotilla/runtime';
import type { CoordinationMachineConfig } from './machine-config.ts';
import type { MvccStore } from './mvcc-store.ts';
import { Retention } from './retention.ts';

/** The parts of the machine that the upkeep uses. */
export interface UpkeepHost {
  readonly clock: Runtime['clock'];
  readonly notes?: MachineNotes | undefined;
  readonly store: () => MvccStore;
  /** Logs a command; resolves once it was applied, or was refused, or nobody knows. Never rejects. */
  propose(command: Partial<coordinationpb.Command>): Promise<void>;
}

/** The maintenance commands that a leader proposes by itself, other than lease expiry; one at a time. */
export class Upkeep {
  readonly #config: CoordinationMachineConfig;
  readonly #host: UpkeepHost;
  readonly #retention: Retention;
  #isLeading = false;
  #isProposed = false;
  #proposal: Promise<void> | undefined;

  constructor(config: Required<CoordinationMachineConfig>, host: UpkeepHost) {
    this.#config = config;
    this.#host = host;
    this.#retention = new Retention(config, host.clock, host.notes);
  }

  tick(isLeading: boolean): void {
    this.#isLeading = isLeading;
    this.#retention.note(this.#host.store().revision);
    this.#proceed();
  }

  /** Goes on without a tick, once the saved notes are read. */
  async catchUp(signal: AbortSignal): Promise<void> {
    await this.#retention.saved;
    // One turn each to configure, to end an earlier purge, to compact, and to purge.
    for (let turn = 0; turn < 4 && !signal.aborted; turn += 1) {
      this.tick(this.#isLeading);
      while (this.#isProposed && !signal.aborted) await this.#proposal;
    }
  }

  #proceed(): void {
    if (!this.#isLeading || this.#isProposed) return;
    const command = this.#next();
    if (command === undefined) return;
    this.#isProposed = true;
    const { store } = this.#host;
    const before = store().purgeQueue.purged;
    this.#proposal = this.#host.propose(command).then(() => {
      this.#isProposed = false;
      // Purging goes on as fast as the log takes it; whatever was refused waits for the next tick.
      if (store().purgeQueue.purged > before) this.#proceed();
    });
  }

  #next(): Partial<coordinationpb.Command> | undefined {
    const { minLeaseTtlSeconds, purgeBatch } = this.#config;
    const store = this.#host.store();
    if (store.isRestoring) return undefined;
    if (store.minLeaseTtlSeconds !== minLeaseTtlSeconds) {
      return { configure: { minLeaseTtl: BigInt(minLeaseTtlSeconds) } };
    }
    if (store.purgeQueue.has(store.compactRevision)) return { purge: { limit: purgeBatch } };
    const revision = this.#retention.due(store);
    return revision === undefined ? undefined : { compact: { revision: BigInt(revision), physical: false } };
  }
}
