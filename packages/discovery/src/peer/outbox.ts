import { backoffMs, type Clock, type Timers } from '@flotilla/runtime';
import type { InstanceRecord } from '../app.ts';
import { type Instance, type InstanceId, instanceKey } from '../instance.ts';
import { instanceOf, isObject, readAnswer, timestampOf } from '../wire/read-answer.ts';
import { resultCode } from '../wire/result-code.ts';
import {
  cancelForm,
  type Delivery,
  type DeliveryMarks,
  newestOf,
  registerForm,
  renewForm,
  setForm,
} from './delivery.ts';
import type { PeerAnswer, PeerNetwork } from './peer-network.ts';

/** The dependencies of an {@link Outbox}. */
export interface OutboxOptions {
  /** The nodes that may take its deliveries: one in the own zone, all of another zone, of which one is told. */
  readonly targets: readonly string[];
  readonly marks: DeliveryMarks;
  readonly network: PeerNetwork;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly times: { readonly peerTimeoutMs: number; readonly retryMs: number; readonly maxRetryMs: number };
  readonly find: (id: InstanceId) => InstanceRecord | undefined;
  /** Called with an instance that the peer holds in a newer version, and the peer's wall clock, which dates its last renewal. */
  readonly onNewer: (instance: Instance, wallMs: number | undefined) => void;
  /** Called when the peer knows of a later cancel. */
  readonly onCancelled: (id: InstanceId, cancelledAt: bigint) => void;
  /** Called when the current target becomes reachable or unreachable. */
  readonly onReachable: (address: string, isReachable: boolean) => void;
}

/** The most concurrent requests to a peer that takes no batches. Requests about the same instance stay in order. */
const maxWindow = 16;
/** The concurrency before a peer's speed is known; above 1, so that one unanswered request does not block the others. */
const firstWindow = 4;
/** The limits of a batch: the number of changes, and their total length. */
const maxBatch = 1_000;
const maxBatchLength = 1_000_000;

interface Parcel {
  readonly deliveries: readonly Delivery[];
  readonly name: string;
  readonly form: string;
}

/**
 * The ordered queue of changes for a peer. A failed change is retried until the peer takes it. Only the newest change of each instance is
 * queued, so the number of instances bounds the queue, however long the peer is away.
 */
export class Outbox {
  #options: OutboxOptions;
  /** By instance key. */
  readonly #waiting = new Map<string, Delivery>();
  /** Keys of instances with a request in flight: changes of one instance never overtake each other. */
  readonly #underWay = new Set<string>();
  #target = 0;
  #sent = 0;
  #window = firstWindow;
  #takesBatches = false;
  /** No target answers: everything waits until one does. */
  #isDown = false;
  #isChecking = false;
  #lastAnswerMs = Number.NEGATIVE_INFINITY;
  readonly #closing = new AbortController();

  constructor(options: OutboxOptions) {
    this.#options = options;
  }

  /** Changes that wait, those included whose answer is awaited. */
  get length(): number {
    return this.#waiting.size;
  }

  get targets(): readonly string[] {
    return this.#options.targets;
  }

  /** Other nodes of the zone came or went; the one in use stays if it is still there. */
  set targets(targets: readonly string[]) {
    const current = this.#address;
    this.#options = { ...this.#options, targets };
    this.#target = Math.max(0, targets.indexOf(current));
  }

  /** Notes a change; `flush` sends it. */
  push(delivery: Delivery): void {
    const key = instanceKey(delivery.id);
    this.#waiting.set(key, newestOf(this.#waiting.get(key), delivery));
  }

  /** Sends the deliveries that are due, as far as the window allows. */
  flush(): void {
    if (this.#isClosed || this.#isDown) return;
    if (this.#takesBatches) {
      if (this.#sent === 0) this.#sendBatch();
      return;
    }
    for (const delivery of this.#waiting.values()) {
      if (this.#sent >= this.#window) return;
      if (this.#isFree(delivery)) this.#send(this.#pack(delivery));
    }
  }

  /** Asks a peer that nothing was sent to for a while whether it is there. */
  probe(silenceMs: number): void {
    const silentMs = this.#options.clock.monotonicMs() - this.#lastAnswerMs;
    if (this.#waiting.size === 0 && silentMs >= silenceMs) void this.#check();
  }

  close(): void {
    this.#closing.abort();
    this.#waiting.clear();
  }

  get #isClosed(): boolean {
    return this.#closing.signal.aborted;
  }

  get #address(): string {
    return this.#options.targets[this.#target] ?? '';
  }

  #heard(address: string, isReachable: boolean): void {
    if (isReachable) this.#lastAnswerMs = this.#options.clock.monotonicMs();
    if (!this.#isClosed) this.#options.onReachable(address, isReachable);
  }

  #sendBatch(): void {
    const parcels: Parcel[] = [];
    let length = 0;
    for (const delivery of this.#waiting.values()) {
      if (parcels.length >= maxBatch || length >= maxBatchLength) break;
      const parcel = this.#isFree(delivery) ? this.#pack(delivery) : undefined;
      if (parcel === undefined) continue;
      parcels.push(parcel);
      length += parcel.form.length;
    }
    if (parcels.length === 1) this.#send(parcels[0]);
    else if (parcels.length > 1) void this.#exchange('batch', parcels.map(lineOf).join('\n'), parcels);
  }

  #send(parcel: Parcel | undefined): void {
    if (parcel !== undefined) void this.#exchange(parcel.name, parcel.form, [parcel]);
  }

  /** The request for a delivery; undefined, and forgotten, when the instance is not held any more. */
  #pack(delivery: Delivery): Parcel | undefined {
    const { clock, find, marks } = this.#options;
    if (delivery.type === 'cancel') {
      const { id, region, cancelledAt } = delivery;
      return this.#sealed([delivery], 'cancel', cancelForm({ ...id, region }, cancelledAt, marks));
    }
    if (delivery.type === 'set') {
      const { request } = delivery;
      const together = request.changes.flatMap(({ hostname }) => {
        const each = this.#waiting.get(instanceKey({ ...delivery.id, hostname }));
        return each?.type === 'set' && each.request === request && this.#isFree(each) ? each : [];
      });
      const hostnames = new Set(together.map(({ id }) => id.hostname));
      return this.#sealed(together, 'set', setForm(request, hostnames, marks));
    }
    const instance = find(delivery.id);
    if (instance === undefined) {
      this.#waiting.delete(instanceKey(delivery.id));
      return undefined;
    }
    const form = delivery.type === 'register' ? registerForm : renewForm;
    const idleMs = clock.monotonicMs() - instance.renewedAtMs;
    return this.#sealed([delivery], delivery.type, form(instance, idleMs, marks));
  }

  #sealed(deliveries: readonly Delivery[], name: string, form: string): Parcel {
    for (const delivery of deliveries) {
      delivery.isSent = true;
      this.#underWay.add(instanceKey(delivery.id));
    }
    return { deliveries, name, form };
  }

  #isFree(delivery: Delivery): boolean {
    if (delivery.isSent || (delivery.dueMs ?? 0) > this.#options.clock.monotonicMs()) return false;
    return !this.#underWay.has(instanceKey(delivery.id));
  }

  async #exchange(name: string, body: string, parcels: readonly Parcel[]): Promise<void> {
    const { network, times } = this.#options;
    const address = this.#address;
    this.#sent += 1;
    let answer: PeerAnswer | undefined;
    try {
      answer = await network.call(address, { name, body, timeoutMs: times.peerTimeoutMs });
    } catch {
      // No answer is what a peer gives that is away; the delivery stays.
    }
    this.#sent -= 1;
    for (const { deliveries } of parcels) {
      for (const delivery of deliveries) {
        delivery.isSent = false;
        this.#underWay.delete(instanceKey(delivery.id));
      }
    }
    if (this.#isClosed) return;
    const read = answer === undefined || answer.status >= 400 ? undefined : readAnswer(answer.text);
    const isWhole = name !== 'batch' || Array.isArray(read?.data);
    if (answer === undefined || read === undefined || read.code === resultCode.failed || !isWhole) {
      this.#failed(address, parcels);
      if (answer === undefined) void this.#check();
      return;
    }
    this.#heard(address, true);
    this.#takesBatches = answer.takesBatches;
    this.#window = Math.min(maxWindow, this.#window * 2);
    const outcomes = name === 'batch' && Array.isArray(read.data) ? read.data : [read];
    for (const [index, parcel] of parcels.entries()) this.#settle(parcel, outcomes[index], answer.wallMs);
    this.flush();
  }

  /**
   * Retries failed deliveries: at once with the next node of the zone, and after a pause when all nodes have been tried. Other deliveries
   * go on meanwhile, since a healthy peer may refuse only this one.
   */
  #failed(address: string, parcels: readonly Parcel[]): void {
    const { clock, targets, times, timers } = this.#options;
    // It may be another program by now, or refuse all for one.
    this.#takesBatches = false;
    // Another of the requests under way may have failed before, and moved on.
    if (address === this.#address) this.#target = (this.#target + 1) % targets.length;
    for (const delivery of parcels.flatMap(({ deliveries }) => deliveries)) {
      const tries = (delivery.tries ?? 0) + 1;
      delivery.tries = tries;
      if (tries % targets.length !== 0) continue;
      const pauseMs = pauseAfter(tries / targets.length, times);
      delivery.dueMs = clock.monotonicMs() + pauseMs;
      timers.after(pauseMs, () => this.flush());
    }
    this.flush();
  }

  /** Probes the targets. When none answers, all queued changes are held back, and sent in order once a target answers. */
  async #check(): Promise<void> {
    if (this.#isChecking) return;
    this.#isChecking = true;
    const { timers, times } = this.#options;
    for (let failures = 1; !(await this.#findTarget()); failures += 1) {
      this.#isDown = true;
      await timers.sleep(pauseAfter(failures, times), this.#closing.signal).catch(() => undefined);
      if (this.#isClosed) return;
    }
    this.#isChecking = false;
    if (!this.#isDown) return;
    this.#isDown = false;
    this.#window = 1;
    for (const delivery of this.#waiting.values()) delivery.dueMs = 0;
    this.flush();
  }

  /** Goes on with the first target that answers anything at all, the present one first. */
  async #findTarget(): Promise<boolean> {
    const { network, targets, times } = this.#options;
    for (let tries = 0; tries < targets.length && !this.#isClosed; tries += 1) {
      const address = this.#address;
      try {
        await network.call(address, { name: 'nodes', timeoutMs: times.peerTimeoutMs });
        this.#heard(address, true);
        return true;
      } catch {
        this.#heard(address, false);
        if (address === this.#address) this.#target = (this.#target + 1) % this.#options.targets.length;
      }
    }
    return false;
  }

  #settle({ deliveries }: Parcel, outcome: unknown, wallMs: number | undefined): void {
    const { code, data } = isObject(outcome) ? outcome : {};
    for (const delivery of deliveries) {
      const key = instanceKey(delivery.id);
      // Something newer may have taken its place meanwhile.
      if (this.#waiting.get(key) === delivery) this.#waiting.delete(key);
      if (code === resultCode.notFound && (delivery.type === 'renew' || delivery.type === 'set')) {
        this.push({ type: 'register', id: delivery.id, isSent: false });
      }
    }
    const first = deliveries[0];
    if (code === resultCode.conflict) {
      const newer = instanceOf(data);
      if (newer !== undefined) this.#options.onNewer(newer, wallMs);
    } else if (first?.type === 'register' && isObject(data)) {
      const cancelledAt = timestampOf(data['latest_timestamp']);
      if (cancelledAt > 0n) this.#options.onCancelled(first.id, cancelledAt);
    }
  }
}

function lineOf({ name, form }: Parcel): string {
  return `${name}?${form}`;
}

function pauseAfter(failures: number, { retryMs, maxRetryMs }: OutboxOptions['times']): number {
  return backoffMs(failures, { backoffInitialMs: retryMs, backoffMaxMs: maxRetryMs });
}
