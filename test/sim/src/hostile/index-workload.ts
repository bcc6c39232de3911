import type { Random } from '@flotilla/runtime';
import { type Entry, type TransactionClient, TransactionError } from '@flotilla/transaction';
import { type IndexModel, type User, userOf } from '../index-models.ts';
import { isProbeKey } from '../key-space.ts';

type Client = TransactionClient<Uint8Array>;

/** The indexed collection of honest users. */
export const usersName = 'users';
/** Spread like the keys at which `CollectionRegions` splits. */
const keys = Array.from({ length: 20 }, (_, at) => (0x100 + at * 0xc0).toString(16));
/** So many that the entries mostly fit a unique index, and few enough that writers compete for them. */
const emails = 150;
/** The failures that faults and rivals may cause. */
const expectedCodes = new Set([
  ...['unavailable', 'outcomeUnknown', 'lockTimeout', 'conflict', 'deadlock', 'snapshotExpired'],
  ...['duplicate', 'cancelled'],
]);

/** Writes one collection in every way while its indexes come and go, and compares the indexes with the entries of the same snapshot. */
export class IndexWorkload {
  readonly counts = { 'indexed writes': 0, duplicates: 0, 'compared indexes': 0 };
  /** The first thing that was wrong. */
  violation: string | undefined;
  readonly #hasTrueClocks: boolean;
  readonly #indexes: readonly IndexModel[];
  #lastEmail = 0;

  constructor(indexes: readonly IndexModel[], hasTrueClocks: boolean) {
    this.#indexes = indexes;
    this.#hasTrueClocks = hasTrueClocks;
  }

  /** Gives every key an entry. */
  async fill(client: Client): Promise<void> {
    const writes = keys.map((key, at) => ({ type: 'put', key, value: userOf(at, at % 3) }) as const);
    await client.collection<User>(usersName).batch(writes);
  }

  /** Makes one random write. */
  write(client: Client, random: Random): Promise<void> {
    const users = client.collection<User>(usersName);
    const [key, other] = [0, 1].map(() => keys[random.integer(0, keys.length)]) as [string, string];
    if (random.fraction() < 0.9) this.#lastEmail = random.integer(0, emails);
    const user = random.fraction() < 0.1 ? {} : userOf(this.#lastEmail, random.integer(0, 3));
    const ttlMs = random.integer(50, 3_000);
    const swap = async () => {
      await using tx = await client.begin();
      const [first = {}, second = {}] = await tx.in(users).getMany([key, other]);
      tx.in(users).put(key, second);
      tx.in(users).put(other, first);
      await tx.commit();
    };
    const writes = [
      () => users.put(key, user),
      () => users.put(key, user, { ttlMs }),
      () => users.update(key, (old) => userOf(old?.email, random.integer(0, 3))),
      () => (random.fraction() < 0.5 ? users.touch(key, ttlMs) : users.delete(key)),
      () => users.clear({ start: key, end: `${key}0` }),
      () =>
        users.batch([
          { type: 'delete', key: other },
          { type: 'put', key, value: user },
        ]),
      () =>
        client.transaction(async (tx) =>
          tx.in(users).put(key, { ...(await tx.in(users).getForUpdate(other)), ...user }),
        ),
      swap,
      swap,
    ];
    return this.#attempt('indexed writes', writes[random.integer(0, writes.length)] as () => Promise<unknown>);
  }

  /** Compares the indexes that are ready in one snapshot. */
  async compare(client: Client): Promise<void> {
    for (const index of this.#indexes) {
      await this.#attempt('compared indexes', async () => {
        const users = (await client.snapshot()).in(client.collection(usersName, { values: 'text' }));
        // Entries expire in a snapshot too, so the index is read first.
        const found = await all(users.by(index.name).scan());
        const count = await users.by(index.name).count();
        const entries = (await all(users.scan())).filter(({ key }) => !isProbeKey(key));
        this.violation ??= this.#flawOf(index, found, count, entries);
      });
    }
  }

  #flawOf(index: IndexModel, found: Entry<string>[], count: number, entries: Entry<string>[]): string | undefined {
    const { name, options } = index;
    const rows = entries
      .filter(({ expiresAt }) => this.#hasTrueClocks || expiresAt === undefined)
      .flatMap(({ key, value }) => index.rowsOf(JSON.parse(value)).map((fields) => ({ fields, key })))
      .sort((left, right) => Number(left.fields > right.fields) - Number(left.fields < right.fields));
    const wantedKeys = [...new Set(rows.map(({ key }) => key))];
    const foundKeys = found
      .filter(({ expiresAt, key }) => !isProbeKey(key) && (!expiresAt || wantedKeys.includes(key)))
      .map(({ key }) => key);
    if (String(foundKeys) !== String(wantedKeys))
      return `index ${name} has the keys ${foundKeys}, and should have ${wantedKeys}`;
    const changed = found.find(({ key, value }) => entries.some((entry) => entry.key === key && entry.value !== value));
    if (changed !== undefined) return `index ${name} gives another value of ${changed.key} than its snapshot has`;
    if (options.unique && new Set(rows.map(({ fields }) => fields)).size < rows.length)
      return `two entries have one ${name}`;
    const isCounted = !this.#hasTrueClocks || (wantedKeys.length <= count && count <= found.length);
    return isCounted ? undefined : `index ${name} counts ${count} entries, and has ${wantedKeys.length}`;
  }

  async #attempt(what: keyof IndexWorkload['counts'], call: () => Promise<unknown>): Promise<void> {
    try {
      await call();
      this.counts[what] += 1;
    } catch (error) {
      const { code = '', message = '' } = error instanceof TransactionError ? error : {};
      if (code === 'duplicate') this.counts.duplicates += 1;
      if (expectedCodes.has(code) || message.includes('has no index')) return;
      this.violation ??= `${what}: a call ended with ${error instanceof Error ? error.stack : error}`;
    }
  }
}

async function all<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const list: Item[] = [];
  for await (const item of items) list.push(item);
  return list;
}
