import { flotillapb, type metapb } from '@flotilla/protocol';
import type { Admission } from './admission/admission.ts';
import type { Destination, OpenRequest } from './admission/workload.ts';
import { currentCall } from './observe/call-record.ts';
import type { RegionRequest, RegionResponse } from './region-request.ts';

/** Single writes to a region share this destination, whatever their method, so that those of one key are held back together. */
export const singleWrites = 'single writes';

const { kvAwaitChange, kvAwaitUnlock, kvClaimKeys, kvWriteEntry } = flotillapb.Transactions;
/** The requests that ask a store to wait. They are no work. */
const waits = new Set([kvAwaitChange.path, kvAwaitUnlock.path, kvClaimKeys.path]);

/** The fields in which responses tell of an obstacle, such as a lock. */
interface Obstacles extends RegionResponse {
  readonly error?: unknown;
  readonly errors?: readonly unknown[];
  readonly lockWaitMs?: number | undefined;
}

/** Keeps a request in its client's workload from its first attempt to its end, at the destination that it is waiting for. */
export class CountedRequest {
  readonly #admission: Admission;
  readonly #method: string;
  readonly #weight: number;
  readonly #call = currentCall();
  #open: OpenRequest | undefined;

  constructor(admission: Admission, request: Pick<RegionRequest<never, unknown>, 'isWrite' | 'weight'>, path: string) {
    this.#admission = admission;
    this.#method = request.isWrite || path === kvWriteEntry.path ? singleWrites : path;
    this.#weight = waits.has(path) ? 0 : (request.weight ?? 1);
  }

  get destination(): Destination | undefined {
    return this.#open?.destination;
  }

  /** Notes that the request goes to a region. Without one it waits for the scheduler to tell the region. */
  goTo(region: metapb.Region | undefined): void {
    const { workload } = this.#admission;
    const destination = region === undefined ? workload.lookups : workload.destinationOf(region, this.#method);
    if (destination === this.destination) return;
    // The region has changed, and the others that wait for it may have a way now too.
    this.destination?.retries.wakeAll();
    this.end();
    this.#open = workload.begin(destination, this.#weight);
  }

  /** Tells the client's pace of the store's answer to an attempt that was sent at `sentMs`. */
  noteAnswer(response: Obstacles, sentMs: number, waitedMs = 0): void {
    const { regionError } = response;
    if (waitedMs > 0) this.#call?.noteStoreWait('admission', waitedMs);
    if (this.#call !== undefined && response.lockWaitMs) this.#call.noteStoreWait('lock', response.lockWaitMs);
    const isRefused = regionError?.serverIsBusy?.retryAfterMs !== undefined;
    if (isRefused) this.#admission.noteStoreRefusal(sentMs);
    if (this.#open !== undefined && (isRefused || (waitedMs > 0 && regionError === undefined)))
      this.#admission.noteCrowd(this.#open.destination);
    if (regionError !== undefined || this.#weight === 0) return;
    const wasWork = this.#open?.state !== 'stuck' && !hasObstacle(response);
    this.#admission.noteAnswer(this.#weight, sentMs, waitedMs, wasWork);
  }

  /** `response` is the region's answer, if it has given one. */
  end(response?: Obstacles): void {
    if (this.#open === undefined) return;
    const isServed = response !== undefined && !hasObstacle(response);
    this.#admission.workload.end(this.#open, isServed);
    this.#open = undefined;
  }
}

function hasObstacle({ error, errors }: Obstacles): boolean {
  return Boolean(error) || Boolean(errors?.length);
}
