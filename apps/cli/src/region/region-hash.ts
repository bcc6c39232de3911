import type { flotillapb } from '@flotilla/protocol';
import { runBounded } from '@flotilla/runtime';
import { SchedulerError } from '@flotilla/scheduler-client';
import { type Command, type CommandContext, CommandError, printResult, withConnection } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { grouped } from '../load/progress.ts';
import type { Terminal } from '../terminal.ts';
import { TextTable } from '../text-table.ts';
import { compareReplicas, notCompared, type RegionHashes } from './replica-hash.ts';

/** Whose replicas to compare. */
export interface RegionHashArguments {
  readonly region?: number | undefined;
  readonly all?: boolean | undefined;
}

/** Regions that are hashed at once: a store hashes only a few at a time. */
const concurrency = 3;

/** `region hash`: whether the replicas of one region, or of all, are equal. */
export const regionHash: Command<RegionHashArguments> = (context, { region, all }) => {
  if ((region === undefined) === (all !== true)) {
    throw new CommandError('name a region by its number, or all of them with --all', exitCode.usage);
  }
  return withConnection(context, async (connection) => {
    const operators = await connection.operators(context.interrupt);
    const listed =
      region === undefined
        ? await operators.listRegions(context.interrupt)
        : [await operators.getRegion(region, context.interrupt)];
    const results: RegionHashes[] = [];
    await runBounded(listed, concurrency, async (info, position) => {
      const id = idOf(info);
      const hashes = await compareReplicas(context, connection, id, info.approximateSize).catch((error: unknown) => {
        if (!(error instanceof SchedulerError) || error.code !== 'regionNotFound') throw error;
        return notCompared(id, info.region?.peers ?? [], 'the region was merged into another meanwhile');
      });
      if (context.terminal.isErrorTty) context.terminal.writeError(`region ${id}: ${hashes.verdict}\n`);
      results[position] = hashes;
    });
    await write(context, results);
    return results.every(({ verdict }) => verdict === 'equal') ? exitCode.ok : exitCode.notDone;
  });
};

function write(context: CommandContext, results: readonly RegionHashes[]): Promise<unknown> {
  const summary = {
    regions: results.length,
    equal: count(results, 'equal'),
    different: count(results, 'different'),
    unknown: count(results, 'unknown'),
  };
  const regions = results.map(({ regionId, index, verdict, replicas }) => ({
    regionId,
    index,
    verdict,
    replicas: replicas.map(({ peer, hash, problem }) => {
      return { peerId: peer.id, storeId: peer.storeId, hash: hash ?? null, problem };
    }),
  }));
  const text = `${renderHashes(results, context.terminal)}${summaryLine(summary)}\n`;
  return printResult(context, { summary, regions }, text);
}

function renderHashes(results: readonly RegionHashes[], terminal: Terminal): string {
  const table = new TextTable(terminal, ['region', 'index', 'replicas', 'hash', '']);
  for (const { regionId, index, replicas, verdict } of results) {
    const colour = verdict === 'equal' ? 'green' : verdict === 'different' ? 'red' : 'yellow';
    for (const [hash, same] of Map.groupBy(replicas, (replica) => replica.hash ?? replica.problem)) {
      const shown = /^[0-9a-f]{64}$/.test(hash) ? hash.slice(0, 16) : hash;
      const stores = `stores ${same.map(({ peer }) => peer.storeId).join(' ')}`;
      table.push(String(regionId), grouped(index), stores, shown, { text: verdict, style: colour });
    }
  }
  return table.toString();
}

function summaryLine(summary: Readonly<Record<'regions' | 'equal' | 'different' | 'unknown', number>>): string {
  const { regions, equal, different, unknown } = summary;
  const parts = [`${grouped(equal)} of ${grouped(regions)} regions have equal replicas`];
  if (different > 0) parts.push(`${grouped(different)} DIFFER`);
  if (unknown > 0) parts.push(`${grouped(unknown)} could not be compared`);
  return parts.join(', ');
}

function count(results: readonly RegionHashes[], verdict: RegionHashes['verdict']): number {
  return results.filter((each) => each.verdict === verdict).length;
}

function idOf({ region }: flotillapb.RegionInfo): number {
  return region?.id ?? 0;
}
