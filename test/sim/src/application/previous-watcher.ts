import type { Random, Timers } from '@flotilla/runtime';
import type { ChangeWithPrevious, TransactionClient } from '@flotilla/transaction';
import { isProbeKey } from '../key-space.ts';
import { itemsOf, markKey } from './application-workload.ts';

/** Keeps a copy of the collection, with which the `previous` of each change has to agree. */
export class PreviousWatcher {
  readonly counts = { 'compared changes': 0, resumes: 0, resets: 0 };
  violation: string | undefined;
  /** A key that was deleted stays, without a value. */
  readonly #copy = new Map<string, string | undefined>();
  /** `undefined` while the present entries are loaded. */
  #version: string | undefined;

  /** Watches until `signal` aborts. Now and then the watcher rests, and resumes in any of the clients. */
  async run(
    clients: readonly TransactionClient<Uint8Array>[],
    timers: Timers,
    random: Random,
    signal: AbortSignal,
  ): Promise<void> {
    while (!signal.aborted) {
      const items = itemsOf(clients[random.integer(0, clients.length)] as TransactionClient<Uint8Array>);
      const from = this.#version === undefined ? { initial: true } : { after: this.#version };
      for await (const change of items.watch({}, { ...from, previous: true, signal })) {
        // The changes of a transaction share a version, so the watcher leaves before the first of them.
        const isBetween = this.#version !== undefined && change.version > this.#version;
        if (isBetween && random.fraction() < 0.05) break;
        this.#take(change);
      }
      this.counts.resumes += 1;
      await timers.sleep(random.integer(0, 2_000), signal).catch(() => {});
    }
  }

  /** Whether the watcher has got as far as a version. */
  hasReached(version: string): boolean {
    return (this.#version ?? '') >= version;
  }

  #take({ key, previous, type, value, version }: ChangeWithPrevious<string>): void {
    if (type === 'reset') {
      this.counts.resets += 1;
      this.#copy.clear();
      this.#version = undefined;
    } else if (type === 'current' || this.#version !== undefined) this.#version = version;
    if (key === undefined || isProbeKey(key)) return;
    const known = this.#copy.get(key);
    this.counts['compared changes'] += 1;
    // The present entries leave out one that has expired by the time they are read, whose expiry follows.
    const wasHidden = !this.#copy.has(key) && key.endsWith('+');
    if (previous !== known && !wasHidden)
      this.violation ??= `a change of ${key} at ${version} has the previous value ${previous}, and it was ${known}`;
    if (key === markKey && Number(value) < Number(known))
      this.violation ??= `step ${value} has written after step ${known}`;
    this.#copy.set(key, value);
  }
}
