import { useState } from 'preact/hooks';
import { useDataAddress } from './data-view.ts';
import { readAgain } from './read.ts';

/** The text of a field, and the condition that it has put into the address; empty if none. */
interface Row {
  readonly draft: string;
  readonly inForce: string;
}

/** Takes the conditions that entries have to meet. There is always an empty field for one more, and emptying a field lifts its condition. */
export function FilterBar() {
  const { select, view } = useDataAddress();
  const [typed, setTyped] = useState(rowsOf(view.where));
  const isInForce = (some: readonly Row[]): boolean => JSON.stringify(whereOf(some)) === JSON.stringify(view.where);
  // Back and a link change the conditions from outside.
  const rows = isInForce(typed) ? typed : rowsOf(view.where);
  const show = (next: readonly Row[]): void => {
    setTyped(next);
    if (!isInForce(next)) select({ where: whereOf(next) });
  };
  return (
    <form
      class="controls filter"
      onSubmit={(event) => {
        event.preventDefault();
        const next = rowsOf(rows.map(({ draft }) => draft).filter((text) => text.trim() !== ''));
        if (isInForce(next)) void readAgain();
        show(next);
      }}
    >
      {rows.map(({ draft, inForce }, at) => (
        <label key={at}>
          {at === 0 ? 'Where' : 'and'}
          <input
            type="search"
            autocapitalize="off"
            spellcheck={false}
            placeholder={at === 0 ? "total>=100, or { tags: has('new') }" : 'status=open'}
            value={draft}
            onInput={({ currentTarget: { value } }) =>
              show(rows.with(at, { draft: value, inForce: value.trim() === '' ? '' : inForce }))
            }
          />
        </label>
      ))}
      <button type="submit">Filter</button>
      {rows.length > 1 && (
        <button type="button" onClick={() => show(rowsOf([]))}>
          Clear
        </button>
      )}
      {rows.some(({ draft, inForce }) => inForce !== '' && draft !== inForce) && (
        <span class="soft">The list still has the former condition.</span>
      )}
    </form>
  );
}

function rowsOf(where: readonly string[]): readonly Row[] {
  return [...where, ''].map((text) => ({ draft: text, inForce: text }));
}

function whereOf(rows: readonly Row[]): string[] {
  return rows.map(({ inForce }) => inForce).filter((text) => text !== '');
}
