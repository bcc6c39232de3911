import type { InstanceFeed, ServiceList, ServiceQuery } from '@flotilla/coordination/directory';
import { matchesQuery } from '@flotilla/coordination/directory';
import type { Clock } from '@flotilla/runtime';
import type { Instance } from '../instance.ts';
import { type DiscoveredInstance, toServiceInfos } from './discovered-instance.ts';
import type { ZoneSchedule } from './zone-weights.ts';

/** The last good instance list of one app, and its listeners. */
export class AppFeed implements InstanceFeed {
  readonly name: string;
  /** Always 0: all failures of this registry are temporary. */
  readonly refusals = 0;
  /** The timestamp of the list, at the node that it came from. */
  known = 0n;
  /** The instances as the registry tells of them. */
  source: readonly Instance[] = [];
  users = 0;
  schedule: ZoneSchedule | undefined;
  lastFailure: unknown;
  fatal: unknown;
  readonly #clock: Clock;
  readonly #listeners = new Set<() => void>();
  #instances: readonly DiscoveredInstance[] | undefined;
  /** Whether the registry lists no instance any more, so that the last non-empty list is kept. */
  #isRetained = false;
  #staleSince: Date | undefined;
  #setAsideAt: Date | undefined;

  constructor(name: string, clock: Clock) {
    this.name = name;
    this.#clock = clock;
  }

  /** Whether there is a list to answer from. A list from an earlier use counts only once the nodes have been asked again. */
  get hasList(): boolean {
    return this.#instances !== undefined && this.#setAsideAt === undefined;
  }

  /** Marks the list as one that nobody follows, and that is kept only in case no node answers at its next use. */
  setAside(): void {
    this.lastFailure = undefined;
    this.known = 0n;
    this.#setAsideAt = new Date(this.#clock.wallMs());
  }

  get instances(): readonly DiscoveredInstance[] {
    return this.#instances ?? [];
  }

  hurry(): void {
    // A poll is always under way, or tried again within a second.
  }

  list(query: ServiceQuery): ServiceList {
    const instances = this.instances.filter((instance) => matchesQuery(instance, query));
    return {
      name: this.name,
      instances,
      revision: this.known,
      isStale: this.#staleSince !== undefined,
      staleSince: this.#staleSince,
      isProtected: this.#isRetained,
      retained: new Set(this.#isRetained ? instances.map(({ instanceId }) => instanceId) : []),
    };
  }

  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Takes a new list. An empty list never replaces the last one: calling instances that may be gone is better than calling none. */
  take(source: readonly Instance[], known: bigint): void {
    const isEmpty = source.length === 0;
    this.#setAsideAt = undefined;
    this.#isRetained = isEmpty && this.instances.length > 0;
    if (!isEmpty || this.#instances === undefined) {
      this.source = source;
      this.#instances = toServiceInfos(source);
    }
    // With an old timestamp the next answer is a change to the list that is kept.
    if (!isEmpty) this.known = known;
    this.confirm();
    this.#tell();
  }

  /** Marks the list as current, because a node has answered. */
  confirm(): void {
    this.lastFailure = undefined;
    if (this.#staleSince === undefined) return;
    this.#staleSince = undefined;
    this.#tell();
  }

  /** Marks the list as stale, because no node answers. */
  doubt(failure: unknown): void {
    this.lastFailure = failure;
    this.#staleSince ??= this.#setAsideAt ?? new Date(this.#clock.wallMs());
    this.#setAsideAt = undefined;
    this.#tell();
  }

  end(reason: unknown): void {
    this.fatal = reason;
    this.#tell();
  }

  #tell(): void {
    for (const listener of [...this.#listeners]) listener();
  }
}
