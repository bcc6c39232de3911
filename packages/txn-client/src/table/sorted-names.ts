import { createKeyTextMap } from '@flotilla/region';

/** The `keyText` of keys, in order. */
export class SortedNames {
  readonly #tree = createKeyTextMap<undefined>();
  /** Names enter the tree only when it is read, because most transactions that scan make their writes afterwards. */
  readonly #added: string[];

  constructor(names: Iterable<string>) {
    this.#added = [...names];
  }

  add(name: string): void {
    this.#added.push(name);
  }

  /** The names from `from` up to `to`, which is excluded. Names that are added meanwhile are left out. */
  *within(from: string, to: string | undefined, isReverse: boolean): Generator<string> {
    for (const name of this.#added.splice(0)) this.#tree.set(name, undefined);
    const tree = this.#tree.clone();
    const entries = isReverse ? tree.entriesReversed(to, undefined, true) : tree.entries(from);
    for (const [name] of entries) {
      if (name < from || (to !== undefined && name >= to)) return;
      yield name;
    }
  }
}
