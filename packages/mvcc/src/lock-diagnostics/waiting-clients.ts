import type { flotillapb } from '@flotilla/protocol';
import type { ClientInfo, Clock } from '@flotilla/runtime';

/** A client waits by one request after another, and a program tries again after a timeout. Waits with a shorter gap count as one. */
const maxGapMs = 10_000;
/** Further clients still prolong the wait, but are not named. */
const maxClients = 64;

/** Waits that follow each other. */
class Spell {
  #sinceMs = 0;
  #lastMs = Number.NEGATIVE_INFINITY;
  #underWay = 0;

  begin(nowMs: number): void {
    if (this.isOver(nowMs)) this.#sinceMs = nowMs;
    this.#underWay += 1;
  }

  end(nowMs: number): void {
    this.#underWay -= 1;
    this.#lastMs = nowMs;
  }

  isOver(nowMs: number): boolean {
    return this.idleMs(nowMs) > maxGapMs;
  }

  idleMs(nowMs: number): number {
    return this.#underWay > 0 ? 0 : nowMs - this.#lastMs;
  }

  waitedMs(nowMs: number): number {
    return this.isOver(nowMs) ? 0 : nowMs - this.idleMs(nowMs) - this.#sinceMs;
  }
}

/** Who waits for one lock or reservation, and since when. */
export class WaitingClients {
  readonly #clock: Clock;
  readonly #all = new Spell();
  readonly #clients = new Map<ClientInfo, { readonly spell: Spell; readonly key: Uint8Array }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether nobody has waited lately. */
  get isOver(): boolean {
    return this.#all.isOver(this.#clock.monotonicMs());
  }

  /** The time from the first wait to the latest; 0 if nobody has waited lately. */
  get waitedMs(): number {
    return Math.round(this.#all.waitedMs(this.#clock.monotonicMs()));
  }

  /** Notes that a client begins to wait, and returns what notes the end. */
  begin(client: ClientInfo, key: Uint8Array): () => void {
    const nowMs = this.#clock.monotonicMs();
    const spell = this.#clients.get(client)?.spell ?? this.#add(client, key, nowMs);
    for (const each of [this.#all, spell]) each.begin(nowMs);
    return () => {
      for (const each of [this.#all, spell]) each.end(this.#clock.monotonicMs());
    };
  }

  list(): flotillapb.KeyWaiter[] {
    const nowMs = this.#clock.monotonicMs();
    return [...this.#clients].flatMap(([client, { key, spell }]) =>
      spell.isOver(nowMs)
        ? []
        : { client, key, waitedMs: Math.round(spell.waitedMs(nowMs)), idleMs: Math.round(spell.idleMs(nowMs)) },
    );
  }

  #add(client: ClientInfo, key: Uint8Array, nowMs: number): Spell {
    const spell = new Spell();
    if (this.#clients.size >= maxClients)
      for (const [other, known] of this.#clients) if (known.spell.isOver(nowMs)) this.#clients.delete(other);
    // The key is copied, because a view would keep its whole request in memory.
    if (this.#clients.size < maxClients) this.#clients.set(client, { spell, key: new Uint8Array(key) });
    return spell;
  }
}
