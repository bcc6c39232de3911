import { join } from 'node:path';
import { describeVerdict, isPassed, ProcessCluster, type ProcessUnderTest } from '@flotilla/test-harness';
import { compareReplicas } from '../judge/replica-hashes.ts';
import { programs } from '../programs.ts';
import type { DiskSteps } from './disk-steps.ts';

/** The ways in which the product is run. */
export const subjectNames = ['embedded', 'cluster'] as const;

/** One of {@link subjectNames}. */
export type SubjectName = (typeof subjectNames)[number];

/** The product on disks that lose power: a database inside the client, or the nodes of a cluster. */
export interface Subject {
  /** The bytes of a whole run: enough to fill LevelDB's write buffer and write it to a table. */
  readonly runBytes: number;
  /** How the client reaches the database. */
  readonly clientArguments: readonly string[];
  readonly clientEnvironment: Readonly<Record<string, string>>;
  /** Starts the processes beside the client, without waiting for them. */
  spawn(): readonly ProcessUnderTest[];
  /** Resolves when the started processes serve. */
  ready(): Promise<void>;
  /** Complaints about what a client cannot see. */
  inspect(): Promise<string[]>;
}

/** The options that make a node split regions, cut its logs and remove snapshots within the few seconds of a run. */
const nodeOptions = Object.entries({
  'region-max-bytes': 48 * 2 ** 20,
  'region-split-bytes': 32 * 2 ** 20,
  'split-check-interval-ms': 1_000,
  'log-gc-interval-ms': 1_000,
  'snapshot-gc-interval-ms': 1_000,
  'region-heartbeat-interval-ms': 500,
  'store-heartbeat-interval-ms': 500,
}).flatMap(([name, value]) => [`--${name}`, String(value)]);

/** A database that the client opens on one disk. */
export function embeddedSubject(mountPoint: string, steps: DiskSteps): Subject {
  return {
    runBytes: 80 * 2 ** 20,
    clientArguments: ['open', join(mountPoint, 'data')],
    clientEnvironment: steps.environment(mountPoint),
    spawn: () => [],
    ready: async () => {},
    inspect: async () => [],
  };
}

/** One node on each disk, with the scheduler inside. Their logs go to `directory`. */
export async function clusterSubject(
  mountPoints: readonly string[],
  steps: DiskSteps,
  directory: string,
): Promise<Subject> {
  const cluster = await ProcessCluster.create({
    programs,
    directory,
    nodes: mountPoints.length,
    scheduler: 'inside',
    nodeOptions,
    placementOf(member) {
      const mountPoint = member === 'scheduler' ? undefined : mountPoints[member];
      return mountPoint === undefined
        ? {}
        : { dataDir: join(mountPoint, 'data'), environment: steps.environment(mountPoint) };
    },
  });
  return {
    runBytes: 100 * 2 ** 20,
    clientArguments: ['connect', cluster.plans.map(({ listen }) => listen).join()],
    clientEnvironment: {},
    spawn: () => cluster.members.map((member) => cluster.spawn(member)),
    ready: () => cluster.startAll(120_000),
    async inspect() {
      const verdict = await compareReplicas(cluster.schedulerAddress);
      return isPassed(verdict) ? [] : [describeVerdict(verdict)];
    },
  };
}
