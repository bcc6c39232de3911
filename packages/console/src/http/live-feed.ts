import type { Runtime, TimerHandle } from '@flotilla/runtime';
import type { Topic } from '../topic.ts';
import { reasonOf } from './failure.ts';

/** Receives events. A viewer that `isBusy` is skipped, and gets the newest value later. */
export interface Viewer {
  send(topic: string, json: string): void;
  readonly isBusy: boolean;
}

interface Watcher {
  readonly viewer: Viewer;
  seen: unknown;
  json: string;
  /** The newest value, if the viewer was busy when it came. */
  missed?: unknown;
  /** Whether the viewer's last event was a failure notice. */
  isWarned: boolean;
}

/** Viewers get a failure notice when a read takes longer than this. */
const patienceMs = 4_000;

/** Reads one topic for all who watch it, and not at all while nobody does. */
export class LiveFeed {
  readonly #name: string;
  readonly #topic: Topic;
  readonly #runtime: Runtime;
  readonly #watchers = new Set<Watcher>();
  #reading: AbortController | undefined;
  #next: TimerHandle | undefined;

  constructor(name: string, topic: Topic, runtime: Runtime) {
    this.#name = name;
    this.#topic = topic;
    this.#runtime = runtime;
  }

  get hasViewers(): boolean {
    return this.#watchers.size > 0;
  }

  /** Shows the topic to a viewer until the function that is returned is called. */
  watch(viewer: Viewer): () => void {
    const watcher: Watcher = { viewer, seen: undefined, json: '', isWarned: false };
    this.#watchers.add(watcher);
    // A new viewer does not wait for the next round.
    this.#next?.cancel();
    if (this.#reading === undefined) void this.#round();
    return () => {
      this.#watchers.delete(watcher);
      if (this.#watchers.size > 0) return;
      this.#next?.cancel();
      this.#reading?.abort(new Error('the topic has no viewers any more'));
    };
  }

  /** Shows a viewer what it has missed while it was busy, as with a large event of another topic: the next read may be a minute away. */
  catchUp(viewer: Viewer): void {
    for (const watcher of this.#watchers) {
      if (watcher.viewer === viewer && watcher.missed !== undefined) this.#show(watcher, watcher.missed, new Map());
    }
  }

  async #round(): Promise<void> {
    const reading = new AbortController();
    this.#reading = reading;
    const patience = this.#runtime.timers.after(patienceMs, () => this.#complain('the cluster takes long to answer'));
    try {
      const value = await this.#topic.read(reading.signal);
      // Most have seen the same, and are told the same.
      const texts = new Map<unknown, string | undefined>();
      for (const watcher of this.#watchers) this.#show(watcher, value, texts);
    } catch (error) {
      if (!reading.signal.aborted) this.#complain(reasonOf(error));
    }
    patience.cancel();
    this.#reading = undefined;
    if (this.#watchers.size === 0) return;
    // Somebody came while the last round was being given up, and has seen nothing yet.
    const delayMs = reading.signal.aborted ? 0 : this.#topic.intervalMs();
    this.#next = this.#runtime.timers.after(delayMs, () => void this.#round());
  }

  #show(watcher: Watcher, value: unknown, texts: Map<unknown, string | undefined>): void {
    watcher.missed = watcher.viewer.isBusy ? value : undefined;
    if (watcher.viewer.isBusy) return;
    if (watcher.isWarned) this.#warn(watcher, '');
    const { seen } = watcher;
    if (!texts.has(seen)) texts.set(seen, this.#textOf(value, seen));
    const json = texts.get(seen);
    if (json === undefined) return;
    watcher.seen = value;
    if (json === watcher.json) return;
    watcher.json = json;
    watcher.viewer.send(this.#name, json);
  }

  #textOf(value: unknown, seen: unknown): string | undefined {
    const { tell } = this.#topic;
    return JSON.stringify(tell === undefined ? value : tell(value, seen));
  }

  #complain(message: string): void {
    for (const watcher of this.#watchers) this.#warn(watcher, message);
  }

  /** Says why there is nothing new; an empty message says that all is well again. */
  #warn(watcher: Watcher, message: string): void {
    watcher.missed = undefined;
    watcher.isWarned = message !== '';
    watcher.viewer.send('failure', JSON.stringify({ topic: this.#name, message }));
  }
}
