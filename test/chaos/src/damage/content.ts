// The data of a run. Each generation overwrites and deletes a part of the keys, so that older tables hold values that must never show again.
import { createHash } from 'node:crypto';
import type { Database } from 'flotilla';

/** The raw keys, in order. */
export const rawKeys = numbered('key', 400);
const transactionKeys = numbered('account', 24);
const configKeys = numbered('setting', 3);

/** The ways in which keys are written. */
export type KeySpace = 'raw' | 'transaction' | 'config';

function numbered(name: string, count: number): string[] {
  return Array.from({ length: count }, (_, number) => `${name}-${String(number).padStart(4, '0')}`);
}

/** The value that a generation writes to a key: `null` deletes the key, and `undefined` leaves it alone. */
function changeOf(key: string, generation: number): string | null | undefined {
  const hash = createHash('sha512').update(`${key} ${generation}`).digest();
  const chance = generation === 1 ? 0 : (hash[0] as number) / 256;
  if (chance < 0.35) return `${key} of generation ${generation} ${hash.toString('base64')}`;
  return chance < 0.5 && !configKeys.includes(key) ? null : undefined;
}

/** The value of a key after a generation. */
export function rightValue(key: string, generation: number): string | undefined {
  const change = changeOf(key, generation);
  return change === undefined ? rightValue(key, generation - 1) : (change ?? undefined);
}

/** Whether a key has ever had the value, or was absent. That is all that may be said of a doubtful key. */
export function isEarlierValue(key: string, value: string | undefined, generation: number): boolean {
  for (let earlier = 1; earlier <= generation; earlier += 1) if (value === rightValue(key, earlier)) return true;
  return value === undefined;
}

/** Writes one generation. */
export async function writeGeneration(db: Database, generation: number): Promise<void> {
  const apply = (
    target: Pick<Database, 'put' | 'delete'> | Pick<Awaited<ReturnType<Database['begin']>>, 'put' | 'delete'>,
    key: string,
  ) => {
    const change = changeOf(key, generation);
    return change === undefined ? undefined : change === null ? target.delete(key) : target.put(key, change);
  };
  // Several rounds make several records in each log.
  for (let from = 0; from < rawKeys.length; from += 50) {
    await Promise.all(rawKeys.slice(from, from + 50).map((key) => apply(db, key)));
  }
  await db.transaction(async (transaction) => {
    for (const key of transactionKeys) await apply(transaction, key);
  });
  for (const key of configKeys) {
    const change = changeOf(key, generation);
    if (typeof change === 'string') await db.config.set(key, change);
  }
}

/** How reads are judged. */
export interface ReadRules {
  readonly generation: number;
  /** Whether a key may have an earlier value. */
  readonly isDoubtful?: (space: KeySpace, key: string) => boolean;
  /** Judges a read that was refused with the code `damaged`. Without it such a refusal is a failure. */
  readonly onRefusal?: (space: KeySpace, key: string | undefined, error: Error) => void;
}

/** Reads every key in every way. @throws for a wrong answer, and for any failure but a refusal that the rules allow. */
export async function readEverything(db: Database, rules: ReadRules): Promise<void> {
  const { generation, isDoubtful, onRefusal } = rules;
  const judge = (space: KeySpace, key: string, value: string | undefined): void => {
    const right = rightValue(key, generation);
    if (value === right || (isDoubtful?.(space, key) === true && isEarlierValue(key, value, generation))) return;
    throw new WrongDataError(
      `the ${space} key ${key} reads as ${JSON.stringify(value)}, and should be ${JSON.stringify(right)}`,
    );
  };
  const attempt = (space: KeySpace, key: string | undefined, read: () => Promise<void>) =>
    read().catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'damaged' || onRefusal === undefined) throw error;
      onRefusal(space, key, error);
    });
  const getAll = (space: KeySpace, keys: readonly string[], get: (key: string) => Promise<string | undefined>) =>
    Promise.all(keys.map((key) => attempt(space, key, async () => judge(space, key, await get(key)))));
  const scan = (space: KeySpace, keys: readonly string[], pairs: AsyncIterable<{ key: string; value: string }>) =>
    attempt(space, undefined, async () => {
      const found = new Map<string, string>();
      for await (const { key, value } of pairs) found.set(key, value);
      for (const key of new Set([...keys, ...found.keys()])) {
        if (!keys.includes(key)) throw new WrongDataError(`a scan has found the key ${JSON.stringify(key)}`);
        judge(space, key, found.get(key));
      }
    });
  await getAll('raw', rawKeys, (key) => db.get(key));
  await scan('raw', rawKeys, db.scan());
  await scan('raw', rawKeys, db.scan({ reverse: true }));
  await getAll('config', configKeys, async (key) => (await db.config.get(key))?.value);
  // A transaction that has lost some of its records may fail in other ways.
  if (transactionKeys.some((key) => isDoubtful?.('transaction', key))) return;
  const view = await db.snapshot();
  await getAll('transaction', transactionKeys, (key) => view.get(key));
  await scan('transaction', transactionKeys, view.scan());
}

/** A read has returned what it must not. */
export class WrongDataError extends Error {}
