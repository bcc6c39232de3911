import { cpus } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { findFreePorts } from '@flotilla/test-harness';
import { connect } from 'flotilla';
import { whole } from '../cluster/report.ts';
import { runInWorkshop } from '../cluster/workshop-run.ts';
import { programsWithReleaseOf } from '../overview/other-release.ts';
import { Entries, valueBytes } from './entries.ts';
import { watchFootprint } from './footprint.ts';
import { type OutagesOptions, parseOutagesOptions } from './options.ts';
import { type Member, OutageCluster } from './outage-cluster.ts';

type Print = (line: string) => void;

/** A loaded cluster of one release. */
interface Subject {
  readonly title: string;
  readonly cluster: OutageCluster;
  readonly entries: Entries;
}

/** An event that takes this much longer than the absence counts as stuck. */
const spareSeconds = 3_600;

/** The events after the absence. The promise of each resolves when the cluster has got over the event. */
const events: Readonly<Record<string, (cluster: OutageCluster) => Promise<void>>> = {
  async 'a restart'(cluster) {
    const { address } = (await cluster.members()).at(-1) as Member;
    await cluster.stop(address);
    await cluster.start(address);
    await cluster.untilCaughtUp(address);
  },
  async 'a replaced disk'(cluster) {
    const { address, storeId } = (await cluster.members())[0] as Member;
    await cluster.loseDisk(address);
    await cluster.start(address);
    await cluster.command('store', 'remove', String(storeId), '--wait');
    await cluster.untilCaughtUp(address);
  },
  async 'a fourth node'(cluster) {
    const address = `127.0.0.1:${(await findFreePorts(1))[0]}`;
    await cluster.start(address);
    await cluster.untilFilled(address);
  },
};

/**
 * Measures what an absent follower, a restart, a replaced disk and a fourth node cost a cluster with gigabytes, while it is in use.
 * The releases are loaded side by side, and their followers are away together. Each event is then measured in one release at a time.
 *
 * @throws {UsageError} for arguments that it does not know, and an `Error` if a cluster has lost an acknowledged write.
 */
export async function runOutagesSuite(print: Print, args: readonly string[]): Promise<void> {
  const options = parseOutagesOptions(args);
  await runInWorkshop(async ({ note, workshop }) => {
    const releases = new Map<string, string | undefined>([['this', undefined]]);
    if (options.otherProject !== undefined)
      releases.set('other', programsWithReleaseOf(options.otherProject, workshop));
    const databases: { close(): Promise<void> }[] = [];
    const load = async ([name, programs]: [string, string | undefined]): Promise<Subject> => {
      const cluster = await OutageCluster.found(name, workshop, programs);
      const db = await connect(cluster.founders);
      databases.push(db);
      const entries = new Entries(db.collection('bench', { values: 'bytes' }), (1e6 * options.mb) / valueBytes);
      await entries.load((percent) => note(`${name} release: ${percent} % loaded`));
      return { title: `${name} release`, cluster, entries };
    };
    try {
      const subjects = await Promise.all(Array.from(releases, load));
      print(`${cpus().length} cores (${cpus()[0]?.model}), Node ${process.versions.node}, ${options.mb} MB\n`);
      print('| event | nodes | regions | seconds | memory, MB | spare disk, MB | slowest call, ms | failed calls |');
      print(`|${' --- |'.repeat(8)}`);
      await measureAbsence(subjects, options, print, note);
      for (const [name, event] of Object.entries(events)) {
        for (const subject of subjects) print(await measure(name, subject, options, note, event));
      }
      note('reading all entries');
      await Promise.all(subjects.map(({ entries }) => entries.check()));
      print('\nEvery acknowledged write is there.');
    } finally {
      await Promise.all(databases.map((db) => db.close()));
    }
  });
}

/** The followers return one after the other. Only the measured cluster is written to meanwhile, so each follower has missed as many writes. */
async function measureAbsence(
  subjects: readonly Subject[],
  options: OutagesOptions,
  print: Print,
  note: Print,
): Promise<void> {
  const absent = await Promise.all(
    subjects.map(async (subject) => {
      const { address } = (await subject.cluster.members())[0] as Member;
      await subject.cluster.stop(address);
      return { subject, address };
    }),
  );
  const name = `a follower is away for ${options.awaySeconds} s`;
  const wait = () => sleep(1_000 * options.awaySeconds);
  for (const row of await Promise.all(subjects.map((subject) => measure(name, subject, options, note, wait))))
    print(row);
  for (const { address, subject } of absent) {
    const comeBack = async (cluster: OutageCluster): Promise<void> => {
      await cluster.start(address);
      await cluster.untilCaughtUp(address);
    };
    print(await measure('the follower returns', subject, options, note, comeBack));
  }
}

/** Uses the cluster during an event, and returns the event's row of the table. */
async function measure(
  name: string,
  { cluster, entries, title }: Subject,
  { awaySeconds, rate }: OutagesOptions,
  note: Print,
  event: (cluster: OutageCluster) => Promise<unknown>,
): Promise<string> {
  note(`${title}: ${name}`);
  const regionsBefore = await cluster.countRegions();
  const end = new AbortController();
  const beganMs = performance.now();
  const tooLate = async (): Promise<never> => {
    const seconds = awaySeconds + spareSeconds;
    await sleep(1_000 * seconds, undefined, { signal: end.signal });
    throw new Error(`${title}: "${name}" has not ended within ${seconds} s`);
  };
  const [{ failures, slowestMs }, { memoryBytes, spareBytes }, ms] = await Promise.all([
    entries.use(rate, end.signal),
    watchFootprint(() => cluster.nodes, end.signal),
    Promise.race([event(cluster), tooLate()])
      .then(() => performance.now() - beganMs)
      .finally(() => end.abort()),
  ]);
  for (const message of new Set(failures)) note(`${title}: a call has failed: ${message}`);
  const figures = [ms / 1_000, memoryBytes / 1e6, spareBytes / 1e6, slowestMs, failures.length].map(whole);
  return `| ${[name, title, `${regionsBefore} → ${await cluster.countRegions()}`, ...figures].join(' | ')} |`;
}
