import type { Random } from '@flotilla/runtime';
import { type Entry, type MigrationSteps, type TransactionClient, TransactionError } from '@flotilla/transaction';
import { isProbeKey } from '../key-space.ts';

type Client = TransactionClient<Uint8Array>;

/** An entry that is never deleted. Its key and `rank` never change. */
interface Fixture {
  readonly rank: number;
  /** The steps that have rewritten it. */
  readonly steps: readonly number[];
  readonly updates: number;
}

/** The collection of the profile `application`. */
export const itemsName = 'items';
/** The key to which each step writes its number, outside any transaction. */
export const markKey = 'mark';
/** The lease of a step. */
export const leaseMs = 600;

/** Spread like the keys at which `CollectionRegions` splits. */
const fixtureKeys = Array.from({ length: 10 }, (_, at) => (0x100 + at * 0x180).toString(16));
const rankOf = (key: string): number => fixtureKeys.indexOf(key) % 3;
/** The failures that faults and rivals may cause. */
const expectedCodes = new Set([
  'unavailable',
  'outcomeUnknown',
  'lockTimeout',
  'conflict',
  'deadlock',
  'snapshotExpired',
]);

/** The collection with its values as text, since the simulation's probes are no JSON. */
export function itemsOf(client: Client) {
  return client.collection(itemsName, { values: 'text' });
}

/** Adds, updates, pages and migrates one collection, and notes the first thing that is wrong. */
export class ApplicationWorkload {
  readonly counts = { adds: 0, updates: 0, 'other writes': 0, 'paged walks': 0, migrations: 0, 'begun steps': 0 };
  violation: string | undefined;
  /** The last step of the newest program. */
  release = 1;
  /** The keys of the acknowledged adds that have to stay, by their values. */
  readonly #added = new Map<string, string>();
  #adds = 0;
  #updates = 0;

  /** Writes the fixtures and builds their index. */
  async fill(client: Client): Promise<void> {
    const textOf = (key: string) => JSON.stringify({ rank: rankOf(key), steps: [], updates: 0 } satisfies Fixture);
    await itemsOf(client).batch(fixtureKeys.map((key) => ({ type: 'put', key, value: textOf(key) })));
    await itemsOf(client).createIndex('rank', { on: 'rank' });
  }

  /** Makes one random write. */
  write(client: Client, random: Random): Promise<void> {
    const items = itemsOf(client);
    const key = fixtureKeys[random.integer(0, fixtureKeys.length)] as string;
    const passing = JSON.stringify({ rank: random.integer(0, 3), passing: random.integer(0, 1_000) });
    const dice = random.fraction();
    if (dice < 0.2) return this.#attempt('adds', () => this.#add(client, random));
    if (dice < 0.4) return this.#attempt('updates', () => this.#update(client, key));
    // Entries come and go between the fixtures, and a lock leaves a record that is no version.
    const writes = [
      () => items.put(`${key}+`, passing),
      () => items.put(`${key}+`, passing, { ttlMs: random.integer(50, 1_000) }),
      () => items.delete(`${key}+`),
      () => client.transaction((tx) => tx.in(items).getForUpdate(key)),
    ];
    return this.#attempt('other writes', writes[random.integer(0, writes.length)] as () => Promise<unknown>);
  }

  /** Pages through the collection or its index, which has to give each wanted fixture once and in order. */
  walk(client: Client, random: Random): Promise<void> {
    const byRank = random.fraction() < 0.5;
    const reverse = random.fraction() < 0.5;
    const skipped = fixtureKeys[random.integer(0, 2 * fixtureKeys.length)];
    const filter = skipped === undefined ? undefined : ({ key }: Entry<string>) => key !== skipped;
    const options = { reverse, filter, limit: random.integer(2, 8), maxExamined: random.integer(3, 10) };
    const source = byRank ? itemsOf(client).by('rank') : itemsOf(client);
    const wanted = fixtureKeys.filter((key) => key !== skipped);
    if (byRank) wanted.sort((left, right) => rankOf(left) - rankOf(right));
    if (reverse) wanted.reverse();
    return this.#attempt('paged walks', async () => {
      const found: string[] = [];
      let cursor: string | undefined;
      do {
        const page = await source.page({ ...options, cursor });
        found.push(...page.entries.map(({ key }) => key).filter((key) => fixtureKeys.includes(key)));
        cursor = page.cursor;
      } while (cursor !== undefined && found.length <= wanted.length);
      if (String(found) !== String(wanted))
        this.violation ??= `pages gave the keys ${found}, and should give ${wanted}`;
    });
  }

  /** Starts the newest program. `hesitate` is called where a step may stand still. */
  migrate(client: Client, hesitate: () => Promise<void>): Promise<void> {
    return this.#attempt('migrations', () => this.#migrate(client, hesitate));
  }

  /** After the last fault: the newest program has to get through, and every acknowledged write has to be there once. */
  async finish(client: Client): Promise<void> {
    const entries = await this.#migrate(client, async () => {});
    const updates = fixturesIn(entries).reduce((sum, fixture) => sum + fixture.updates, 0);
    if (updates < this.counts.updates || updates > this.#updates)
      this.violation ??= `the entries have ${updates} updates; ${this.counts.updates} of ${this.#updates} were acknowledged`;
    const adds = entries.filter(({ value }) => value.startsWith('"added'));
    if (new Set(adds.map(({ value }) => value)).size < adds.length) this.violation ??= 'an add has stored twice';
    for (const [value, key] of this.#added) {
      if (!adds.some((one) => one.key === key && one.value === value)) this.violation ??= `${value} is not at ${key}`;
    }
  }

  async #add(client: Client, random: Random): Promise<void> {
    const items = itemsOf(client);
    this.#adds += 1;
    const value = JSON.stringify(`added ${this.#adds}`);
    const adding =
      random.fraction() < 0.5 ? items.add(value) : client.transaction(async (tx) => tx.in(items).add(value));
    this.#added.set(value, await adding);
  }

  async #update(client: Client, key: string): Promise<void> {
    this.#updates += 1;
    await itemsOf(client).update(key, (text = '') => {
      const fixture = JSON.parse(text) as Fixture;
      return JSON.stringify({ ...fixture, updates: fixture.updates + 1 });
    });
  }

  /** Resolves with the entries as they are afterwards. */
  async #migrate(client: Client, hesitate: () => Promise<void>): Promise<Entry<string>[]> {
    const items = itemsOf(client);
    const numbers = Array.from({ length: this.release }, (_, at) => at + 1);
    const stepOf = (step: number) => async () => {
      this.counts['begun steps'] += 1;
      // A second change of an entry would show, as the function is not idempotent.
      await items.rewrite(`step ${step}`, (text, key) => {
        if (!fixtureKeys.includes(key)) return undefined;
        const fixture = JSON.parse(text) as Fixture;
        return JSON.stringify({ ...fixture, steps: [...fixture.steps, step] });
      });
      await hesitate();
      await items.put(markKey, String(step));
    };
    const steps: MigrationSteps = Object.fromEntries(numbers.map((step) => [step, stepOf(step)]));
    await client.migrate(steps, { leaseMs });
    const entries = (await items.page({ limit: 10_000 })).entries.filter(({ key }) => !isProbeKey(key));
    const mark = Number(entries.find(({ key }) => key === markKey)?.value);
    if (!(mark >= numbers.length)) this.violation ??= `after step ${numbers.length} the mark is ${mark}`;
    for (const { steps: had } of fixturesIn(entries)) {
      if (had.length < numbers.length || had.some((step, at) => step !== at + 1))
        this.violation ??= `after step ${numbers.length} an entry has been through the steps ${had}`;
    }
    return entries;
  }

  async #attempt(what: keyof ApplicationWorkload['counts'], call: () => Promise<unknown>): Promise<void> {
    const { release } = this;
    try {
      await call();
      this.counts[what] += 1;
    } catch (error) {
      const code = error instanceof TransactionError ? error.code : '';
      if (expectedCodes.has(code) || (code === 'outdated' && release < this.release)) return;
      this.violation ??= `${what}: a call ended with ${error instanceof Error ? error.stack : error}`;
    }
  }
}

function fixturesIn(entries: readonly Entry<string>[]): Fixture[] {
  return entries.filter(({ key }) => fixtureKeys.includes(key)).map(({ value }) => JSON.parse(value) as Fixture);
}
