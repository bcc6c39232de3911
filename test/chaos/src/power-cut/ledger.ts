/** What a key holds: the version of its last write, or `absent` for no value. Any other text describes a value that nobody wrote. */
export type KeyState = string;

export const absent: KeyState = 'absent';

/** The writer's line for a write that begins, or that was acknowledged. */
export function journalLine(event: 'begun' | 'acknowledged', key: string, state: KeyState): string {
  return `${event} ${key} ${state}\n`;
}

/** The lines of a writer's output that tell of writes. A line that a kill has cut short is left out. */
export function parseJournal(output: string): { isAcknowledged: boolean; key: string; state: KeyState }[] {
  return [...output.matchAll(/^(begun|acknowledged) (\S+) (\S+)\n/gm)].map(([, event, key = '', state = '']) => {
    return { isAcknowledged: event === 'acknowledged', key, state };
  });
}

/** Knows what each key may hold after a power cut: its last acknowledged write, or a write whose outcome the writer did not learn. */
export class Ledger {
  #certain = new Map<string, KeyState>();
  readonly #undecided = new Map<string, Set<KeyState>>();

  /** Takes in a writer's output, and returns the number of acknowledged writes. */
  record(output: string): number {
    let acknowledged = 0;
    for (const { isAcknowledged, key, state } of parseJournal(output)) {
      const undecided = this.#undecided.get(key) ?? new Set();
      this.#undecided.set(key, undecided);
      if (isAcknowledged) {
        undecided.delete(state);
        this.#certain.set(key, state);
        acknowledged += 1;
      } else undecided.add(state);
    }
    return acknowledged;
  }

  /** Returns one complaint for each key that holds what it must not. What was found counts as certain from then on. */
  audit(found: ReadonlyMap<string, KeyState>): string[] {
    const complaints: string[] = [];
    for (const key of new Set([...this.#certain.keys(), ...found.keys()])) {
      const [state, certain] = [found.get(key) ?? absent, this.#certain.get(key) ?? absent];
      if (state === certain || this.#undecided.get(key)?.has(state) === true) continue;
      complaints.push(`${key} is ${state}, but ${certain} was acknowledged`);
    }
    this.#certain = new Map(found);
    this.#undecided.clear();
    return complaints;
  }
}
