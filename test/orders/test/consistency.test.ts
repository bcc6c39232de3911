import { createSeededRandom } from '@flotilla/runtime';
import { TestCluster } from '@flotilla/test-harness';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { findInconsistencies, type OrdersState } from '../src/consistency.ts';
import { FlotillaOrderEntry } from '../src/flotilla-order-entry.ts';
import { OrdersLedger, type OrdersOutcome } from '../src/ledger.ts';
import { serveRequest } from '../src/order-entry.ts';
import { drawRequest, type OrdersRequest } from '../src/requests.ts';
import type { PaymentRow, Row, Table } from '../src/tables.ts';

type Tables = { [Name in Table]: Row<Name>[] } & { history: PaymentRow[] };

const size = { warehouses: 2, districts: 2, customers: 4, items: 16 };
const requests: OrdersRequest[] = [
  { type: 'newOrder', w: 1, d: 1, c: 2, lines: [{ w: 2, i: 3, quantity: 4 }] },
  { type: 'payment', w: 1, d: 1, cw: 2, customer: { last: 'BARBAROUGHT' }, amount: 700 },
  { type: 'delivery', w: 2, carrier: 5 },
  { type: 'orderStatus', w: 1, d: 1, customer: { c: 2 } },
  { type: 'stockLevel', w: 1, d: 1, threshold: 20 },
];
const served = new OrdersLedger();
const stored = {} as Tables;
let cluster: TestCluster;
let application: FlotillaOrderEntry;

beforeAll(async () => {
  cluster = await TestCluster.start(1);
  const client = cluster.createTransactionClient('terminals');
  application = new FlotillaOrderEntry(client, size);
  await cluster.run(application.load());
  await cluster.run(Promise.all(requests.map((request) => serveRequest(application, request, served))));
  const state = application.stateIn(await cluster.run(client.snapshot()));
  for (const name of Object.keys(application.tables) as Table[])
    Object.assign(stored, { [name]: await cluster.run(Array.fromAsync(state.rows(name))) });
  stored.history = await cluster.run(Array.fromAsync(state.history()));
});

afterAll(() => cluster.close());

/** The faults of the stored state after a change. */
function faultsAfter(change: (tables: Tables) => unknown, ledger?: OrdersLedger): Promise<string[]> {
  const tables = structuredClone(stored);
  change(tables);
  const state: OrdersState = {
    async *rows<Name extends Table>(table: Name) {
      yield* tables[table] as Row<Name>[];
    },
    async *history() {
      yield* tables.history;
    },
  };
  return findInconsistencies(state, size, ledger);
}

function ledgerOf(noted: readonly OrdersRequest[], outcome: OrdersOutcome): OrdersLedger {
  const ledger = new OrdersLedger();
  for (const request of noted) ledger.note(request, outcome);
  return ledger;
}

it('finds nothing wrong after one transaction of each kind', async () => {
  expect(served.counts).toEqual({ acknowledged: 5, unknown: 0, failed: 0 });
  expect(await cluster.run(application.check(served))).toEqual([]);
  expect(await faultsAfter(() => {}, served)).toEqual([]);
});

it.each<[string, (tables: Tables) => unknown]>([
  ['the sum of warehouse 1', ({ warehouse }) => warehouse[0]!.value.ytd--],
  ['the sum of district 1/1', ({ history }) => history.pop()],
  ['the rows of order 1/1/5', ({ district }) => district[0]!.value.next--],
  ['the rows of order 1/1/1', ({ orders }) => orders.shift()],
  ['the rows of undelivered order 1/1/4', ({ undelivered }) => undelivered.shift()],
  ['the lines of order 2/2/4', ({ line }) => line.pop()],
  ['the delivered lines of order 1/1/1', ({ line }) => Object.assign(line[0]!.value, { delivered: false })],
  ['order 1/1/2 was delivered before', ({ orders }) => Object.assign(orders[0]!.value, { carrier: 0 })],
  ['the balance of customer 1/1/1', ({ customer }) => customer[0]!.value.balance++],
  ['the payments of customer 1/1/1', ({ customer }) => customer[0]!.value.payments++],
  ['the sales of item 1', ({ stock }) => stock[0]!.value.ytd++],
  ['the rows of stock', ({ stock }) => stock.pop()],
])('convicts a broken state by "%s"', async (fault, change) => {
  expect(await faultsAfter(change)).toContainEqual(expect.stringContaining(fault));
});

it('demands what was acknowledged, allows what is unknown, and refuses what has failed', async () => {
  const faultsBy = (noted: readonly OrdersRequest[], outcome: OrdersOutcome) =>
    faultsAfter(() => {}, ledgerOf(noted, outcome));
  const twice = [...requests, ...requests];
  expect(await faultsBy(twice, 'acknowledged')).toEqual([
    'the order of customer 1/1/2 with the item sum 3: 1 stored, 2 acknowledged, 0 of unknown outcome',
    'the payment of 700 in district 1/1: 1 stored, 2 acknowledged, 0 of unknown outcome',
  ]);
  expect(await faultsBy(twice, 'unknown')).toEqual([]);
  expect(await faultsBy(requests, 'failed')).toHaveLength(2);
});

it('runs no transaction twice for the total of a warehouse or a district', async () => {
  const payments = [1, 3, 4].map((c) => ({ type: 'payment', w: 1, d: 1, cw: 1, customer: { c }, amount: c }) as const);
  const ledger = new OrdersLedger();
  const before = application.runs;
  await cluster.run(
    Promise.all([...payments, requests[0]!].map((request) => serveRequest(application, request, ledger))),
  );
  expect([ledger.counts.acknowledged, application.runs - before]).toEqual([4, 4]);
});

it('draws the five transactions in their mix', () => {
  const random = createSeededRandom(1);
  const types = Array.from({ length: 5_000 }, (_, terminal) => drawRequest(random, terminal, size).type);
  const mix = { newOrder: 0.45, payment: 0.43, orderStatus: 0.04, delivery: 0.04, stockLevel: 0.04 };
  for (const [type, share] of Object.entries(mix))
    expect(Math.abs(types.filter((one) => one === type).length / types.length - share)).toBeLessThan(0.02);
});
