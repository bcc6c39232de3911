import { useState } from 'preact/hooks';
import type { DataSizes } from '../src/api/data.ts';
import { Column } from './column.tsx';
import { linkTo } from './data-place.ts';
import { bytes, whole } from './quantity.ts';
import { linkToQueue } from './queue-place.ts';
import { useRead } from './read.ts';
import { View } from './view.tsx';

const mostRows = 100;
/** Estimates go by blocks and samples of some kibibytes. */
const leastShownBytes = 16 * 1024;

/** The sizes of collections, indexes and queues. Every region is asked for them, so they are read only when they are opened. */
export function Sizes() {
  const [isOpen, setOpen] = useState(false);
  return (
    <details class="sizes" onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>Sizes of collections, indexes and queues</summary>
      {isOpen && <SizeView />}
    </details>
  );
}

function SizeView() {
  return (
    <View reading={useRead<DataSizes>('api/data/sizes')} what="the sizes">
      {({ sizes }) => <SizeTable sizes={sizes} />}
    </View>
  );
}

function SizeTable({ sizes }: DataSizes) {
  if (sizes.length === 0) return <p class="soft">There are no collections.</p>;
  return (
    <div class="scroll">
      <table>
        <thead>
          <tr>
            <Column title="Name" />
            <Column title="Kind" />
            <Column title="Size" kind="number" />
          </tr>
        </thead>
        <tbody>
          {sizes.slice(0, mostRows).map(({ approximateBytes, collection, index = '(dropped)', kind, queue }, at) => (
            <tr key={at}>
              <th scope="row">
                <a href={queue === undefined ? linkTo({ collection }) : linkToQueue({ queue })}>
                  {queue ?? collection}
                </a>
              </th>
              <td>{kind === 'index' ? `index ${index}` : kind}</td>
              <td class="number">{approximateBytes < leastShownBytes ? '< 16 KiB' : `~${bytes(approximateBytes)}`}</td>
            </tr>
          ))}
        </tbody>
      </table>
      <p class="soft">
        These are estimates for one replica, with old versions.
        {sizes.length > mostRows && ` ${whole(sizes.length - mostRows)} smaller ones are left out.`}
      </p>
    </div>
  );
}
