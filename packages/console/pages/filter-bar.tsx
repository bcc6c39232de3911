import { useState } from 'preact/hooks';
import type { DataCount } from '../src/api/data.ts';
import { useAnswer } from './answer.ts';
import type { KeyList } from './key-list.ts';

/** Takes the conditions that entries have to meet. There is always an empty field for one more. */
export function FilterBar({ onChange }: { readonly onChange: (where: readonly string[]) => void }) {
  const [drafts, setDrafts] = useState<readonly string[]>(['']);
  const apply = (texts: readonly string[]): void => {
    const where = texts.filter((text) => text.trim() !== '');
    setDrafts([...where, '']);
    onChange(where);
  };
  return (
    <form
      class="controls filter"
      onSubmit={(event) => {
        event.preventDefault();
        apply(drafts);
      }}
    >
      {drafts.map((draft, at) => (
        <label key={at}>
          {at === 0 ? 'Where' : 'and'}
          <input
            type="search"
            autocapitalize="off"
            spellcheck={false}
            placeholder={at === 0 ? "total>=100, or { tags: has('new') }" : 'status=open'}
            value={draft}
            onInput={(event) => setDrafts(drafts.with(at, event.currentTarget.value))}
          />
        </label>
      ))}
      <button type="submit">Filter</button>
      {drafts.length > 1 && (
        <button type="button" onClick={() => apply([])}>
          Clear
        </button>
      )}
    </form>
  );
}

/** Says how many entries are selected. The nodes count only when the list does not hold them all. */
export function EntryCount({ page, round }: { readonly page: NonNullable<KeyList['page']>; readonly round: number }) {
  const { length } = page.pairs;
  if (length === 0) return null;
  const ofAll =
    page.total === undefined ? <Total query={page.query} round={round} /> : `of ${numeral(page.total)} entries`;
  return (
    <p class="soft entry-count" role="status">
      {numeral(length)} {page.hasMore ? ofAll : length === 1 ? 'entry' : 'entries'}
    </p>
  );
}

function Total({ query, round }: { readonly query: Record<string, string | undefined>; readonly round: number }) {
  const answer = useAnswer<DataCount>('api/data/count', query, round);
  if (answer === undefined) return <>entries, and more are being counted …</>;
  if (answer instanceof Error) return <>entries, and more that cannot be counted: {answer.message}</>;
  return <>of {numeral(answer.count)} entries</>;
}

function numeral(count: number): string {
  return count.toLocaleString('en-US');
}
