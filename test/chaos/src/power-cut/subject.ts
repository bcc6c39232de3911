import { join } from 'node:path';
import { describeVerdict, isPassed, ProcessCluster, type ProcessUnderTest } from '@flotilla/test-harness';
import { compareReplicas } from '../judge/replica-hashes.ts';
import { programs } from '../programs.ts';
import type { DiskSteps } from './disk-steps.ts';
import { rawKeysPerWriter, type Size, scaleOf } from './load.ts';

/** The ways in which the product is run. */
export const subjectNames = ['embedded', 'cluster'] as const;

/** One of {@link subjectNames}. */
export type SubjectName = (typeof subjectNames)[number];

/** The product on disks that lose power: a database inside the client, or the nodes of a cluster. */
export interface Subject {
  /** The bytes of a whole run: enough to fill LevelDB's write buffer and write it to a table. */
  readonly runBytes: number;
  readonly keysPerWriter: number;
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
function nodeOptionsOf(size: Size): string[] {
  return Object.entries({
    'region-max-bytes': 48 * 2 ** 20 * scaleOf[size],
    'region-split-bytes': 32 * 2 ** 20 * scaleOf[size],
    'split-check-interval-ms': 1_000,
    'log-gc-interval-ms': 1_000,
    'snapshot-gc-interval-ms': 1_000,
    'region-heartbeat-interval-ms': 500,
    'store-heartbeat-interval-ms': 500,
  }).flatMap(([name, value]) => [`--${name}`, String(value)]);
}

/** The environment of a process that has its files on a disk. */
function environmentOf(mountPoint: string, steps: DiskSteps, size: Size): Record<string, string> {
  const preload = { NODE_OPTIONS: `--import=${new URL('./small-buffer-preload.js', import.meta.url)}` };
  return { ...steps.environment(mountPoint), ...(size === 'small' ? preload : {}) };
}

/** A database that the client opens on one disk. */
export function embeddedSubject(mountPoint: string, steps: DiskSteps, size: Size): Subject {
  return {
    runBytes: 80 * 2 ** 20 * scaleOf[size],
    keysPerWriter: rawKeysPerWriter * scaleOf[size],
    clientArguments: ['open', join(mountPoint, 'data')],
    clientEnvironment: environmentOf(mountPoint, steps, size),
    spawn: () => [],
    ready: async () => {},
    inspect: async () => [],
  };
}

/** One node on each disk, with the scheduler inside. Their logs go to `directory`. */
export async function clusterSubject(
  mountPoints: readonly string[],
  steps: DiskSteps,
  size: Size,
  directory: string,
): Promise<Subject> {
  const cluster = await ProcessCluster.create({
    programs,
    directory,
    nodes: mountPoints.length,
    scheduler: 'inside',
    nodeOptions: nodeOptionsOf(size),
    placementOf(member) {
      const mountPoint = member === 'scheduler' ? undefined : mountPoints[member];
      return mountPoint === undefined
        ? {}
        : { dataDir: join(mountPoint, 'data'), environment: environmentOf(mountPoint, steps, size) };
    },
  });
  return {
    runBytes: 100 * 2 ** 20 * scaleOf[size],
    keysPerWriter: rawKeysPerWriter * scaleOf[size],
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
