import { useEffect, useState } from 'preact/hooks';
import type { DataIndexes } from '../src/api/data.ts';
import { useDataAddress } from './data-view.ts';
import { whole } from './quantity.ts';
import { useRead } from './read.ts';
import type { Reading } from './reading.ts';
import { SearchInput } from './search-input.tsx';
import { ReadNotice } from './view.tsx';

/** The pause between looks at a build. */
const buildPollMs = 2_000;

/** Reads the indexes of a collection, and follows their builds. Raw keys have none. */
export function useIndexes(collection: string | undefined): Reading<DataIndexes> {
  const [isBuilding, setBuilding] = useState(false);
  const options = { isEnabled: collection !== undefined, everyMs: isBuilding ? buildPollMs : undefined };
  const reading = useRead<DataIndexes>('api/data/indexes', { in: collection }, options);
  const hasBuild = reading.value?.indexes.some(({ done }) => done !== undefined) ?? false;
  useEffect(() => setBuilding(hasBuild), [hasBuild]);
  return reading;
}

/** Lists the indexes of a collection, and takes the fields to look up in one of them. */
export function IndexBar({ reading }: { readonly reading: Reading<DataIndexes> }) {
  const { select, view } = useDataAddress();
  if (reading.value === undefined) return reading.error ? <ReadNotice reading={reading} what="the indexes" /> : null;
  const { indexes } = reading.value;
  if (indexes.length === 0 && view.index === undefined) return null;
  const chosen = indexes.find(({ name }) => name === view.index);
  const summary = `Indexes: ${indexes.map(describe).join('; ') || 'none'}`;
  return (
    <>
      <p class="soft indexes" title={summary}>
        {summary}
      </p>
      {indexes
        .flatMap(({ warnings = [] }) => warnings)
        .map((text) => (
          <p key={text} class="soft">
            Warning: {text}
          </p>
        ))}
      <div class="controls">
        <label>
          Look up by
          <select
            value={view.index ?? ''}
            onChange={({ currentTarget: { value } }) => select({ index: value || undefined, lookup: [] })}
          >
            <option value="">the key</option>
            {indexes.map(({ done, name }) => (
              <option key={name} value={name} disabled={done !== undefined}>
                index {name}
                {done !== undefined && ' (being built)'}
              </option>
            ))}
            {view.index !== undefined && chosen === undefined && (
              <option value={view.index}>index {view.index} (unknown)</option>
            )}
          </select>
        </label>
        {chosen?.on.map((path, at) => (
          <SearchInput
            key={`${chosen.name} ${path}`}
            label={path}
            placeholder="as the table shows it"
            disabled={at > view.lookup.length}
            value={view.lookup[at] ?? ''}
            onInput={(text, options) => select({ lookup: withField(view.lookup, at, text) }, options)}
          />
        ))}
      </div>
    </>
  );
}

function describe({ done, name, text, unique }: DataIndexes['indexes'][number]): string {
  const notes = [...(unique ? ['unique'] : []), ...(done === undefined ? [] : [`building, ${whole(done)} keys read`])];
  return `${name} on ${text}${notes.length === 0 ? '' : ` (${notes.join(', ')})`}`;
}

/** An index is searched by its first fields, so an emptied field takes the later ones along. */
function withField(fields: readonly string[], at: number, text: string): readonly string[] {
  return text === '' ? fields.slice(0, at) : [...fields.slice(0, at), text, ...fields.slice(at + 1)];
}
