import { machineRange } from '@flotilla/coordination/machine';
import { nodeFormats, servedFormatOf, writeDirectoryMarker } from '@flotilla/engine';
import { type flotillapb, timeOfPhysical } from '@flotilla/protocol';
import { compareKeys, isKeyInRegion } from '@flotilla/region';
import { isDialable } from '@flotilla/runtime';
import { joinAncestries, noAncestry, timestampAfterLoss } from '@flotilla/scheduler';
import { findSurvivors, lineageNumbersPerMs, mostReplicas } from '@flotilla/scheduler-client';
import { explainFailure } from '@flotilla/security';
import { type DataDirectory, identifyDirectory } from '../check/data-directory.ts';
import { readMembersFile } from '../check/members-file.ts';
import { checkOwner, markedDatabases, replaceDirectory } from '../check/replace-directory.ts';
import { latestCommitMs } from '../check/salvage.ts';
import { type Command, type CommandContext, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { rangesJson, rangeTable, stateOf, usedRanges } from './range-report.ts';
import { type Remains, withRemains } from './remains.ts';
import { beginSuccessor, leapRevisions } from './successor.ts';

/** Arguments of `recover`. */
export interface RecoverArguments {
  /** The directories that are left of the cluster. The first node's becomes the new cluster. */
  readonly dataDir: readonly string[];
  readonly yes?: boolean | undefined;
  /** The new cluster's `maxReplicas`, instead of the former one's. */
  readonly maxReplicas?: string | undefined;
}

/** `recover`: makes a working cluster from the directories of the nodes that are left. Without `--yes` it only says what it would do. */
export const recover: Command<RecoverArguments> = async (context, { dataDir, maxReplicas, yes = false }) => {
  const { options, terminal } = context;
  const changed = maxReplicas === undefined ? [] : [{ key: 'maxReplicas', value: maxReplicas }];
  if (maxReplicas !== undefined && !(/^[1-9]\d*$/.test(maxReplicas) && Number(maxReplicas) <= mostReplicas)) {
    throw new CommandError(`--max-replicas must be a whole number from 1 to ${mostReplicas}`, exitCode.usage);
  }
  const directories = await Promise.all(dataDir.map(identifyDirectory));
  for (const directory of directories) await checkDirectory(directory, yes);
  return withRemains(context, directories, yes ? 'replacement' : 'allData', async (remains) => {
    await refuseRunningNodes(context, remains);
    if (!options.json) await terminal.write(planText(context, remains));
    const done = yes ? await carryOut(context, remains, changed) : undefined;
    const { clusterId, ranges, stores } = remains;
    const { path } = stores[0].directory;
    if (options.json) {
      const storeIds = stores.map(({ ident }) => ident?.storeId);
      await terminal.write(
        `${JSON.stringify({ formerClusterId: clusterId, storeIds, directory: path, ranges: rangesJson(ranges), isDone: yes, ...done })}\n`,
      );
    } else if (done === undefined)
      await terminal.write('Nothing was changed. Run the command again with --yes to do this.\n');
    else {
      const lines = [
        `Done: the new cluster ${done.clusterId} is made, scheduler included.`,
        `1. Start the node of ${path}, without --scheduler.`,
        '2. Recover no other node: start those with empty directories and --join.',
        '3. Delete the former files when you no longer need them:',
        `   ${done.originals}`,
      ];
      await terminal.write(`${lines.join('\n')}\n`);
    }
    return exitCode.ok;
  });
};

async function checkDirectory(directory: DataDirectory, willChange: boolean): Promise<void> {
  const { kind, marker, path } = directory;
  if (kind === 'embedded') {
    throw new CommandError(`${path} is a database of open(), which has no majority to lose`, exitCode.usage, {
      hint: 'flotilla check --data-dir verifies and repairs it',
    });
  }
  // To recover one of two rivals is to choose it.
  if ((marker?.fields['retirement'] ?? 'rival') !== 'rival') {
    throw new CommandError(
      `${path} was given up in favour of another cluster, and must not serve beside it`,
      exitCode.notDone,
      {
        hint: 'flotilla backup --data-dir saves its data',
      },
    );
  }
  if (willChange && kind !== 'scheduler') await checkOwner(directory, 'recover');
}

/** A node that still runs may be part of a majority, and has data that the new cluster would lack. */
async function refuseRunningNodes(context: CommandContext, { clusterId, scheduler, stores }: Remains): Promise<void> {
  const files = await Promise.all(stores.map(({ directory }) => readMembersFile(directory)));
  const remembered = files.flatMap(({ addresses }) => addresses);
  const addresses = [...(scheduler?.addresses ?? []), ...remembered].filter(isDialable);
  const runtime = await context.secured();
  const { running, silent, successor } = await findSurvivors(clusterId, addresses, runtime, context.interrupt);
  if (successor !== undefined) {
    throw new CommandError(
      `the cluster was recovered or restored already, and runs at ${successor}`,
      exitCode.notDone,
      {
        hint: 'start this node with an empty directory to join it; flotilla backup --data-dir saves the data of this directory',
      },
    );
  }
  if (running.length > 0) {
    throw new CommandError(`the cluster still runs at ${running.join(' and ')}`, exitCode.notDone, {
      hint: 'if flotilla status finds no majority, stop all nodes, and name each directory that is left with --data-dir',
    });
  }
  const obstacle = (await Promise.all(silent.map((address) => explainFailure(address, runtime)))).find(
    (reason) => reason !== undefined,
  );
  if (obstacle !== undefined)
    throw new CommandError(`a node of the cluster may still run: ${obstacle}`, exitCode.notPermitted);
}

function planText({ terminal }: CommandContext, { clusterId, ranges, scheduler, stores }: Remains): string {
  const isWhole = usedRanges(ranges).every((range) => stateOf(range) === 'whole');
  const lines = [
    `Of cluster ${clusterId}, this is left:`,
    ...stores.map(({ directory, ident }) => `  store ${ident?.storeId} in ${directory.path}`),
    rangeTable(ranges, terminal).trimEnd(),
    isWhole
      ? 'No acknowledged write is lost.'
      : 'A transaction with keys in a range that is not whole may be incomplete.',
    `A new cluster will be made in ${stores[0].directory.path}.`,
    `It gets these data, and ${scheduler === undefined ? 'the default' : 'the present'} settings of the scheduler.`,
    'All other stores are given up, and can never serve again.',
  ];
  return `${lines.join('\n')}\n`;
}

async function carryOut(
  context: CommandContext,
  { clusterId, gather, ranges, scheduler, stores }: Remains,
  changed: readonly flotillapb.Label[],
) {
  const { interrupt: signal, runtime } = context;
  const [first, ...others] = stores;
  await gather();
  const nowMs = runtime.clock.wallMs();
  // A store's lineage tells when the scheduler has last heard of it.
  const atMs = Math.max(
    ...stores.map(({ ident }) => (ident?.lineage?.latest ?? nowMs * lineageNumbersPerMs) / lineageNumbersPerMs),
  );
  const lastMs = Math.max(scheduler?.timestampMarkMs ?? 0, await latestCommitMs(context, first, scheduler));
  const files = await Promise.all(stores.map(({ directory }) => readMembersFile(directory)));
  const leadMs = Math.max(...files.map(({ timestampLeadMs }) => timestampLeadMs));
  // A lineage may be a minute old, which would count as a lead. The scheduler knows the time of its own last physical part.
  const history = lastMs === scheduler?.timestampMarkMs ? scheduler.leadHistory : undefined;
  const lastAtMs = history === undefined ? atMs : Math.max(atMs, timeOfPhysical(history, lastMs));
  const timestampMs = Math.max(
    timestampAfterLoss({ timestampMs: lastMs, atMs: lastAtMs }, nowMs),
    timestampAfterLoss({ timestampMs: atMs + leadMs, atMs }, nowMs),
  );
  const machine = ranges.find((range) => isKeyInRegion(machineRange.start, range));
  const mayHaveMachine = machine?.source === undefined || compareKeys(machine.startKey, machineRange.start) === 0;
  await leapRevisions(await first.copy.open('kv'), timestampMs, mayHaveMachine);
  const rivalIds = stores
    .map(({ directory }) => directory.marker?.fields['rivalClusterId'])
    .filter((id) => typeof id === 'number');
  const replacedIds = [clusterId, ...rivalIds];
  await first.copy.discard('log');
  await first.copy.discard('scheduler');
  const ident = await beginSuccessor({
    ...(await markedDatabases(first)),
    schedulerEngine: await first.copy.open('scheduler'),
    timestampMs,
    // Watches and transactions of the former cluster may have seen writes that are lost.
    gcSafePointMs: timestampMs,
    ancestry: joinAncestries(scheduler?.ancestry ?? noAncestry, {
      formerClusterIds: replacedIds,
      givenUpClusterIds: replacedIds,
    }),
    settings: [...(scheduler?.settings ?? []), ...changed],
    schedulers: scheduler?.schedulers,
    runtime,
    signal,
  });
  const originals = await replaceDirectory(context, first, { ident, isNewCluster: true });
  for (const { directory } of others) {
    const fields = {
      ...directory.marker?.fields,
      hasFormerLog: directory.hasLevelLog || undefined,
      retirement: 'givenUp',
    };
    await writeDirectoryMarker(directory.path, nodeFormats, fields, servedFormatOf(directory.marker));
  }
  return { clusterId: ident.clusterId, originals };
}
