// Puts the stores' parts of each transaction together, in the form that `flotilla transaction list --json` and the console give.
import { flotillapb, type kvrpcpb } from '@flotilla/protocol';
import { compareKeys, keyText, splitEntryKey } from '@flotilla/region';
import { boundedClient, type ClientInfo, clientText } from '@flotilla/runtime';
import { collectionOfKey, msBetween, shownEntryKey, shownKey, shownTransactionalKey } from '@flotilla/txn-format';
import type { LockSurvey } from './lock-survey.ts';

/** A key for people. No text has a character that a terminal would interpret. */
export interface ShownKey {
  /** `null` for a key outside collections. */
  readonly collection: string | null;
  /** Within the collection; `(indexes)` for a row of one of its indexes, and `(range)` for a range that a transaction has reserved. */
  readonly key: string;
  /** Both together, as `orders/17`. */
  readonly text: string;
}

/** A client, with the words for it. */
export interface ShownClient extends ClientInfo {
  readonly text: string;
}

/** A client that waits for a key, or has waited within the last ten seconds. */
export interface ShownWaiter extends ShownKey {
  readonly client: ShownClient;
  readonly waitedMs: number;
  /** The time since its last wait ended; 0 while it waits. */
  readonly idleMs: number;
}

/** A transaction that holds locks or reservations. */
export interface HoldingTransaction {
  /** Its start timestamp, in decimal digits. */
  readonly id: string;
  readonly ageMs: number;
  /** `null` if no leader knows the client. */
  readonly client: ShownClient | null;
  /** Whether its client has stopped renewing its locks. The next writer that meets one removes it. */
  readonly isAbandoned: boolean;
  readonly collections: readonly string[];
  readonly lockCount: number;
  readonly claimCount: number;
  /** Some of its keys, those that others wait for first. */
  readonly keys: readonly (ShownKey & { readonly kind: 'lock' | 'claim' })[];
  /** The longest wait first. */
  readonly waiters: readonly ShownWaiter[];
}

/** The transactions that hold locks or reservations: those that keep others waiting first, and then the oldest. */
export interface LockReport {
  readonly transactions: readonly HoldingTransaction[];
  /** False if some regions could not be read. */
  readonly isComplete: boolean;
  /** What the list lacks, in sentences without a full stop. */
  readonly notes: readonly string[];
}

/** Whether the viewer of a list may read a transactional key. */
export type MayRead = (key: Uint8Array) => boolean;

const maxShownKeys = 100;

/** The list as of the timestamp `now`. With `mayRead`, it names and counts only such keys, and leaves out the transactions without any. */
export function listOf(survey: LockSurvey, now: bigint, mayRead?: MayRead): LockReport {
  const parts = [...survey.holders, ...holdersOfBareLocks(survey)].map((part) =>
    mayRead ? narrowed(part, mayRead) : part,
  );
  const held = parts.filter(({ claimCount, lockCount }) => lockCount + claimCount > 0);
  const clients = new Map(parts.flatMap(({ client, startVersion }) => (client ? [[startVersion, client]] : [])));
  const longestWait = ({ waiters }: HoldingTransaction): number => waiters[0]?.waitedMs ?? -1;
  const transactions = byStart(held, ({ startVersion }) => startVersion)
    .map(([start, own]) => transactionOf(start, own, clients.get(start), now))
    .sort((a, b) => longestWait(b) - longestWait(a) || b.ageMs - a.ageMs);
  return { transactions, isComplete: survey.failures.length === 0, notes: notesOf(survey, mayRead === undefined) };
}

function byStart<Item>(items: readonly Item[], startOf: (item: Item) => bigint): [bigint, Item[]][] {
  const groups = new Map<bigint, Item[]>();
  for (const item of items) {
    const group = groups.get(startOf(item)) ?? [];
    group.push(item);
    groups.set(startOf(item), group);
  }
  return [...groups];
}

/** A region that has just been split may be in a store's answer too. */
function holdersOfBareLocks({ bareLocks, holders }: LockSurvey): flotillapb.Holder[] {
  const nameOf = ({ key, lockVersion }: kvrpcpb.LockInfo): string => `${lockVersion} ${keyText(key)}`;
  const told = new Set(holders.flatMap(({ locks }) => locks.map(nameOf)));
  const further = bareLocks.filter((lock) => !told.has(nameOf(lock)));
  return byStart(further, ({ lockVersion }) => lockVersion).map(([startVersion, locks]) =>
    flotillapb.Holder.create({ startVersion, locks, lockCount: locks.length }),
  );
}

/** The keys that a store has only counted may belong to any collection, so they no longer count. */
function narrowed(holder: flotillapb.Holder, mayRead: MayRead): flotillapb.Holder {
  const locks = holder.locks.filter(({ key }) => mayRead(key));
  const claimedKeys = holder.claimedKeys.filter(mayRead);
  const claimedRanges = holder.claimedRanges.filter(mayRead);
  const waiters = holder.waiters.filter(({ key }) => mayRead(key));
  const counts = { lockCount: locks.length, claimCount: claimedKeys.length + claimedRanges.length };
  return { ...holder, locks, claimedKeys, claimedRanges, waiters, ...counts };
}

function transactionOf(
  start: bigint,
  parts: readonly flotillapb.Holder[],
  client: ClientInfo | undefined,
  now: bigint,
): HoldingTransaction {
  const ageMs = Math.max(0, msBetween(start, now));
  const locks = parts.flatMap((part) => part.locks);
  const primary = locks.find(({ key, primaryLock }) => compareKeys(key, primaryLock) === 0);
  const waiters = parts
    .flatMap((part) => part.waiters)
    .map(({ client: waiter, idleMs, key, waitedMs }) => ({
      client: shownClient(waiter),
      ...shown(key),
      waitedMs,
      idleMs,
    }))
    .sort((a, b) => b.waitedMs - a.waitedMs);
  const awaited = new Set(waiters.map(({ text }) => text));
  const keys = [
    ...locks.map(({ key }) => ({ kind: 'lock' as const, ...shown(key) })),
    ...parts.flatMap((part) => part.claimedKeys).map((key) => ({ kind: 'claim' as const, ...shown(key) })),
    ...parts.flatMap((part) => part.claimedRanges).map((key) => ({ kind: 'claim' as const, ...shownRange(key) })),
  ].sort((a, b) => Number(awaited.has(b.text)) - Number(awaited.has(a.text)));
  return {
    id: String(start),
    ageMs,
    client: client === undefined ? null : shownClient(client),
    isAbandoned: primary !== undefined && ageMs > primary.lockTtl,
    collections: [...new Set(keys.flatMap(({ collection }) => collection ?? []))].sort(),
    lockCount: parts.reduce((sum, { lockCount }) => sum + lockCount, 0),
    claimCount: parts.reduce((sum, { claimCount }) => sum + claimCount, 0),
    // All rows of a collection's indexes have the same text.
    keys: [...new Map(keys.map((key) => [`${key.kind} ${key.text}`, key])).values()].slice(0, maxShownKeys),
    waiters,
  };
}

function shownClient(told: ClientInfo | undefined): ShownClient {
  const client = boundedClient(told);
  return { ...client, text: clientText(client) };
}

function shown(key: Uint8Array): ShownKey {
  const [name, text] = [collectionOfKey(key), shownTransactionalKey(key)];
  if (name === undefined) return { collection: null, key: text, text };
  const entry = splitEntryKey(key);
  return { collection: shownKey(Buffer.from(name)), key: entry ? shownEntryKey(entry.key) : '(indexes)', text };
}

function shownRange(start: Uint8Array): ShownKey {
  const { collection } = shown(start);
  return { collection, key: '(range)', text: collection === null ? '(range)' : `${collection} (range)` };
}

/** The reason of a failure may name a key. */
function notesOf({ bareRegions, failures, isCut }: LockSurvey, tellsReason: boolean): string[] {
  const regions = (count: number): string => (count === 1 ? '1 region' : `${count} regions`);
  const notes: string[] = [];
  if (failures.length > 0)
    notes.push(`the locks of ${regions(failures.length)} could not be read${tellsReason ? `: ${failures[0]}` : ''}`);
  if (bareRegions > 0)
    notes.push(`clients, claims and waiters are missing for ${regions(bareRegions)} whose leader has just changed`);
  if (isCut) notes.push('there are more locks or transactions than a list has room for');
  return notes;
}
