import type { Call } from './collection-history.ts';
import { Conviction } from './conviction.ts';

/** What a key has held from a version on; null for nothing. */
interface State {
  readonly version: string;
  readonly value: string | null;
}

/** A copy of a collection that one watcher has kept up, with all its past states, from its first entries to a reset or the end. */
export class WatchedCopy {
  readonly watcher: string;
  readonly #states = new Map<string, State[]>();
  /** The version of the first entries; `undefined` while they are loaded. */
  #from: string | undefined;
  #last: Call<'watch'> | undefined;

  private constructor(watcher: string) {
    this.watcher = watcher;
  }

  /** Replays what one watcher was told. @throws {Conviction} for a change that comes out of order, or twice. */
  static replay(watcher: string, reports: readonly Call<'watch'>[]): WatchedCopy[] {
    let copy = new WatchedCopy(watcher);
    const copies = [copy];
    for (const report of reports) {
      if (report.output.type === 'reset') {
        copy = new WatchedCopy(watcher);
        copies.push(copy);
      } else copy.#take(report);
    }
    return copies;
  }

  get keys(): Iterable<string> {
    return this.#states.keys();
  }

  /** Whether the copy knows the state at a version. More changes may share the last version that was reported. */
  covers(version: string): boolean {
    return this.#from !== undefined && this.#from <= version && version < (this.#last?.output.version ?? '');
  }

  /** Whether the watch had to report a change of this version. */
  follows(version: string): boolean {
    return this.covers(version) && version !== this.#from;
  }

  stateAt(key: string, version: string): State {
    return this.#states.get(key)?.findLast((state) => state.version <= version) ?? { version: '', value: null };
  }

  /** The values that a key has had from one version to just before another. */
  valuesBetween(key: string, from: string, to: string): (string | null)[] {
    const later = this.#states.get(key)?.filter(({ version }) => from < version && version < to) ?? [];
    return [this.stateAt(key, from), ...later].map(({ value }) => value);
  }

  #take(report: Call<'watch'>): void {
    const { key, type, value = null, version } = report.output;
    const last = this.#last;
    if (last !== undefined && version < last.output.version)
      throw new Conviction(`${this.watcher} got a version after a later one`, last, report);
    if (type === 'current') this.#from ??= version;
    if (this.#from !== undefined) this.#last = report;
    if (key === undefined) return;
    const states = this.#states.get(key) ?? [];
    if (states.at(-1)?.version === version) throw new Conviction(`${this.watcher} got a change twice`, report);
    states.push({ version, value });
    this.#states.set(key, states);
  }
}
