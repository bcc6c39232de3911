import { useEffect, useState } from 'preact/hooks';
import type { DataIndexes } from '../src/api/data.ts';
import { useAnswer } from './answer.ts';
import type { Lookup } from './key-list.ts';

interface IndexBarProps {
  readonly collection: string;
  /** `undefined` while the keys are listed in their own order. */
  readonly lookup: Lookup | undefined;
  readonly onChange: (lookup: Lookup | undefined) => void;
}

/** The pause between looks at a build. */
const buildPollMs = 2_000;

/** Lists the indexes of a collection, and takes the fields to look up in one of them. */
export function IndexBar({ collection, lookup, onChange }: IndexBarProps) {
  const [round, setRound] = useState(0);
  const answer = useAnswer<DataIndexes>('api/data/indexes', { in: collection }, round);
  const indexes = answer === undefined || answer instanceof Error ? [] : answer.indexes;
  useEffect(() => {
    if (indexes.every(({ done }) => done === undefined)) return undefined;
    const timer = setTimeout(() => setRound(round + 1), buildPollMs);
    return () => clearTimeout(timer);
  }, [answer]);
  if (answer instanceof Error) return <p class="soft">The indexes cannot be listed: {answer.message}</p>;
  if (indexes.length === 0) return null;
  const chosen = indexes.find(({ name }) => name === lookup?.index);
  const choose = (name: string): void => onChange(name === '' ? undefined : { index: name, fields: [] });
  return (
    <>
      <p class="soft">Indexes: {indexes.map(describe).join('; ')}</p>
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
          <select value={lookup?.index ?? ''} onChange={(event) => choose(event.currentTarget.value)}>
            <option value="">the key</option>
            {indexes.map(({ done, name }) => (
              <option key={name} value={name} disabled={done !== undefined}>
                index {name}
              </option>
            ))}
          </select>
        </label>
        {lookup !== undefined &&
          chosen?.on.map((path, at) => (
            <label key={`${chosen.name} ${path}`}>
              {path}
              <input
                type="search"
                placeholder='text, 7, "7", Date(2024-05-01)'
                disabled={at > lookup.fields.length}
                value={lookup.fields[at] ?? ''}
                onInput={({ currentTarget: { value } }) =>
                  onChange({ ...lookup, fields: withField(lookup.fields, at, value) })
                }
              />
            </label>
          ))}
      </div>
    </>
  );
}

function describe({ done, name, text, unique }: DataIndexes['indexes'][number]): string {
  const notes = [...(unique ? ['unique'] : []), ...(done === undefined ? [] : [`building, ${done} keys read`])];
  return `${name} on ${text}${notes.length === 0 ? '' : ` (${notes.join(', ')})`}`;
}

/** An index is searched by its first fields, so an emptied field takes the later ones along. */
function withField(fields: readonly string[], at: number, text: string): readonly string[] {
  return text === '' ? fields.slice(0, at) : [...fields.slice(0, at), text, ...fields.slice(at + 1)];
}
