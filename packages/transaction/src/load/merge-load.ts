// Puts the accounts of all stores together. Each store has measured a span of its own, so rates are worked out first, and then added.
import type { flotillapb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import { boundedClient, type ClientInfo, clientText } from '@flotilla/runtime';
import { type IndexNames, textOfKey, viewOfSpace } from './load-labels.ts';
import type { KeyView, LoadOrder, LoadStats, LoadView, SlowCallView } from './load-view.ts';

/** The answer of one store. */
export interface StoreLoad {
  readonly storeId: number;
  readonly load: flotillapb.StoreLoadResponse;
}

/** A rate over a shorter span, as just after a start, would be mostly chance. */
const leastSpanMs = 1_000;
const noSpace: flotillapb.LoadSpace = { kind: 'other', collection: '', indexId: '' };

/** The tables of a view, in full length. */
export function mergeLoad(
  stores: readonly StoreLoad[],
  order: LoadOrder,
  indexNames: IndexNames,
): Pick<LoadView, 'clients' | 'collections' | 'keys' | 'slowCalls' | 'total'> {
  const labelOf = (space = noSpace): string => viewOfSpace(space, indexNames).label;
  const total = new Sum(undefined);
  const spaces = new Map<string, Sum<ReturnType<typeof viewOfSpace>>>();
  const clients = new Map<string, Sum<{ client: ClientInfo | undefined; uses: Map<string, number> }>>();
  const named = namerOf(stores);
  for (const { load } of stores) {
    for (const { space = noSpace, tally } of load.spaces) {
      const view = viewOfSpace(space, indexNames);
      sumOf(spaces, JSON.stringify(view), view).add(tally, load);
    }
    for (const row of load.clients) {
      const client = row.client && named(row.client);
      const sum = sumOf(clients, JSON.stringify(client ?? ''), { client, uses: new Map<string, number>() });
      sum.add(row.tally, load);
      total.add(row.tally, load);
      const { uses } = sum.subject;
      for (const { calls, space } of row.uses) uses.set(labelOf(space), (uses.get(labelOf(space)) ?? 0) + calls);
    }
  }
  return {
    total: total.stats(total.timeMs),
    collections: sorted(spaces, order).map(([space, stats]) => ({ ...space, ...stats })),
    clients: sorted(clients, order).map(([{ client, uses }, stats]) => ({
      label: client === undefined ? '(others)' : clientText(client),
      ...(client ?? { name: '', host: '', pid: 0, user: '' }),
      ...stats,
      mostlyIn: mainLabels(uses, stats.calls),
    })),
    keys: keysOf(stores, labelOf),
    slowCalls: slowCallsOf(stores, labelOf, named),
  };
}

type Namer = (told: ClientInfo | undefined) => ClientInfo;

/** Gives a connection without a name, such as that of `create`, the name of its process, if the process has exactly one. */
function namerOf(stores: readonly StoreLoad[]): Namer {
  const processOf = ({ host, pid, user }: ClientInfo): string => JSON.stringify([host, pid, user]);
  const clients = stores.flatMap(({ load }) => load.clients.map(({ client }) => boundedClient(client)));
  const byProcess = Map.groupBy(
    clients.filter(({ name, pid }) => name !== '' && pid !== 0),
    processOf,
  );
  return (told) => {
    const client = boundedClient(told);
    const [first, ...others] = client.name === '' ? (byProcess.get(processOf(client)) ?? []) : [];
    return first !== undefined && others.every(({ name }) => name === first.name) ? first : client;
  };
}

/** The load of one subject over all stores. */
class Sum<Subject> {
  readonly subject: Subject;
  timeMs = 0;
  #calls = 0;
  readonly #rates = { reads: 0, writes: 0, refused: 0, bytesIn: 0, bytesOut: 0, examinedRows: 0, cachedRows: 0 };

  constructor(subject: Subject) {
    this.subject = subject;
  }

  add(tally: flotillapb.LoadTally | undefined, load: flotillapb.StoreLoadResponse): void {
    if (tally === undefined) return;
    this.#calls += tally.reads + tally.writes;
    this.timeMs += tally.timeMs;
    for (const field of ['reads', 'writes', 'refused', 'bytesIn', 'bytesOut', 'examinedRows', 'cachedRows'] as const) {
      this.#rates[field] += rateOf(tally[field], load);
    }
  }

  weightBy(order: LoadOrder): number {
    const { bytesIn, bytesOut, reads, refused, writes } = this.#rates;
    return { time: this.timeMs, calls: reads + writes + refused, bytes: bytesIn + bytesOut }[order];
  }

  stats(allTimeMs: number): LoadStats {
    const { bytesIn, bytesOut, reads, refused, writes } = this.#rates;
    return {
      calls: this.#calls,
      readsPerSecond: rounded(reads),
      writesPerSecond: rounded(writes),
      refusedPerSecond: rounded(refused),
      bytesInPerSecond: rounded(bytesIn),
      bytesOutPerSecond: rounded(bytesOut),
      examinedRowsPerSecond: rounded(this.#rates.examinedRows),
      cachedRowsPerSecond: rounded(this.#rates.cachedRows),
      meanMs: this.#calls === 0 ? null : rounded(this.timeMs / this.#calls),
      timeShare: rounded(this.timeMs / allTimeMs || 0),
    };
  }
}

function sumOf<Subject>(sums: Map<string, Sum<Subject>>, id: string, subject: Subject): Sum<Subject> {
  return sums.getOrInsertComputed(id, () => new Sum(subject));
}

function sorted<Subject>(sums: Map<string, Sum<Subject>>, order: LoadOrder): [Subject, LoadStats][] {
  const all = [...sums.values()];
  const allTimeMs = all.reduce((sum, { timeMs }) => sum + timeMs, 0);
  all.sort((a, b) => b.weightBy(order) - a.weightBy(order) || b.weightBy('calls') - a.weightBy('calls'));
  return all.map((sum) => [sum.subject, sum.stats(allTimeMs)]);
}

/** Up to three spaces that each have a tenth of a client's calls. */
function mainLabels(uses: ReadonlyMap<string, number>, calls: number): string[] {
  const main = [...uses].filter(([, used]) => 10 * used >= calls).sort(([, one], [, other]) => other - one);
  return main.slice(0, 3).map(([label]) => label);
}

type LabelOf = (space: flotillapb.LoadSpace | undefined) => string;

function keysOf(stores: readonly StoreLoad[], labelOf: LabelOf): KeyView[] {
  const rows = new Map<string, KeyView>();
  for (const { load } of stores) {
    for (const { key, reads, writes } of load.keys) {
      if (key === undefined) continue;
      const id = `${key.space?.kind} ${keyText(key.key)}`;
      const { readsPerSecond = 0, writesPerSecond = 0 } = rows.get(id) ?? {};
      rows.set(id, {
        collection: labelOf(key.space),
        key: textOfKey(key),
        readsPerSecond: rounded(readsPerSecond + rateOf(reads, load)),
        writesPerSecond: rounded(writesPerSecond + rateOf(writes, load)),
      });
    }
  }
  const callsOf = (row: KeyView): number => row.readsPerSecond + row.writesPerSecond;
  return [...rows.values()].sort((one, other) => callsOf(other) - callsOf(one));
}

function slowCallsOf(stores: readonly StoreLoad[], labelOf: LabelOf, named: Namer): SlowCallView[] {
  const calls = stores.flatMap(({ load, storeId }) =>
    load.slowCalls.map(({ atMs, call, client, key, timeMs, waitedMs }) => ({
      ...{ atMs, timeMs: Math.round(timeMs), waitedMs: Math.round(waitedMs), call },
      ...{ collection: labelOf(key?.space), key: key === undefined ? '' : textOfKey(key) },
      ...{ client: clientText(named(client)), storeId },
    })),
  );
  return calls.sort((one, other) => other.atMs - one.atMs);
}

function rateOf(count: number, { spanMs }: flotillapb.StoreLoadResponse): number {
  return (1_000 * count) / Math.max(leastSpanMs, spanMs);
}

function rounded(value: number): number {
  return Math.round(1_000 * value) / 1_000;
}
