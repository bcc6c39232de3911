import { useEffect, useState } from 'preact/hooks';
import type { DataElsewhere, DataSpaces } from '../src/api/data.ts';
import { useAnswer } from './answer.ts';
import { type DataPlace, linkTo } from './data-place.ts';

interface KeySpaceBarProps extends DataPlace {
  readonly round: number;
  /** Whether the address names no place, and there are no raw keys to show. The first collection then opens. */
  readonly isEmptyEntrance: boolean;
}

/** The raw keys and the collections that the user may read. A new `round` lists them again. */
export function KeySpaceBar({ collection, isEmptyEntrance, round }: KeySpaceBarProps) {
  const answer = useAnswer<DataSpaces>('api/data/spaces', {}, round);
  const { hasRaw = true, collections = [] } = answer instanceof Error ? {} : (answer ?? {});
  const [first] = collections;
  const leavesRawKeys = collection === undefined && (!hasRaw || isEmptyEntrance);
  useEffect(() => {
    if (leavesRawKeys && first !== undefined) location.replace(linkTo({ collection: first }));
  }, [leavesRawKeys, first]);
  const names =
    collection === undefined || collections.includes(collection) ? collections : [...collections, collection];
  return (
    <>
      <nav class="spaces" aria-label="Key spaces">
        {hasRaw && (
          <a href={linkTo({ collection: undefined })} aria-current={collection === undefined || undefined}>
            Raw keys
          </a>
        )}
        <span class="soft">Collections:</span>
        {names.map((name) => (
          <a key={name} href={linkTo({ collection: name })} aria-current={name === collection || undefined}>
            {name}
          </a>
        ))}
        <CollectionByName />
      </nav>
      {answer instanceof Error && <p class="soft">The collections cannot be listed: {answer.message}</p>}
    </>
  );
}

/** Opens a collection that is not listed: one without keys, or one of which the user may read only a part. */
function CollectionByName() {
  const [name, setName] = useState('');
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        location.hash = linkTo({ collection: name });
        setName('');
      }}
    >
      <input
        type="text"
        aria-label="Name of a collection"
        placeholder="by name"
        required
        value={name}
        onInput={(event) => setName(event.currentTarget.value)}
      />
      <button type="submit">Open</button>
    </form>
  );
}

/** Says which other key spaces have a key, given as base64, that is no raw key. */
export function ElsewhereHint({ name }: { readonly name: string }) {
  const places = useAnswer<DataElsewhere>('api/data/elsewhere', { key: name });
  if (places === undefined || places instanceof Error) return null;
  const { collections, isInCoordination, isTransactional } = places;
  if (collections.length === 0 && !isInCoordination && !isTransactional) return null;
  return (
    <div class="notice" role="status">
      No raw key has this name, but:
      <ul class="plain">
        {collections.map((collection) => (
          <li key={collection}>
            The collection <a href={linkTo({ collection, key: name })}>{collection}</a> has this key.
          </li>
        ))}
        {isTransactional && (
          <li>
            Transactions have this key; <code>flotilla txn</code> reads it there.
          </li>
        )}
        {isInCoordination && (
          <li>
            Coordination has this key; <code>etcdctl get</code> reads it there.
          </li>
        )}
      </ul>
    </div>
  );
}
