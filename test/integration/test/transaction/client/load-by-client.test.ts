import { flotillapb } from '@flotilla/protocol';
import { expect, test } from 'vitest';
import { mergeLoad } from '../../../../../packages/transaction/src/load/merge-load.ts';

/** The rows for connections that have each made one call. */
function rowsOf(...connections: (readonly [name: string, pid: number])[]): string[] {
  const stores = connections.map(([name, pid], storeId) => {
    const tally = flotillapb.LoadTally.create({ reads: 1 });
    const clients = [{ client: { name, host: 'web', pid, user: '' }, tally, uses: [] }];
    return { storeId, load: flotillapb.StoreLoadResponse.create({ clients }) };
  });
  return mergeLoad(stores, 'calls', () => undefined).clients.map(({ calls, label }) => `${label}: ${calls}`);
}

test('a connection without a name counts in the row of its process', () => {
  expect(rowsOf(['', 7], ['shop', 7], ['', 8])).toEqual(['shop (pid 7 on web): 2', 'pid 8 on web: 1']);
});

test('in a process with two names, it counts for neither', () => {
  expect(rowsOf(['', 7], ['shop', 7], ['mail', 7])).toHaveLength(3);
});
