import { type flotillapb, metapb } from '@flotilla/protocol';
import { labelsOfStore } from '@flotilla/scheduler-client';
import { type Command, CommandError, withOperators } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { grouped } from '../load/progress.ts';
import { sizeText } from '../size-text.ts';
import type { Terminal } from '../terminal.ts';
import { TextTable } from '../text-table.ts';
import { writeOnceOrWatch } from './watch.ts';

/** Which stores to list. */
export interface StoreListArguments {
  /** One store alone. */
  readonly store?: number | undefined;
  readonly watch?: boolean | undefined;
}

/** `store list` and `store show`: stores as the scheduler knows them from their heartbeats. */
export const storeList: Command<StoreListArguments> = (context, { store, watch }) =>
  withOperators(context, async (operators) => {
    await writeOnceOrWatch(context, watch === true, async () => {
      const all = await operators.listStores(context.interrupt);
      const stores = all.filter((info) => store === undefined || info.store?.id === store);
      if (store !== undefined && stores.length === 0) {
        throw new CommandError(`there is no store ${store}`, exitCode.notDone);
      }
      if (!context.options.json) return renderStores(stores, context.terminal);
      return `${JSON.stringify({ stores: stores.map(storeJson) })}\n`;
    });
    return exitCode.ok;
  });

function renderStores(stores: readonly flotillapb.StoreInfo[], terminal: Terminal): string {
  const table = new TextTable(terminal, [
    ...['store', 'address', 'state', 'last heartbeat', 'leaders', 'regions', 'size', 'score', 'capacity', 'available'],
    ...['snapshots s/r/a', 'restrictions'],
  ]);
  for (const info of stores) {
    const { store, stats, liveness, silentMs } = info;
    const isUp = liveness === 'up' && store?.state === metapb.StoreState.Up;
    table.push(
      String(store?.id ?? 0),
      store?.address ?? '',
      { text: stateText(store, liveness), style: isUp ? 'green' : 'red' },
      stats === undefined ? 'never' : `${grouped(Math.round(silentMs / 1000))} s ago`,
      grouped(info.leaderCount),
      // While the scheduler knows of no region there, the store's own count stands in.
      grouped(info.regionCount || (reportedRegions(info) ?? 0)),
      sizeText(info.regionBytes),
      `${info.leaderScore.toFixed(0)}/${info.regionScore.toFixed(0)}`,
      sizeText(stats?.capacity ?? 0),
      sizeText(stats?.available ?? 0),
      `${stats?.sendingSnapCount ?? 0}/${stats?.receivingSnapCount ?? 0}/${stats?.applyingSnapCount ?? 0}`,
      barText(info),
    );
  }
  return table.toString();
}

/** Describes why a store currently receives no leaders or replicas. */
function barText({ takesNoLeaders: leaders, takesNoReplicas: replicas }: flotillapb.StoreInfo): string {
  if (leaders !== '' && leaders === replicas) return `no leaders or replicas: ${leaders}`;
  return [leaders && `no leaders: ${leaders}`, replicas && `no replicas: ${replicas}`].filter(Boolean).join('; ');
}

/** The last report of a removed store is out of date. */
function reportedRegions({ stats, store }: flotillapb.StoreInfo): number | undefined {
  return store?.state === metapb.StoreState.Tombstone ? 0 : stats?.regionCount;
}

function storeJson(info: flotillapb.StoreInfo): unknown {
  const { store, stats, liveness, silentMs } = info;
  return {
    id: store?.id ?? 0,
    address: store?.address ?? '',
    state: stateName(store),
    liveness,
    silentMs: stats === undefined ? null : silentMs,
    regions: reportedRegions(info) ?? null,
    capacity: stats?.capacity ?? null,
    available: stats?.available ?? null,
    used: stats?.usedSize ?? null,
    snapshots: {
      sending: stats?.sendingSnapCount ?? 0,
      receiving: stats?.receivingSnapCount ?? 0,
      applying: stats?.applyingSnapCount ?? 0,
    },
    isBusy: stats?.isBusy ?? false,
    leaders: info.leaderCount,
    regionBytes: info.regionBytes,
    leaderScore: info.leaderScore,
    regionScore: info.regionScore,
    labels: Object.fromEntries(labelsOfStore(store, info.labels).map(({ key, value }) => [key, value])),
    leaderWeight: info.leaderWeight,
    regionWeight: info.regionWeight,
    namespace: info.namespace,
    takesNoLeaders: info.takesNoLeaders,
    takesNoReplicas: info.takesNoReplicas,
  };
}

function stateText(store: metapb.Store | undefined, liveness: string): string {
  if (store?.state === metapb.StoreState.Tombstone) return stateName(store);
  return store?.state === metapb.StoreState.Up ? liveness : `${stateName(store)}, ${liveness}`;
}

function stateName(store: metapb.Store | undefined): string {
  const names = {
    [metapb.StoreState.Up]: 'up',
    [metapb.StoreState.Offline]: 'leaving',
    [metapb.StoreState.Tombstone]: 'removed',
  };
  return names[store?.state ?? metapb.StoreState.Up];
}
