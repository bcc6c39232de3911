// A tenant leaves, again and again, while its entries change and its jobs run. Its entries go by an index's `clear`, and its jobs by a queue's.
// Nothing that the tenant had before such a call may be there afterwards, and the tenant that stays must lose nothing.
import { type Collection, type Job, PermanentError, type QueueWorker, type TupleKey } from '@flotilla/transaction';
import { oneOf } from '../draws.ts';
import { all, type Caller } from './caller.ts';

interface Owned {
  readonly tenant: string;
  readonly rank: number;
}

type OwnedKey = string | TupleKey;

/** What the handler of a job does. */
const conducts = ['resolves', 'throws', 'fails for good', 'runs long and throws'] as const;
type Conduct = (typeof conducts)[number];

/** One name is the beginning of the other. */
const [leaving, staying] = ['acme', 'acme2'];
const rounds = 3;
const patience = { timeoutMs: 90_000 };

/** The feature `tenants`. It has a collection and a queue of its own, and its findings are complaints of the history. */
export class Tenants {
  readonly counts = { 'cleared entries': 0, 'cleared jobs': 0 };
  readonly #writer: Caller;
  readonly #eraser: Caller;
  /** The acknowledged entries. No write brings an entry back, or gives one back to the tenant that leaves. */
  readonly #keys = new Set<string>();
  readonly #stayingKeys = new Set<string>();
  /** The acknowledged jobs of the tenant that leaves. */
  readonly #leavingJobs = new Set<string>();
  readonly #stayingJobs = new Set<string>();
  readonly #begunJobs = new Set<string>();
  /** A call that has failed may have added or deleted entries that nobody has counted. */
  #isCountExact = true;
  #worker: QueueWorker | undefined;

  constructor(writer: Caller, eraser: Caller) {
    this.#writer = writer;
    this.#eraser = eraser;
  }

  /** No fault may have begun. */
  async prepare(): Promise<void> {
    const keyParts = hasTupleKeys(this.#writer) ? [{ keyPart: 0 }] : [];
    await ownedOf(this.#writer).createIndex('tenant', { on: ['tenant', ...keyParts, 'rank'] });
    const options = { concurrency: 4, attempts: 100, leaseMs: 2_000, backoffMs: 20, onError() {} };
    this.#worker = choresOf(this.#writer).work((job) => this.#handle(job), options);
  }

  async play(isOver: () => boolean): Promise<void> {
    for (let round = 0; round < rounds && !isOver(); round += 1) {
      await this.#pause(600);
      await Promise.all([this.#playEntries(round), this.#playJobs(round)]);
    }
  }

  /** After the last fault. */
  async finish(): Promise<void> {
    await this.#clearEntries(patience);
    await this.#clearJobs(patience);
    const [owned, chores] = [ownedOf(this.#eraser), choresOf(this.#eraser)];
    // A job that was not cleared would keep the queue from draining, and hide the complaint.
    if (this.#eraser.scene.history.complaints.length === 0) await chores.drained(patience);
    await this.#worker?.close();
    const left = new Set((await all(owned.keys(patience))).map(String));
    for (const key of this.#stayingKeys) if (!left.has(key)) this.#complain(`the entry ${key} of ${staying} is gone`);
    const [counted, gone] = [this.counts['cleared entries'], this.#keys.size - left.size];
    if (this.#isCountExact && counted !== gone) this.#complain(`clear has counted ${counted} of ${gone} entries`);
    for (const { key, type } of (await owned.checkIndex('tenant', patience)).faults)
      this.#complain(`the row of ${key} is ${type}`);
    for (const id of this.#stayingJobs) if (!this.#begunJobs.has(id)) this.#complain(`the job ${id} has never run`);
    if ((await chores.counts(patience)).failed !== 0) this.#complain('the queue still counts failed jobs');
    for await (const key of this.#eraser.client.database.collection('queue:chores').keys(patience))
      if (key.includes(`${leaving}/`)) this.#complain(`the queue has kept the record ${key}`);
  }

  async #playEntries(round: number): Promise<void> {
    const { random } = this.#writer;
    const owned = ownedOf(this.#writer);
    const puts = Array.from({ length: random.integer(4, 30) }, (_, rank) => {
      const key = hasTupleKeys(this.#writer) ? [round, rank] : `${round}/${rank}`;
      return { type: 'put', key, value: { tenant: this.#drawTenant(0.2), rank } } as const;
    });
    const note = (key: OwnedKey, value: Owned | undefined): void => {
      this.#keys.add(String(key));
      if (value?.tenant === staying) this.#stayingKeys.add(String(key));
    };
    if (!(await attempt(this.#writer, 'batch of tenants', () => owned.batch(puts)))) {
      this.#isCountExact = false;
      return;
    }
    for (const { key, value } of puts) note(key, value);
    // An entry moves to the other tenant, or to a place that the call has passed.
    const moves = Array.from({ length: 6 }, async () => {
      const [{ key }, moved] = [oneOf(random, puts), { tenant: this.#drawTenant(0.5), rank: -1 }];
      await this.#pause(40);
      await attempt(this.#writer, 'move of an entry', async () =>
        note(key, await owned.update(key, (old) => (old?.tenant === leaving ? moved : old))),
      );
    });
    const isCleared = await this.#erase('clear of an index', (signal) => this.#clearEntries({ signal }));
    this.#isCountExact &&= isCleared;
    await Promise.all(moves);
  }

  async #playJobs(round: number): Promise<void> {
    const { random } = this.#writer;
    const jobs = Array.from({ length: random.integer(3, 10) }, (_, at) => {
      const tenant = this.#drawTenant(0.3);
      const value = tenant === staying ? 'resolves' : oneOf(random, conducts);
      return { id: `${tenant}/${round}/${at}`, value, delayMs: oneOf(random, [0, 0, 200]) };
    });
    if (!(await attempt(this.#writer, 'jobs of tenants', () => choresOf(this.#writer).addMany(jobs)))) return;
    for (const { id } of jobs) (id.startsWith(staying) ? this.#stayingJobs : this.#leavingJobs).add(id);
    await this.#pause(100);
    await this.#erase('clear of a queue', (signal) => this.#clearJobs({ signal }));
  }

  async #clearEntries(limits: { signal?: AbortSignal; timeoutMs?: number }): Promise<void> {
    const owned = ownedOf(this.#eraser);
    this.counts['cleared entries'] += await owned.by('tenant').clear({ equals: leaving }, limits);
    for await (const { key, value } of owned.scan(limits))
      if (value.tenant === leaving && this.#keys.has(String(key)))
        this.#complain(`the entry ${key} has outlived a clear`);
  }

  async #clearJobs(limits: { signal?: AbortSignal; timeoutMs?: number }): Promise<void> {
    const chores = choresOf(this.#eraser);
    this.counts['cleared jobs'] += await chores.clear({ prefix: `${leaving}/` }, limits);
    // A job that a worker holds is listed without a value until its attempt ends.
    for await (const { id, state, value } of chores.list(limits))
      if (this.#leavingJobs.has(id) && value !== undefined) this.#complain(`the job ${id} is ${state} after a clear`);
  }

  /** Some calls are given up on their way. Resolves with whether the call has come to its end. */
  async #erase(kind: string, clear: (signal: AbortSignal) => Promise<void>): Promise<boolean> {
    const controller = new AbortController();
    const givingUp = this.#eraser.random.fraction() < 0.2 && this.#pause(40).then(() => controller.abort());
    const hasEnded = await attempt(this.#eraser, kind, () =>
      clear(controller.signal).catch((error: { readonly code?: string }) => {
        if (error.code !== 'cancelled' || !controller.signal.aborted) throw error;
      }),
    );
    await givingUp;
    return hasEnded && !controller.signal.aborted;
  }

  async #handle({ id, value }: Job<Conduct>): Promise<void> {
    this.#begunJobs.add(id);
    if (value === 'runs long and throws') await this.#pause(400);
    if (value !== 'resolves') throw value === 'fails for good' ? new PermanentError(value) : new Error(value);
  }

  #drawTenant(stayingShare: number): string {
    return this.#writer.random.fraction() < stayingShare ? staying : leaving;
  }

  #pause(mostMs: number): Promise<void> {
    return this.#writer.scene.timers.sleep(this.#writer.random.fraction() * mostMs);
  }

  #complain(text: string): void {
    this.#writer.scene.history.complaints.push(`tenants: ${text}`);
  }
}

/** Makes a call that faults may fail, and resolves with whether it has succeeded. */
async function attempt(caller: Caller, kind: string, call: () => Promise<unknown>): Promise<boolean> {
  return (await caller.call({ kind, footprint: [], needs: [] }, () => call().then(() => true))) ?? false;
}

/** In these seeds the index has a part of the key among its fields. */
function hasTupleKeys({ scene }: Caller): boolean {
  return scene.plan.seed % 2 === 1;
}

function ownedOf(caller: Caller) {
  const { database } = caller.client;
  const owned = hasTupleKeys(caller) ? database.collection('owned', { keys: 'tuple' }) : database.collection('owned');
  return owned as unknown as Collection<Owned, OwnedKey>;
}

function choresOf({ client }: Caller) {
  return client.database.queue<Conduct>('chores');
}
