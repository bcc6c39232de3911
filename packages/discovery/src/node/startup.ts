import type { Runtime } from '@flotilla/runtime';
import type { Durations } from '../durations.ts';
import type { Instance } from '../instance.ts';
import type { PeerNetwork } from '../peer/peer-network.ts';
import { instancesOfAll, readAnswer } from '../wire/read-answer.ts';
import { resultCode } from '../wire/result-code.ts';

/** Nodes of which one is to be read: a single one of the own zone, or all of another zone. */
export interface SyncSource {
  readonly addresses: readonly string[];
  readonly isOwnZone: boolean;
}

/** The dependencies of {@link Startup}. */
export interface StartupOptions {
  readonly sources: readonly SyncSource[];
  readonly network: PeerNetwork;
  readonly runtime: Runtime;
  readonly durations: Durations;
  readonly onCopied: (instances: readonly Instance[], wallMs: number | undefined) => void;
  /** Called for a peer that answered only after the first round, and so does not know this node yet. */
  readonly onLateCopy: (address: string, source: SyncSource) => void;
}

/**
 * Copies the instances of the configured peers. Silent peers are asked again until they answer; otherwise nodes that start in the same
 * second would never find each other.
 */
export class Startup {
  readonly #options: StartupOptions;
  readonly #stop = new AbortController();

  constructor(options: StartupOptions) {
    this.#options = options;
  }

  /** Resolves when every source has been asked once. */
  async run(): Promise<void> {
    const { sources } = this.#options;
    const copied = await Promise.all(sources.map((source) => this.#copy(source)));
    for (const [index, address] of copied.entries()) {
      if (address === undefined) void this.#copyLater(sources[index] as SyncSource);
    }
  }

  stop(): void {
    this.#stop.abort();
  }

  /** The address that answered, if any did. */
  async #copy({ addresses }: SyncSource): Promise<string | undefined> {
    const { network, durations, onCopied } = this.#options;
    for (const address of addresses) {
      try {
        const { status, text, wallMs } = await network.call(address, {
          name: 'fetch/all',
          timeoutMs: durations.peerTimeoutMs,
        });
        const answer = status === 200 ? readAnswer(text) : undefined;
        if (answer?.code !== resultCode.done || this.#stop.signal.aborted) continue;
        onCopied(instancesOfAll(answer.data), wallMs);
        return address;
      } catch {
        // Not there, or not yet.
      }
    }
    return undefined;
  }

  async #copyLater(source: SyncSource): Promise<void> {
    const { runtime, durations, onLateCopy } = this.#options;
    let pauseMs = durations.retryMs;
    while (!this.#stop.signal.aborted) {
      try {
        await runtime.timers.sleep(pauseMs, this.#stop.signal);
      } catch {
        return;
      }
      const address = await this.#copy(source);
      if (address !== undefined) {
        onLateCopy(address, source);
        return;
      }
      pauseMs = Math.min(durations.maxSyncRetryMs, pauseMs * 2);
    }
  }
}
