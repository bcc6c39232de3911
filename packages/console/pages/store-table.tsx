import type { StoreGlance } from '../src/api/glance.ts';
import { Column } from './column.tsx';
import { bytes, counted, rate, span, whole } from './quantity.ts';

interface StoreTableProps {
  readonly stores: readonly StoreGlance[];
  /** Whether a newer answer is overdue. */
  readonly isOld: boolean;
}

/** The table of stores with their load and disk space. */
export function StoreTable({ stores, isOld }: StoreTableProps) {
  return (
    <section aria-labelledby="stores-title">
      <h2 id="stores-title">Stores</h2>
      <div class="scroll">
        <table class="stores">
          <thead>
            <tr>
              <Column title="Store" />
              <Column title="Release" />
              <Column title="Writes" kind="number" />
              <Column title="Reads" kind="number" />
              <Column title="Leader of" kind="number" />
              <Column title="Data" kind="number" />
              <Column title="Disk" />
            </tr>
          </thead>
          <tbody>
            {stores.map((store) => (
              <StoreRow key={store.id} store={store} isOld={isOld} />
            ))}
          </tbody>
        </table>
      </div>
    </section>
  );
}

function StoreRow({ store, isOld }: { readonly store: StoreGlance; readonly isOld: boolean }) {
  const { id, address, labels = [], state, silentMs, diskBytes, diskFreeBytes } = store;
  const silence = silentMs === null || silentMs < 1_000 || isOld ? '' : ` for ${span(silentMs)}`;
  const states = { up: 'up', silent: `silent${silence}`, leaving: 'leaving', gone: 'gone' } as const;
  return (
    <tr class={state}>
      <th scope="row">
        <span class="light" aria-hidden="true" /> {id}{' '}
        <span class="state">
          {isOld && 'was '}
          {states[state]}
        </span>
        <span class="address">
          {address}
          {store.isHere ? ' (this node)' : ''}
        </span>
        {labels.length > 0 && <span class="address">{labels.join(', ')}</span>}
      </th>
      <td data-label="Release">{store.release ?? 'not known'}</td>
      <td class="number" data-label="Writes">
        {state === 'silent' ? '–' : rate(store.writesPerSecond)}
      </td>
      <td class="number" data-label="Reads">
        {state === 'silent' ? '–' : rate(store.readsPerSecond)}
      </td>
      <td class="number" data-label="Leader of">
        {state === 'silent' ? '–' : whole(store.leaders)} of {counted(store.regions, 'region')}
      </td>
      <td class="number" data-label="Data">
        {bytes(store.regionBytes)}
      </td>
      <td data-label="Disk">{diskBytes === 0 ? '–' : <DiskMeter free={diskFreeBytes} all={diskBytes} />}</td>
    </tr>
  );
}

function DiskMeter({ free, all }: { readonly free: number; readonly all: number }) {
  return (
    <span class="disk">
      <meter min={0} max={1} low={0.8} high={0.9} optimum={0} value={1 - free / all} aria-label="Disk in use" />
      {bytes(free)} free
    </span>
  );
}
