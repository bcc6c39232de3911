import { flotillapb } from '@flotilla/protocol';
import { FramedCalls, type FramedCallsOptions, type FramedOutcome } from '@flotilla/rpc';

/** How long a member is left to gRPC after frames have failed, which they always do with a member of an earlier version. */
const retryMs = 30_000;
const keepaliveTimeMs = 10_000;

/** Carries small deliveries to members over frames. A stream of gRPC for each heartbeat would be about a quarter of what an idle node does. */
export class MemberFrames {
  readonly #runtime: FramedCallsOptions['runtime'];
  readonly #timeoutMs: number;
  readonly #calls = new Map<string, FramedCalls>();
  readonly #retriesAtMs = new Map<string, number>();

  constructor(runtime: FramedCallsOptions['runtime'], timeoutMs: number) {
    this.#runtime = runtime;
    this.#timeoutMs = timeoutMs;
  }

  /** Notes that a member has answered over gRPC, so that frames are worth a try. */
  noteReached(address: string): void {
    const runtime = this.#runtime;
    if (this.#calls.has(address) || runtime.clock.monotonicMs() < (this.#retriesAtMs.get(address) ?? 0)) return;
    const keepalive = { keepaliveTimeMs, keepaliveTimeoutMs: this.#timeoutMs };
    this.#calls.set(address, new FramedCalls({ address, clusterId: undefined, ...keepalive, runtime }));
  }

  /** Never rejects. */
  async send(address: string, data: Uint8Array): Promise<FramedOutcome<unknown>['type']> {
    const calls = this.#calls.get(address);
    if (calls === undefined) return 'notSent';
    const { type } = await calls.call(flotillapb.Members.deliverWhole, { data }, { timeoutMs: this.#timeoutMs });
    if (type !== 'answered' && this.#calls.get(address) === calls) {
      this.#calls.delete(address);
      this.#retriesAtMs.set(address, this.#runtime.clock.monotonicMs() + retryMs);
      calls.close();
    }
    return type;
  }

  close(): void {
    for (const calls of this.#calls.values()) calls.close();
    this.#calls.clear();
  }
}
