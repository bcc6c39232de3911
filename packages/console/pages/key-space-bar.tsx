import { useEffect, useRef, useState } from 'preact/hooks';
import type { DataElsewhere, DataSpaces } from '../src/api/data.ts';
import { go } from './address.ts';
import { type DataPlace, linkTo } from './data-place.ts';
import { useRead } from './read.ts';
import { ReadNotice } from './view.tsx';

interface KeySpaceBarProps extends DataPlace {
  /** Whether the address names no place, and there are no raw keys to show. The first collection then opens. */
  readonly isEmptyEntrance: boolean;
}

/** The raw keys and the collections that the user may read. */
export function KeySpaceBar({ collection, isEmptyEntrance }: KeySpaceBarProps) {
  const spaces = useRead<DataSpaces>('api/data/spaces');
  const { hasRaw = true, collections = [] } = spaces.value ?? {};
  const [first] = collections;
  const leavesRawKeys = collection === undefined && (!hasRaw || isEmptyEntrance);
  useEffect(() => {
    if (leavesRawKeys && first !== undefined) go(linkTo({ collection: first }), { replace: true });
  }, [leavesRawKeys, first]);
  const names =
    collection === undefined || collections.includes(collection) ? collections : [...collections, collection];
  const bar = useRef<HTMLElement>(null);
  // On a phone the names stand in one line that scrolls.
  useEffect(() => {
    const { offsetLeft = 0, offsetWidth = 0 } = bar.current?.querySelector<HTMLElement>('[aria-current]') ?? {};
    bar.current?.scrollTo({ left: offsetLeft + 1.5 * offsetWidth - bar.current.clientWidth });
  }, [collection, names.length]);
  return (
    <>
      <nav ref={bar} class="spaces" aria-label="Key spaces">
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
      {spaces.state === 'failed' && <ReadNotice reading={spaces} what="the names of the collections" />}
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
        go(linkTo({ collection: name }));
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
  const places = useRead<DataElsewhere>('api/data/elsewhere', { key: name }).value;
  if (places === undefined) return null;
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
