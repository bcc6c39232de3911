// A program relies on the unique indexes that it declares. Only a stored index that is ready refuses every duplicate, so a handle stores no
// value without those. A write does not build them: that may take hours, and would bring back an index that a later release has dropped.
import { type CallTime, TransactionError } from '@flotilla/txn-client';
import type { StoredIndex } from '@flotilla/txn-format';
import { invalid, shown } from '../call-options.ts';
import type { Uniqueness } from '../entries/collection-home.ts';
import type { IndexDeclarations } from './declared-indexes.ts';
import { definitionIn, isSameDefinition, optionsText } from './index-definition.ts';
import type { IndexMaintainer } from './index-maintainer.ts';

/** Checks that the unique indexes which one handle declares are enforced. */
export class DeclaredUniqueness implements Uniqueness {
  readonly #collection: string;
  readonly #maintainer: IndexMaintainer;
  readonly #declared: readonly { readonly name: string; readonly definition: ReturnType<typeof definitionIn> }[];
  /** The stored indexes that have last passed the check. */
  #passed: readonly StoredIndex[] | undefined;

  constructor(collection: string, declarations: IndexDeclarations, maintainer: IndexMaintainer) {
    this.#collection = collection;
    this.#maintainer = maintainer;
    this.#declared = Object.entries(declarations)
      .filter(([, { unique }]) => unique)
      .map(([name, declaration]) => ({ name, definition: definitionIn(declaration) }));
  }

  /** Whether the catalog, as the client has last read it, has all of them ready. */
  get isEnforced(): boolean {
    const stored = this.#maintainer.storedIndexesOf(this.#collection);
    if (stored !== this.#passed && this.#refusalFor(stored) === undefined) this.#passed = stored;
    return stored === this.#passed;
  }

  /** @throws {TransactionError} with code `invalidArgument` for a missing index, and `unavailable` for one that is being built. */
  async check(time: CallTime): Promise<void> {
    if (this.isEnforced) return;
    const refusal = this.#refusalFor((await this.#maintainer.readCatalog(this.#collection, time)).indexes);
    if (refusal !== undefined) throw refusal;
  }

  #refusalFor(stored: readonly StoredIndex[]): TransactionError | undefined {
    for (const { definition, name } of this.#declared) {
      const alike = stored.filter((index) => isSameDefinition(index, definition));
      if (alike.some(({ isReady }) => isReady)) continue;
      const place = `the unique index ${shown(name)} that collection ${shown(this.#collection)} declares`;
      if (alike.length > 0)
        return new TransactionError('unavailable', `${place} is being built; await ensureIndexes() before you write`);
      const namesake = stored.find((index) => index.name === name);
      if (namesake !== undefined)
        return invalid(`${place} exists as ${optionsText(namesake)}; drop that index, and await ensureIndexes()`);
      const early =
        'a step of a migration that comes before the index writes through a handle without the option indexes';
      return invalid(`${place} does not exist; await ensureIndexes() before the first write (${early})`);
    }
    return undefined;
  }
}
