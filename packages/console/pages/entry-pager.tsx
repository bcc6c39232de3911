import { useRef } from 'preact/hooks';
import type { DataPage } from '../src/api/data.ts';
import { pairsOfPage } from '../src/page-size.ts';
import { useDataAddress } from './data-view.ts';
import type { KeyList } from './key-list.ts';
import { clock, whole } from './quantity.ts';
import { readAgain } from './read.ts';

/** Says how many entries are shown, and how many are selected. */
export function EntryCount({ list: { page, total } }: { readonly list: KeyList }) {
  const shown = page.value?.pairs.length ?? 0;
  const { count, countAgain, error } = total;
  const entries = `${whole(shown)} ${shown === 1 ? 'entry' : 'entries'}`;
  const uncounted =
    error === undefined ? 'and more are being counted …' : `and more that were not counted. ${error.message}`;
  const counted = count === shown ? entries : `${whole(shown)} of ${whole(count ?? 0)} entries`;
  return (
    <p class="soft entry-count" role="status">
      {shown > 0 && (count === undefined ? `${entries}, ${uncounted} ` : counted)}
      {shown > 0 && error?.status === 504 && (
        <button type="button" onClick={countAgain}>
          Count again
        </button>
      )}
    </p>
  );
}

/** Says when the rows were read, and reads them again. A list does not follow changes by itself, because a filter or a sort may be costly. */
export function ListAge({ list: { page } }: { readonly list: KeyList }) {
  if (page.value === undefined) return null;
  return (
    <p class="soft list-age">
      As of {clock(page.atMs)}{' '}
      <button type="button" onClick={() => void readAgain()}>
        Refresh
      </button>
    </p>
  );
}

/** Leads to the other pages: by their numbers, or else to the first, the previous and the next one. */
export function Pager({ list: { page, total } }: { readonly list: KeyList }) {
  const { setView, view } = useDataAddress();
  const { cursor, hide: _, page: number, ...selection } = view;
  // The buttons stay while another page of the same list loads, and so does the focus.
  const known = useRef<{ of: string; page: DataPage; count: number | undefined } | undefined>(undefined);
  const of = JSON.stringify(selection);
  if (known.current?.of !== of) known.current = undefined;
  if (page.value !== undefined) {
    const count = total.count ?? (total.error === undefined ? known.current?.count : undefined);
    known.current = { of, page: page.value, count };
  }
  const { count, page: last } = known.current ?? {};
  const isFirst = cursor === undefined && number === 1;
  const hasPages = last !== undefined && (last.hasMore || last.previous !== undefined || (count ?? 0) > pairsOfPage);
  if (isFirst && !hasPages) return null;
  const turnTo = (next: number) => () => setView({ page: next, cursor: undefined });
  const follow = (next: string | undefined) =>
    next === undefined ? undefined : () => setView({ page: 1, cursor: next });
  if (cursor !== undefined || last?.isNumbered === false) {
    return (
      <nav class="pager" aria-label="Pages of keys">
        <Step title="First" onClick={isFirst ? undefined : turnTo(1)} />
        <Step title="Previous" onClick={follow(page.value?.previous)} />
        <Step title="Next" onClick={follow(page.value?.next)} />
      </nav>
    );
  }
  // The count may be that of the page before, and the list may have grown since.
  const leastPages = page.value?.pairs.length ? number + Number(page.value.hasMore) : 1;
  const pages = count === undefined ? undefined : Math.max(leastPages, Math.ceil(count / pairsOfPage));
  const hasNext = page.value?.hasMore ?? number < (pages ?? 0);
  return (
    <nav class="pager" aria-label="Pages of keys">
      <Step title="Previous" onClick={isFirst ? undefined : turnTo(Math.min(number - 1, pages ?? number))} />
      {numbersAround(number, pages ?? number + Number(hasNext)).flatMap((each, at, all) => [
        each - (all[at - 1] ?? 0) > 1 && <span key={`before ${each}`}>…</span>,
        <button
          key={each}
          type="button"
          aria-label={`Page ${each}`}
          aria-current={each === number ? 'page' : undefined}
          onClick={turnTo(each)}
        >
          {whole(each)}
        </button>,
      ])}
      <Step title="Next" onClick={hasNext ? turnTo(number + 1) : undefined} />
      {(pages ?? Number.POSITIVE_INFINITY) > 5 && <PageField pages={pages} onPage={(next) => turnTo(next)()} />}
    </nav>
  );
}

/** The first and the last page, and the present one with its neighbours. */
function numbersAround(number: number, pages: number): number[] {
  const near = [1, number - 1, number, number + 1, pages].filter((each) => each >= 1 && each <= pages);
  return [...new Set(near)].sort((left, right) => left - right);
}

/** Without `onClick` the button leads nowhere, but keeps the focus. */
function Step({ onClick, title }: { readonly onClick: (() => void) | undefined; readonly title: string }) {
  return (
    <button type="button" aria-disabled={onClick === undefined} onClick={() => onClick?.()}>
      {title}
    </button>
  );
}

interface PageFieldProps {
  readonly pages: number | undefined;
  readonly onPage: (number: number) => void;
}

function PageField({ onPage, pages }: PageFieldProps) {
  const input = useRef<HTMLInputElement>(null);
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        onPage(Number(input.current?.value));
        event.currentTarget.reset();
      }}
    >
      <input ref={input} type="number" aria-label="Go to page" placeholder="page" required min={1} max={pages} />
    </form>
  );
}
