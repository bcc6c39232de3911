import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { LoadOrder, LoadStats, LoadView } from '../src/api/top.ts';
import { field, useAddress } from './address.ts';
import { Column } from './column.tsx';
import { Notice } from './notice.tsx';
import { bytes, clock, delay, rate, span } from './quantity.ts';
import { useRead } from './read.ts';
import { View } from './view.tsx';

const pauseMs = 2_000;
const orders: readonly LoadOrder[] = ['time', 'calls', 'bytes'];
const addressFields = { sort: field.oneOf(orders) };

/** The page that tells who causes the load, as `flotilla top` does. */
export function TopPage() {
  const { view, setView } = useAddress(addressFields);
  const [isPaused, setPaused] = useState(false);
  // What each visitor may see differs, so this is no topic of the live connection.
  const load = useRead<LoadView>('api/top', view, { everyMs: isPaused ? undefined : pauseMs });
  return (
    <div class="top">
      <div class="controls">
        <label>
          Sort by
          <select
            value={view.sort}
            onChange={({ currentTarget }) => setView({ sort: currentTarget.value as LoadOrder })}
          >
            {orders.map((each) => (
              <option key={each}>{each}</option>
            ))}
          </select>
        </label>
        <button type="button" onClick={() => setPaused(!isPaused)}>
          {isPaused ? 'Go on' : 'Pause'}
        </button>
      </div>
      <View reading={load} what="the stats">
        {(found) => (
          <>
            <Notice role="status" text={found.missingStores.map(({ what }) => `${what}.`).join(' ')} />
            <p class="soft">{summaryOf(found, isPaused || load.state !== 'fresh' ? load.atMs : undefined)}</p>
            <Tables view={found} />
          </>
        )}
      </View>
    </div>
  );
}

/** `endMs` is given for stats that are no longer renewed. */
function summaryOf({ seconds, total }: LoadView, endMs: number | undefined): string {
  const { readsPerSecond: reads, refusedPerSecond: refused, writesPerSecond: writes } = total;
  const when = endMs === undefined ? `In the last ${seconds} s` : `In the ${seconds} s before ${clock(endMs)}`;
  return `${when}: reads ${rate(reads)}, writes ${rate(writes)}, refused ${rate(refused)}`;
}

/** A column: its title, its cell, and whether that is a number. The first column names the row. */
type Field<Row> = readonly [title: string, cell: (row: Row) => ComponentChildren, kind?: 'number'];

const stats: readonly Field<LoadStats>[] = [
  [
    'Share of time',
    ({ timeShare }) => (
      <>
        {Math.round(100 * timeShare)} % <meter value={timeShare} aria-hidden="true" />
      </>
    ),
    'number',
  ],
  ['Reads', ({ readsPerSecond }) => rate(readsPerSecond), 'number'],
  ['Writes', ({ writesPerSecond }) => rate(writesPerSecond), 'number'],
  ['Refused', ({ refusedPerSecond: n }) => <span class={n > 0 ? 'danger' : undefined}>{rate(n)}</span>, 'number'],
  ['In', ({ bytesInPerSecond }) => `${bytes(bytesInPerSecond)}/s`, 'number'],
  ['Out', ({ bytesOutPerSecond }) => `${bytes(bytesOutPerSecond)}/s`, 'number'],
  ['Mean time', ({ meanMs }) => delay(meanMs), 'number'],
  ['Rows', ({ examinedRowsPerSecond }) => rate(examinedRowsPerSecond), 'number'],
  ['From the cache', ({ cachedRowsPerSecond }) => rate(cachedRowsPerSecond), 'number'],
];

function Tables({ view }: { readonly view: LoadView }) {
  const about = (perSecond: number): string => (perSecond === 0 ? '–' : `~${rate(perSecond)}`);
  return (
    <>
      <Table
        title="By collection"
        none="No calls."
        rows={view.collections}
        fields={[['Collection', ({ label }) => label], ...stats]}
      />
      <Table
        title="By client"
        none="No calls."
        rows={view.clients}
        fields={[['Client', ({ label }) => label], ...stats, ['Mostly in', ({ mostlyIn }) => mostlyIn.join(', ')]]}
      />
      <Table
        title="Busiest keys"
        none="No key is used often."
        rows={view.keys}
        fields={[
          ['Key', ({ key }) => key],
          ['Collection', ({ collection }) => collection],
          ['Reads', ({ readsPerSecond }) => about(readsPerSecond), 'number'],
          ['Writes', ({ writesPerSecond }) => about(writesPerSecond), 'number'],
        ]}
      />
      <Table
        title="Latest slow calls"
        none="No call has taken a store 100 ms."
        rows={view.slowCalls}
        fields={[
          ['Call', ({ call }) => call],
          ['Ended', ({ atMs }) => `${span(Math.max(1_000, view.atMs - atMs))} ago`, 'number'],
          ['Took', ({ timeMs }) => delay(timeMs), 'number'],
          ['Queued', ({ waitedMs }) => delay(waitedMs === 0 ? null : waitedMs), 'number'],
          ['Store', ({ storeId }) => storeId, 'number'],
          ['Collection', ({ collection }) => collection],
          ['Key', ({ key }) => key],
          ['Client', ({ client }) => client],
        ]}
      />
    </>
  );
}

interface TableProps<Row> {
  readonly title: string;
  /** The text in the place of a table without rows. */
  readonly none: string;
  readonly rows: readonly Row[];
  readonly fields: readonly Field<NoInfer<Row>>[];
}

function Table<Row>({ fields, none, rows, title }: TableProps<Row>) {
  return (
    <section>
      <h2>{title}</h2>
      {rows.length === 0 ? (
        <p class="soft">{none}</p>
      ) : (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: a table without links can be scrolled by keys only if it takes the focus.
        <div class="scroll" tabIndex={0}>
          <table aria-label={title}>
            <thead>
              <tr>
                {fields.map(([name, , kind = 'text']) => (
                  <Column key={name} title={name} kind={kind} />
                ))}
              </tr>
            </thead>
            <tbody>
              {rows.map((row, at) => (
                <tr key={at}>
                  {fields.map(([name, cell, kind = 'text'], place) =>
                    place === 0 ? (
                      <th key={name} scope="row" class={kind}>
                        {cell(row)}
                      </th>
                    ) : (
                      <td key={name} class={kind}>
                        {cell(row)}
                      </td>
                    ),
                  )}
                </tr>
              ))}
            </tbody>
          </table>
        </div>
      )}
    </section>
  );
}
