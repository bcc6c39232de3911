import { createKeyTextMap } from '@flotilla/region';

/** The `keyText` of keys, in order. */
export class SortedNames {
  readonly #tree = createKeyTextMap<undefined>();

  constructor(names: Iterable<string>) {
    for (const name of names) this.add(name);
  }

  add(name: string): void {
    this.#tree.set(name, undefined);
  }

  /** The names from `from` up to `to`, which is excluded. Names that are added meanwhile are left out. */
  *within(from: string, to: string | undefined, isReverse: boolean): Generator<string> {
    const tree = this.#tree.clone();
    const entries = isReverse ? tree.entriesReversed(to, undefined, true) : tree.entries(from);
    for (const [name] of entries) {
      if (name < from || (to !== undefined && name >= to)) return;
      yield name;
    }
  }
}
