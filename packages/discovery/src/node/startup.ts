import { backoffMs, type Runtime } from '@flotilla/runtime';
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
  /** Ends the pause of each source that has not answered yet, and has not been hurried. */
  readonly #pauses = new Map<SyncSource, AbortController>();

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

  /** Asks silent sources that have registered here at once, instead of after a pause of up to half a minute; once for each source. */
  hurry(listed: readonly string[]): void {
    for (const [{ addresses }, pause] of this.#pauses) {
      if (addresses.some((address) => listed.includes(address))) pause.abort();
    }
  }

  stop(): void {
    this.#stop.abort();
    for (const pause of this.#pauses.values()) pause.abort();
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
    const bounds = { backoffInitialMs: durations.retryMs, backoffMaxMs: durations.maxSyncRetryMs };
    this.#pauses.set(source, new AbortController());
    for (let failures = 1; !this.#stop.signal.aborted; failures += 1) {
      const { signal } = this.#pauses.get(source) ?? this.#stop;
      await runtime.timers.sleep(backoffMs(failures, bounds), signal).catch(() => this.#pauses.delete(source));
      if (this.#stop.signal.aborted) return;
      const address = await this.#copy(source);
      if (address !== undefined) {
        this.#pauses.delete(source);
        onLateCopy(address, source);
        return;
      }
    }
  }
}
