// A run in a cluster of three, which has to serve the right data throughout and to become whole again by itself.
import { readdirSync, watch } from 'node:fs';
import { join } from 'node:path';
import type { StorageNode } from '@flotilla/storage-node';
import { describeVerdict, isPassed, waitUntil } from '@flotilla/test-harness';
import { compareReplicas } from '../judge/replica-hashes.ts';
import { runCheck } from './check-command.ts';
import { readEverything, writeGeneration } from './content.ts';
import { doHarm } from './harm.ts';
import type { Outcome, Run } from './run.ts';
import { directoriesOf, type Running, start, startNode } from './subject.ts';
import { leadAll, untilWhole } from './whole-cluster.ts';

/** Damages one node of a cluster, and waits until nothing of the damage is left. */
export async function playClusterRun(run: Run): Promise<Outcome> {
  const all = directoriesOf(run.place);
  const first = run.random.integer(0, all.length);
  const directories = [...all.slice(first), ...all.slice(0, first)];
  let victim = run.plan.moment === 'running' ? undefined : await run.damage(directories);
  const running = await start(run.place, run.logger);
  const { db, nodes } = running;
  try {
    victim ??= await damageWhileRunning(run, running, directories);
    await readEverything(db, run);
    await untilWhole(nodes);
    for (const node of nodes) {
      await leadAll(node, nodes);
      await readEverything(db, run);
    }
    await untilWhole(nodes);
    const verdict = await compareReplicas(nodes.map((node) => node.addresses.grpc).join());
    if (!isPassed(verdict)) throw new Error(describeVerdict(verdict));
  } finally {
    await running.stop();
  }
  // A snapshot that nobody needs stays as it is until it is collected.
  const left = (await runCheck(victim)).damage.filter(({ part, range }) => part !== 'snapshots' || range !== null);
  if (left.length > 0) throw new Error(`the damage has not been repaired: ${JSON.stringify(left)}`);
  return run.logger.lines.some(({ message }) => /damage/i.test(message)) ? 'healed' : 'right';
}

/** A store reads its logs and its manifest only when it starts, so that the damaged node is started again. */
async function damageWhileRunning(run: Run, { db, nodes }: Running, directories: readonly string[]): Promise<string> {
  const numberOf = (directory: string): number => directoriesOf(run.place).indexOf(directory);
  const nodeOf = (directory: string) => nodes[numberOf(directory)] as StorageNode;
  const restart = async (directory: string): Promise<void> => {
    nodes[numberOf(directory)] = await startNode(
      run.place,
      numberOf(directory),
      run.logger,
      AbortSignal.timeout(60_000),
    );
  };
  await untilWhole(nodes);
  run.generation += 1;
  if (run.plan.kind === 'snapshot') {
    const away = directories[0] as string;
    await leadAll(nodeOf(directories[1] as string), nodes);
    const applied = nodeOf(away).store.status();
    await nodeOf(away).close();
    await writeGeneration(db, run.generation);
    await untilLogsAreCut(nodeOf(directories[1] as string), applied);
    return damageSnapshotUnderWay(run, directories, () => restart(away));
  }
  await writeGeneration(db, run.generation);
  const victim = await run.damage(directories);
  await readEverything(db, run);
  await nodeOf(victim).close();
  await restart(victim);
  return victim;
}

/** Damages a file of a new snapshot as soon as it appears, at the sender or at the node that comes back. */
async function damageSnapshotUnderWay(
  run: Run,
  directories: readonly string[],
  comeBack: () => Promise<void>,
): Promise<string> {
  const directory = directories[run.random.integer(0, 2)] as string;
  const folder = join(directory, 'snapshots');
  const old = new Set(readdirSync(folder).map((name) => join(folder, name)));
  const watcher = watch(folder, () => {
    run.harm ??= doHarm(directory, run.plan, run.random, (file) => !old.has(file));
  });
  try {
    await comeBack();
    await waitUntil('a snapshot', () => run.harm);
    return directory;
  } finally {
    watcher.close();
  }
}

/** Waits until the log of some region no longer reaches a replica that stands where it stood in `before`. */
async function untilLogsAreCut(
  { store }: StorageNode,
  before: ReturnType<StorageNode['store']['status']>,
): Promise<void> {
  const lastOf = new Map(before.map(({ lastIndex, region }) => [region?.id, lastIndex]));
  await waitUntil('a log to be cut', () =>
    store.status().some(({ firstIndex, region }) => firstIndex > (lastOf.get(region?.id) ?? 0) + 2),
  );
}
