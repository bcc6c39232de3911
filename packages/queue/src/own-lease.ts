// How a worker reads and writes the records of its own lease, which `lease-records.ts` describes.
import { bundleOf, listed } from './held-bundles.ts';
import { type Leases, mainKeyOf, pagePrefixOf, readLeases, scanLeases, writeLease } from './lease-records.ts';
import type { QueueEdit } from './queue-edit.ts';
import { limits } from './queue-limits.ts';
import { carriesValue, type HeldJob, hexOf, type Lease, prefixOf } from './queue-records.ts';

/** The records that a round has read or written, as it leaves them; `undefined` where there is none. */
export type LeaseRecords = ReadonlyMap<string, Lease | undefined>;

/** What a round leaves in the lease. */
export interface LeaseContent {
  /** The jobs that go on, for each record that the round has read. */
  readonly kept: ReadonlyMap<string, readonly HeldJob[]>;
  readonly chosen: readonly HeldJob[];
  /** The first pickup whose handler has not been called. */
  readonly begun: number;
  /** How many of the chosen jobs have a slot. */
  readonly slots: number;
  readonly leaseMs: number;
}

/**
 * Remembers the records, so that a round reads only the main one. The memory of the pages is true while the main record exists and tells of no
 * edit, and each round's outcome is known. Otherwise a round reads all pages.
 */
export class OwnLease {
  #mainKey: string | undefined;
  readonly #records = new Map<string, Lease>();
  readonly #keyOfPickup = new Map<number, string>();
  /** The next pickup after each of the last writes. */
  readonly #pickupsAtWrites: number[] = [];

  /** The key of the main record. The worker is named after the start of its first round. */
  mainKey(edit: QueueEdit): string {
    this.#mainKey ??= prefixOf.lease + hexOf(edit.start);
    return this.#mainKey;
  }

  /**
   * Gives the main record and the pages with pickups that end. `all` are the
   * records of all workers if the round has read them, and lose this worker's.
   */
  async read(
    edit: QueueEdit,
    ending: Iterable<number>,
    isUncertain: boolean,
    all: Leases | undefined,
  ): Promise<LeaseRecords> {
    const mainKey = this.mainKey(edit);
    const keys = new Set([mainKey]);
    for (const pickup of ending) keys.add(this.#keyOfPickup.get(pickup) ?? mainKey);
    const main = (all ?? (await readLeases(edit, [mainKey]))).get(mainKey);
    const records = new Map([...keys].map((key) => [key, this.#records.get(key)]));
    records.set(mainKey, main);
    if (isUncertain || (main === undefined ? this.#records.size > 0 : main.hasEditedPage)) {
      for (const key of this.#records.keys()) if (key !== mainKey) records.set(key, undefined);
      const pages = all ?? (await scanLeases(edit, pagePrefixOf(mainKey)));
      for (const [key, page] of pages) if (mainKeyOf(key) === mainKey) records.set(key, page);
    }
    if (all !== undefined) for (const key of all.keys()) if (mainKeyOf(key) === mainKey) all.delete(key);
    return records;
  }

  /** Renews the lease, and writes all records that were read. */
  write(edit: QueueEdit, { begun, chosen, kept, leaseMs, slots }: LeaseContent): LeaseRecords {
    const mainKey = this.mainKey(edit);
    const goOn = (jobs: readonly HeldJob[]) => jobs.map((job) => goingOn(edit, job));
    const pageOf = (jobs: readonly HeldJob[]): Lease => {
      return { untilMs: edit.nowMs + leaseMs, begun, jobs: goOn(jobs) };
    };
    const records = new Map<string, Lease | undefined>();
    for (const [key, jobs] of kept) if (key !== mainKey) records.set(key, jobs.length === 0 ? undefined : pageOf(jobs));
    const oldBelow = Math.min(begun, this.#pickupsAtWrites.at(-limits.roundsBeforePage) ?? 0);
    const { pages, young } = divide(kept.get(mainKey) ?? [], oldBelow);
    for (const jobs of pages) records.set(pagePrefixOf(mainKey) + jobs[0]?.claim, pageOf(jobs));
    const jobs = [...goOn(young), ...chosen.map(listed)];
    const hasPages = () =>
      [...records.values()].some(Boolean) || [...this.#records.keys()].some((key) => !kept.has(key));
    const slotted = Math.min(slots, chosen.length);
    const main = {
      untilMs: edit.nowMs + leaseMs,
      begun,
      slotted: slotted > 0 ? begun + slotted : undefined,
      jobs,
    };
    records.set(mainKey, jobs.length > 0 || hasPages() ? main : undefined);
    for (const [key, lease] of records) {
      if (lease === undefined) edit.records.delete(key);
      else writeLease(edit, key, lease);
    }
    return records;
  }

  /** Takes in what a round has committed, and returns the pickups that were in its records before. */
  remember(records: LeaseRecords, nextPickup: number | undefined): number[] {
    const before = [...records.keys()].flatMap((key) => pickupsOf(this.#records.get(key)));
    for (const pickup of before) this.#keyOfPickup.delete(pickup);
    for (const [key, lease] of records) {
      if (lease === undefined) this.#records.delete(key);
      else this.#records.set(key, lease);
      for (const pickup of pickupsOf(lease)) this.#keyOfPickup.set(pickup, key);
    }
    if (nextPickup !== undefined && this.#pickupsAtWrites.push(nextPickup) > limits.roundsBeforePage)
      this.#pickupsAtWrites.shift();
    return before;
  }

  /** The number of pickups in all records. */
  get size(): number {
    return this.#keyOfPickup.size;
  }
}

function pickupsOf(lease: Lease | undefined): number[] {
  return lease?.jobs.map((job) => job.claim) ?? [];
}

/** Moves the old jobs of the main record to pages, as far as they fill them. The jobs of a bundle stay together. */
function divide(jobs: readonly HeldJob[], oldBelow: number): { pages: HeldJob[][]; young: readonly HeldJob[] } {
  const pages: HeldJob[][] = [];
  let from = 0;
  for (const [at, job] of jobs.entries()) {
    if (job.claim >= oldBelow) break;
    const next = jobs[at + 1];
    const endsBundle = job.offset === undefined || next === undefined || bundleOf(next) !== bundleOf(job);
    if (at + 1 - from < limits.pageJobs || !endsBundle) continue;
    pages.push(jobs.slice(from, at + 1));
    from = at + 1;
  }
  return { pages, young: jobs.slice(from) };
}

/** To write a small value with its lease a few times costs far less than a key of its own. */
function goingOn(edit: QueueEdit, job: HeldJob): HeldJob {
  const { rounds = 1, state } = job;
  if (!carriesValue(state) || state.bytes <= limits.alwaysCarriedBytes) return job;
  return rounds >= limits.maxCarriedRounds ? edit.withValueStored(job) : { ...job, rounds: rounds + 1 };
}
