import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { RegionRow, ReplicaState } from '../src/api/regions.ts';
import { Column } from './column.tsx';
import { bytes, counted, rate } from './quantity.ts';
import { foundRows, useRegionSearch } from './region-search.ts';
import { isUnusual, type RegionTable, rowsWithLosses } from './region-table.ts';
import { type RegionView, useRegionView } from './region-view.ts';
import { ReadNotice } from './view.tsx';

/** As in the style sheet: on a phone, a region's keys take up to three lines. */
const rowHeightOf = (): number => (matchMedia('(max-width: 620px)').matches ? 52 : 34);
/** With more stores than that, a region's row names those that have it, as most columns would be empty. */
const mostColumns = 12;
/** Rows beyond the visible ones, so that scrolling finds them there. */
const spareRows = 8;

const marks: Readonly<Record<ReplicaState, string>> = {
  leader: '◆',
  voter: '●',
  learner: '○',
  lagging: '◐',
  missing: '✕',
};

const meanings: readonly (readonly [ReplicaState, string])[] = [
  ['leader', 'leader'],
  ['voter', 'replica'],
  ['learner', 'learner: no vote yet'],
  ['lagging', 'behind its leader'],
  ['missing', 'does not answer'],
];

type Choice = RegionView['show'];

/** The table of regions by stores. Only the visible rows are rendered. */
export function RegionMatrix({
  regions,
  chosen,
}: {
  readonly regions: RegionTable;
  readonly chosen: number | undefined;
}) {
  const { view, setView, linkToRegion } = useRegionView();
  const { search, show } = view;
  const searched = useRegionSearch(search);
  const found = useMemo(
    () => foundRows(rowsWithLosses(regions), search, searched.value),
    [regions, search, searched.value],
  );
  const rows = useMemo(() => selectRows(found.rows, show), [found, show]);
  const { frame, first, last, rowHeight } = useVisibleRows(rows.length);
  const columns = regions.stores.length > mostColumns ? undefined : regions.stores;
  return (
    <section aria-labelledby="matrix-title">
      <h2 id="matrix-title">Regions on stores</h2>
      <div class="controls">
        <label>
          Search
          <input
            type="search"
            size={28}
            placeholder="key, collection/key or number"
            value={search}
            onInput={(event) => setView({ search: event.currentTarget.value }, { replace: true })}
          />
        </label>
        <label>
          Show
          <select value={show} onChange={(event) => setView({ show: event.currentTarget.value as Choice })}>
            <option value="all">all</option>
            <option value="unusual">those where something is going on</option>
            <option value="busy">the busiest first</option>
          </select>
        </label>
        <span class="soft" role="status">
          {(search === '' || searched.value !== undefined) && counted(rows.length, 'region')}
        </span>
      </div>
      {search !== '' && <ReadNotice reading={searched} what="the place of this key" />}
      <p class="found" role="status">
        {found.sentences.join(' ')}
      </p>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: what scrolls is reached by keyboard. */}
      <section class="scroll tall" ref={frame} tabIndex={0} aria-label="Matrix of regions and stores">
        <table class="matrix" aria-rowcount={rows.length + 1}>
          <thead>
            <tr aria-rowindex={1}>
              <Column title="Region" />
              {columns === undefined ? (
                <Column title="Stores" />
              ) : (
                columns.map((store) => (
                  <th key={store} scope="col" class="mark">
                    <span class="store-word">store </span>
                    {store}
                  </th>
                ))
              )}
              <Column title="Size" kind="number" />
              <Column title="Records written" kind="number" />
              <Column title="Records read" kind="number" />
            </tr>
          </thead>
          <tbody>
            <Spacer height={first * rowHeight} />
            {rows.slice(first, last).map((row, index) => (
              <MatrixRow
                key={row.id}
                row={row}
                href={linkToRegion(row.id)}
                columns={columns}
                position={first + index + 2}
                isChosen={row.id === chosen}
              />
            ))}
            <Spacer height={(rows.length - last) * rowHeight} />
          </tbody>
        </table>
      </section>
      <p class="soft legend-line">
        {meanings.map(([state, meaning]) => (
          <span key={state}>
            <span class={`mark ${state}`} aria-hidden="true">
              {marks[state]}
            </span>{' '}
            {meaning}
          </span>
        ))}
      </p>
      <p class="soft">
        Regions count stored records. One write of a program may make several: a value, its version, a lock, and the
        rows of indexes.
      </p>
    </section>
  );
}

interface MatrixRowProps {
  readonly row: RegionRow;
  readonly href: string;
  /** The stores that have a column of their own; `undefined` when none has. */
  readonly columns: readonly number[] | undefined;
  readonly position: number;
  readonly isChosen: boolean;
}

function MatrixRow({ row, href, columns, position, isChosen }: MatrixRowProps) {
  return (
    <tr aria-rowindex={position} class={isChosen ? 'chosen' : undefined}>
      <th scope="row">
        <div>
          <a href={href} title={row.work === '' ? row.keys : `${row.keys}; ${row.work}`}>
            {row.id}
          </a>{' '}
          {row.work !== '' && (
            <span class="work" title={row.work}>
              changing
            </span>
          )}
          <span class="keys">{row.keys}</span>
        </div>
      </th>
      {columns === undefined ? (
        <td>
          {replicasOf(row).map(([store, state]) => (
            <span key={store} class="replica">
              <Mark state={state} /> {store}
            </span>
          ))}
        </td>
      ) : (
        columns.map((store) => {
          const state = row.replicas[store];
          return (
            <td key={store} class="mark">
              {state !== undefined && <Mark state={state} />}
            </td>
          );
        })
      )}
      <td class="number">{row.bytes === 0 ? '–' : bytes(row.bytes)}</td>
      <td class="number">{rate(row.writesPerSecond)}</td>
      <td class="number">{rate(row.readsPerSecond)}</td>
    </tr>
  );
}

function Mark({ state }: { readonly state: ReplicaState }) {
  return (
    <span class={`mark ${state}`}>
      <span aria-hidden="true">{marks[state]}</span>
      <span class="hidden-text">{state}</span>
    </span>
  );
}

/** The replicas of a region, the leader first. */
function replicasOf({ replicas }: RegionRow): [string, ReplicaState][] {
  return Object.entries(replicas).sort(([, a], [, b]) => Number(b === 'leader') - Number(a === 'leader'));
}

/** Fills the height of rows that are not rendered. */
function Spacer({ height }: { readonly height: number }) {
  return height <= 0 ? null : <tr class="spacer" style={{ height: `${height}px` }} />;
}

/** Which rows of a list can be seen in a frame that scrolls. */
function useVisibleRows(count: number) {
  const frame = useRef<HTMLElement>(null);
  const [view, setView] = useState({ top: 0, height: 600 });
  useEffect(() => {
    const element = frame.current;
    if (element === null) return undefined;
    let isAsked = false;
    const look = (): void => {
      if (isAsked) return;
      isAsked = true;
      requestAnimationFrame(() => {
        isAsked = false;
        setView({ top: element.scrollTop, height: element.clientHeight });
      });
    };
    element.addEventListener('scroll', look, { passive: true });
    const observer = new ResizeObserver(look);
    observer.observe(element);
    return () => {
      element.removeEventListener('scroll', look);
      observer.disconnect();
    };
  }, []);
  const rowHeight = rowHeightOf();
  const first = Math.max(0, Math.min(count, Math.floor(view.top / rowHeight)) - spareRows);
  return { frame, rowHeight, first, last: Math.min(count, first + Math.ceil(view.height / rowHeight) + 2 * spareRows) };
}

function selectRows(found: readonly RegionRow[], choice: Choice): readonly RegionRow[] {
  if (choice === 'unusual') return found.filter(isUnusual);
  return choice === 'busy' ? [...found].sort((a, b) => trafficOf(b) - trafficOf(a)) : found;
}

function trafficOf({ writesPerSecond, readsPerSecond }: RegionRow): number {
  return writesPerSecond + readsPerSecond;
}
