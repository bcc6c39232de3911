// Adds seconds up to the answer of `Admin.StoreLoad`, whose size is bounded.
import type { flotillapb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import type { ClientInfo } from '@flotilla/runtime';
import { plainSpace } from './key-space.ts';
import type { Second } from './second.ts';
import { Tally } from './tally.ts';

/** The most spaces, and the most clients, that an answer names. */
export const mostRows = 256;
const mostKeys = 64;
const mostUses = 4;

type Sums = Pick<flotillapb.StoreLoadResponse, 'clients' | 'keys' | 'spaces'>;

/** The sums of some seconds. */
export function sumOfSeconds(seconds: readonly Second[]): Sums {
  return { spaces: spacesOf(seconds), clients: clientsOf(seconds), keys: keysOf(seconds) };
}

function spacesOf(seconds: readonly Second[]): flotillapb.SpaceLoad[] {
  const rows = new Map<string, { space: flotillapb.LoadSpace; tally: Tally }>();
  for (const { id, space, tally } of seconds.flatMap(({ spaces }) => spaces.all)) {
    if (tally.asked > 0) rowOf(rows, id, () => ({ space, tally: new Tally() })).tally.add(tally);
  }
  const { named, rest } = heaviest([...rows.values()]);
  return rest.asked === 0 ? named : [...named, { space: plainSpace('other'), tally: rest }];
}

function clientsOf(seconds: readonly Second[]): flotillapb.ClientLoad[] {
  type Use = { space: flotillapb.LoadSpace; calls: number };
  const rows = new Map<string, { client: ClientInfo | undefined; tally: Tally; uses: Map<string, Use> }>();
  for (const { client, tally, uses } of seconds.flatMap(({ clients }) => [...clients.values()])) {
    // A program has several connections.
    const id = client === undefined ? '' : JSON.stringify([client.name, client.host, client.pid, client.user]);
    const row = rowOf(rows, id, () => ({ client, tally: new Tally(), uses: new Map<string, Use>() }));
    row.tally.add(tally);
    for (const { account, calls } of uses) {
      rowOf(row.uses, account.id, () => ({ space: account.space, calls: 0 })).calls += calls;
    }
  }
  const { named, rest } = heaviest([...rows.values()]);
  const clients = named.map(({ client, tally, uses }) => {
    return { client, tally, uses: [...uses.values()].sort((one, other) => other.calls - one.calls).slice(0, mostUses) };
  });
  return rest.asked === 0 ? clients : [...clients, { client: undefined, tally: rest, uses: [] }];
}

function keysOf(seconds: readonly Second[]): flotillapb.KeyLoad[] {
  const rows = new Map<string, { key: flotillapb.LoadKey; reads: number; writes: number }>();
  for (const { key, reads, writes } of seconds.flatMap(({ keys }) => keys)) {
    if (key === undefined) continue;
    const row = rowOf(rows, `${key.space?.kind} ${keyText(key.key)}`, () => ({ key, reads: 0, writes: 0 }));
    row.reads += reads;
    row.writes += writes;
  }
  return [...rows.values()]
    .sort((one, other) => other.reads + other.writes - one.reads - one.writes)
    .slice(0, mostKeys);
}

function rowOf<Row>(rows: Map<string, Row>, id: string, make: () => Row): Row {
  return rows.getOrInsertComputed(id, () => make());
}

/** The rows with the largest share of the calls, of the bytes or of the time, and the sum of the others. */
function heaviest<Row extends { readonly tally: Tally }>(rows: Row[]): { named: Row[]; rest: Tally } {
  const [all, rest] = [new Tally(), new Tally()];
  for (const { tally } of rows) all.add(tally);
  const shareOf = ({ tally }: Row): number =>
    Math.max(
      tally.asked / all.asked || 0,
      (tally.bytesIn + tally.bytesOut) / (all.bytesIn + all.bytesOut) || 0,
      tally.timeMs / all.timeMs || 0,
    );
  rows.sort((one, other) => shareOf(other) - shareOf(one));
  for (const { tally } of rows.splice(mostRows)) rest.add(tally);
  return { named: rows, rest };
}
