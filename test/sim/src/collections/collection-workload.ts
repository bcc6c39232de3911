import type { Random, Runtime } from '@flotilla/runtime';
import type { HistoryRecorder } from '@flotilla/test-harness';
import { type Change, type Collection, ConditionError, TransactionError } from '@flotilla/transaction';
import { bytesOf, counterKey, isProbeKey, mortalKey, registerKeys, textOf } from '../key-space.ts';
import {
  type CollectionCalls,
  counterBase,
  type FoundEntry,
  firstCollectionProcess,
  kindOf,
  type Report,
} from './collection-history.ts';

/** The collection as one client sees it, with values as text. */
type Items = Collection<string>;

/** The surroundings of a {@link CollectionWorkload}. */
export interface CollectionWorkloadOptions {
  readonly history: HistoryRecorder;
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  /** Whether the stores' wall clocks agree with the clients' clock. */
  readonly hasTrueClocks: boolean;
  /** Called for an error that the collection's contract does not allow. */
  readonly onOddity: (text: string) => void;
}

/** Actions after which other registers are used, so that what a checker has to search stays short. */
const actionsPerGeneration = 150;
/** So many digits of a counter are exact. */
const incrementsPerCounter = 24;
/** From this many actions on, a scan reads a sixteenth of the keys. */
const actionsOfSmallCollection = 500;
const longestTtlMs = 2_000;
const pollMs = 100;
/** The failures that faults may cause. */
const expectedCodes = new Set([
  'unavailable',
  'outcomeUnknown',
  'lockTimeout',
  'conflict',
  'deadlock',
  'snapshotExpired',
]);

/** How far a watcher has got. */
interface Progress {
  /** `undefined` while the watcher loads the present entries. */
  version: string | undefined;
  readonly mortalKeys: Set<string>;
}

/** Uses one collection through any number of clients, and records a history for `judgeCollection`. Simulation and chaos share it. */
export class CollectionWorkload {
  readonly #options: CollectionWorkloadOptions;
  readonly #watchers: Progress[] = [];
  #process = firstCollectionProcess;
  #actions = 0;
  #increments = 0;
  #lastMortal = 0;

  constructor(options: CollectionWorkloadOptions) {
    this.#options = options;
  }

  /** Does one random thing. */
  async act(items: Items, random: Random): Promise<void> {
    this.#actions += 1;
    const keys = registerKeys(Math.floor(this.#actions / actionsPerGeneration));
    const at = random.integer(0, keys.length);
    const [key, other] = [keys[at], keys[(at + random.integer(1, keys.length)) % keys.length]] as [string, string];
    // Long values are stored apart from their versions.
    const value = `${this.#actions}`.padEnd(random.fraction() < 0.05 ? 60 : 0, '.');
    const dice = random.fraction();
    if (dice < 0.15) await this.#read(items, key);
    else if (dice < 0.3) await this.#put(items, key, value);
    else if (dice < 0.33) await this.#remove(items, key);
    else if (dice < 0.38) await this.#revive(items, key, value);
    else if (dice < 0.46) await this.#swap(items, key, value);
    else if (dice < 0.62) await this.#batch(items, [key, other], value);
    else if (dice < 0.74) await this.#count(items, random);
    else if (dice < 0.82) await this.#outlive(items, value, random);
    else if (dice < 0.88) await this.#read(items, mortalKey(this.#lastMortal));
    else await this.#scan(items, this.#actions < actionsOfSmallCollection ? '' : random.integer(0, 16).toString(16));
  }

  /** Follows the collection until `signal` aborts. Now and then the watcher rests, or resumes behind its last version in another client. */
  async watch(clients: readonly Items[], random: Random, signal: AbortSignal): Promise<void> {
    const { history, runtime } = this.#options;
    const progress: Progress = { version: undefined, mortalKeys: new Set() };
    const name = `watcher ${this.#watchers.push(progress)}`;
    while (!signal.aborted) {
      const items = clients[random.integer(0, clients.length)] as Items;
      const from = progress.version === undefined ? { initial: true } : { after: progress.version };
      for await (const change of items.watch({}, { ...from, signal })) {
        if ('key' in change && isProbeKey(change.key)) continue;
        history.invoke(this.#process++, 'watch', name).ok(reportOf(change));
        advance(progress, change);
        if (progress.version === undefined) continue;
        if (random.fraction() < 0.01) await runtime.timers.sleep(random.integer(0, 4_000), signal).catch(() => {});
        // The changes of a batch share a version, so only a single write is a place to resume from.
        if ('key' in change && kindOf(change.key) !== 'register' && random.fraction() < 0.1) break;
      }
    }
  }

  /**
   * After the last fault and the last action: waits until the watchers have heard of every expiry, scans everything, and lets the watchers
   * get beyond that scan. Resolves with what has not happened within `limitMs`.
   */
  async finish(items: Items, limitMs: number): Promise<string | undefined> {
    const { hasTrueClocks, runtime } = this.#options;
    const endMs = runtime.clock.monotonicMs() + limitMs;
    let last: string | undefined;
    const write = async (): Promise<boolean> => {
      this.#actions += 1;
      last = await this.#put(items, registerKeys(0)[0] as string, `${this.#actions}`);
      return last !== undefined;
    };
    const hasArrived = () => this.#watchers.every(({ version = '' }) => version >= (last as string));
    const isSwept = () => !hasTrueClocks || this.#watchers.every(({ mortalKeys }) => mortalKeys.size === 0);
    const steps: readonly (readonly [string, () => boolean | Promise<boolean>])[] = [
      ['the collection takes no write', write],
      ['a watch has fallen silent', hasArrived],
      ['a watch has not reported the expiry of a key that nobody reads', isSwept],
      ['the collection cannot be scanned', () => this.#scan(items, '')],
      ['the collection takes no write', write],
      ['a watch has fallen silent', hasArrived],
    ];
    for (const [complaint, isDone] of steps) {
      while (!(await isDone())) {
        if (runtime.clock.monotonicMs() > endMs) return `${complaint}, ${limitMs / 1_000} s after the last action`;
        await runtime.timers.sleep(pollMs);
      }
    }
    return undefined;
  }

  #read(items: Items, key: string): Promise<FoundEntry | null | undefined> {
    const { hasTrueClocks, runtime } = this.#options;
    return this.#record('read', [key], null, async () => {
      const beganMs = runtime.clock.wallMs();
      const entry = await items.getEntry(key);
      if (entry === undefined) return null;
      const found = { value: recorded(key, entry.value), version: entry.version };
      return hasTrueClocks && entry.expiresAt ? { ...found, leftMs: entry.expiresAt.getTime() - beganMs } : found;
    });
  }

  #put(items: Items, key: string, value: string): Promise<string | undefined> {
    return this.#record('write', [key], { value }, () => items.put(key, stored(value)));
  }

  async #remove(items: Items, key: string): Promise<void> {
    await this.#record('remove', [key], null, () => items.delete(key).then(() => null));
  }

  /** Brings back a key that a scan has found deleted. The second scan comes after the leader's own survey of the deletion. */
  async #revive(items: Items, key: string, value: string): Promise<void> {
    const prefix = key.slice(0, 1);
    await this.#remove(items, key);
    await this.#scan(items, prefix);
    await this.#put(items, key, value);
    await this.#options.runtime.timers.sleep(300);
    await this.#scan(items, prefix);
  }

  async #swap(items: Items, key: string, value: string): Promise<void> {
    const found = await this.#read(items, key);
    if (found === undefined) return;
    await this.#record('swap', [key], { value, expected: found?.value ?? null }, () =>
      items.put(key, stored(value), { ifVersion: found?.version ?? null }).catch((error: unknown) => {
        if (error instanceof ConditionError) return null;
        throw error;
      }),
    );
  }

  async #batch(items: Items, keys: readonly string[], value: string): Promise<void> {
    const writes = keys.map((key) => ({ type: 'put', key, value: stored(value) }) as const);
    await this.#record('write', keys, { value }, () => items.batch(writes));
  }

  /** Sends a few increments at once, so that the leader decides them in one step. */
  async #count(items: Items, random: Random): Promise<void> {
    const current = (): string => counterKey(Math.floor(this.#increments / incrementsPerCounter));
    const increment = () => {
      const [key, by] = [current(), counterBase ** (this.#increments % incrementsPerCounter)];
      this.#increments += 1;
      return this.#record('increment', [key], by, () => items.increment(key, by));
    };
    await Promise.all(Array.from({ length: random.integer(1, 5) }, increment));
    if (random.fraction() < 0.3) await this.#read(items, current());
  }

  /** Writes a key that expires. Half of the time it is read just after its expiry, before the leader has swept it. */
  async #outlive(items: Items, value: string, random: Random): Promise<void> {
    const { hasTrueClocks, runtime } = this.#options;
    this.#lastMortal = this.#actions;
    const key = mortalKey(this.#lastMortal);
    const isAwaited = random.fraction() < 0.5;
    const ttlMs = random.integer(20, isAwaited ? longestTtlMs / 5 : longestTtlMs);
    const input = hasTrueClocks ? { value, ttlMs } : { value };
    await this.#record('write', [key], input, () => items.put(key, stored(value), { ttlMs }));
    if (!isAwaited) return;
    const beganMs = runtime.clock.monotonicMs();
    const leftMs = (await this.#read(items, key))?.leftMs ?? ttlMs;
    await runtime.timers.sleep(Math.max(0, beganMs + Math.min(leftMs, ttlMs) + 1 - runtime.clock.monotonicMs()));
    await this.#read(items, key);
  }

  /** The first entries of a watch come from a scan, and unlike `scan` the watch tells their version. */
  async #scan(items: Items, prefix: string): Promise<boolean> {
    const scanned = await this.#record('scan', [prefix], null, async () => {
      let entries: Record<string, FoundEntry> = {};
      for await (const change of items.watch({ prefix }, { initial: true, timeoutMs: 1_000 })) {
        const { key = '', value = '', type, version } = reportOf(change);
        if (type === 'current') return { version, entries };
        if (type === 'reset') entries = {};
        else if (!isProbeKey(key)) entries[key] = { value, version };
      }
      throw new Error('a watch has ended by itself');
    });
    return scanned !== undefined;
  }

  /** Records a call as one operation for each key, with the outcome that its error promises. `undefined` stands for a failure. */
  async #record<Name extends keyof CollectionCalls>(
    op: Name,
    keys: readonly string[],
    input: CollectionCalls[Name][0],
    call: () => Promise<CollectionCalls[Name][1]>,
  ): Promise<CollectionCalls[Name][1] | undefined> {
    const { history, onOddity } = this.#options;
    const operations = keys.map((key) => history.invoke(this.#process++, op, key, input));
    try {
      const output = await call();
      for (const operation of operations) operation.ok(output);
      return output;
    } catch (error) {
      const code = error instanceof TransactionError ? error.code : '';
      const isOdd = !expectedCodes.has(code);
      if (isOdd) onOddity(`${op} ${keys.join(', ')} ended with ${error instanceof Error ? error.stack : error}`);
      for (const operation of operations) isOdd || code === 'outcomeUnknown' ? operation.info() : operation.fail();
      return undefined;
    }
  }
}

function stored(value: string): string {
  return bytesOf(value).toString();
}

function recorded(key: string, text: string): string {
  return kindOf(key) === 'counter' ? text : (textOf(Buffer.from(text)) as string);
}

function reportOf(change: Change<string>): Report {
  return change.type === 'put' ? { ...change, value: recorded(change.key, change.value) } : change;
}

function advance(progress: Progress, change: Change<string>): void {
  if (change.type === 'reset') {
    progress.version = undefined;
    progress.mortalKeys.clear();
    return;
  }
  if (change.type === 'current' || progress.version !== undefined) progress.version = change.version;
  if (change.type === 'put' && kindOf(change.key) === 'mortal') progress.mortalKeys.add(change.key);
  if (change.type === 'expire') progress.mortalKeys.delete(change.key);
}
