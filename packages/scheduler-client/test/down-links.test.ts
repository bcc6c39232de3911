import { expect, test } from 'vitest';
import { describeDownLinks } from '../src/down-links.ts';

test('a link is named by its stores and its relay, and links to a store that is gone are left out', () => {
  const gone = { address: 'db4:1', via: '' };
  const described = describeDownLinks([
    { id: 1, address: 'db1:1', downLinks: [{ address: 'db2:1', via: 'db3:1' }, gone] },
    { id: 2, address: 'db2:1', downLinks: [{ address: 'scheduler:1', via: '' }] },
    { id: 3, address: 'db3:1', downLinks: [gone] },
    { id: 4, address: 'db4:1', downLinks: undefined },
  ]);
  expect(described.map(({ todo, what }) => `${what}. ${todo.split('. ')[0]}`)).toEqual([
    'The link from store 1 at db1:1 to store 2 at db2:1 is down. It is relayed by store 3 at db3:1',
    'The link from store 2 at db2:1 to scheduler:1 is down. No other node relays it',
  ]);
});
