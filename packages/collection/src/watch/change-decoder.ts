import { kvrpcpb } from '@flotilla/protocol';
import type { ClientDependencies } from '@flotilla/txn-client';
import { contentOf } from '@flotilla/txn-format';
import { invalid } from '../call-options.ts';
import type { CollectionShape } from '../entries/collection-shape.ts';
import { formatVersion } from '../entries/version.ts';
import type { FetchedChange } from './change-round.ts';
import type { PlainChange, PlainChangeWithPrevious as Reported } from './watch-calls.ts';

const { EntryChangeKind: Kind } = kvrpcpb;

/** Turns stored changes into those of programs. */
export class ChangeDecoder {
  readonly #deps: ClientDependencies;
  readonly #withPrevious: boolean;
  readonly #behind: (change: kvrpcpb.EntryChange) => string;

  /** `behind` gives the `after` that skips a change's transaction. */
  constructor(deps: ClientDependencies, withPrevious: boolean, behind: (change: kvrpcpb.EntryChange) => string) {
    this.#deps = deps;
    this.#withPrevious = withPrevious;
    this.#behind = behind;
  }

  /** @throws {TransactionError} with code `invalidArgument` for a change that the collection cannot read. */
  decode<Value, Key>(shape: CollectionShape<Value, Key>, fetched: FetchedChange): Reported<Value, Key> {
    const { change } = fetched;
    const { floor } = this.#deps.nearby.session;
    // Even the client's own change shows it the state before, which another client may have written.
    if (this.#withPrevious) floor.noteRead(change.commitTs);
    else floor.noteEntry(change.key, change.commitTs);
    fetched.version ??= formatVersion(change.commitTs, change.startTs);
    const { version } = fetched;
    try {
      if (shape.hasTextKeys) fetched.textKey ??= shape.keyOf(change.key) as string;
      const key = shape.hasTextKeys ? (fetched.textKey as Key) : shape.keyOf(change.key);
      // This comes first, so that the new value is the one that the program has last read of the key.
      const previous = change.previous && shape.decode(change.key, change.previous);
      let plain: PlainChange<Value, Key>;
      if (change.kind === Kind.PUT) {
        fetched.content ??= contentOf(change.value);
        plain = { type: 'put', key, value: shape.decodeContent(change.key, fetched.content), version };
      } else plain = { type: change.kind === Kind.EXPIRE ? 'expire' : 'delete', key, version };
      // The types of `watch` promise `previous` only to those who have asked for it.
      return (change.previous === undefined ? plain : { ...plain, previous }) as Reported<Value, Key>;
    } catch (error) {
      // The change stays in the history, so a resumed watch meets it again even after the key has been rewritten.
      throw invalid(
        `${(error as Error).message}, or skip this change's transaction with after: '${this.#behind(change)}'`,
      );
    }
  }
}
