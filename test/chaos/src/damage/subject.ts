import { join } from 'node:path';
import { createSystemRuntime, type Logger } from '@flotilla/runtime';
import { type StorageNode, startStorageNode, testStorageNodeConfig } from '@flotilla/storage-node';
import { connect, type Database, open } from 'flotilla';
import type { SubjectName } from './run-plan.ts';

/** The ports that one subject listens on. */
export const portCount = 9;

/** Where a subject runs. */
export interface Place {
  readonly subject: SubjectName;
  /** Holds one data directory for each store. */
  readonly root: string;
  readonly ports: readonly number[];
}

/** The product, running inside this process. */
export interface Running {
  readonly db: Database;
  /** Empty under `open()`. */
  readonly nodes: StorageNode[];
  stop(): Promise<void>;
}

/** The data directories of a place. */
export function directoriesOf({ root, subject }: Place): string[] {
  return (subject === 'cluster' ? [0, 1, 2] : [0]).map((number) => join(root, `store-${number}`));
}

/** Starts one node of a place. */
export function startNode(place: Place, number: number, logger: Logger, signal?: AbortSignal): Promise<StorageNode> {
  const addressOf = (node: number, offset: number): string => `127.0.0.1:${place.ports[node * 3 + offset]}`;
  const config = {
    ...testStorageNodeConfig,
    dataDir: directoriesOf(place)[number] as string,
    listen: addressOf(number, 0),
    http: addressOf(number, 1),
    schedulerListen: addressOf(number, 2),
    ...(number === 0 ? {} : { join: addressOf(0, 0) }),
    console: 'off',
    tickIntervalMs: 40,
    // Logs are short, so that a node that was away needs a snapshot, and the files of snapshots stay.
    logGcThreshold: 5,
    logGcMaxEntries: 8,
    snapshotGcIntervalMs: 3_600_000,
    shutdownTimeoutMs: 0,
  } as const;
  const runtime = createSystemRuntime({ logger: logger.child({ node: number }) });
  return startStorageNode(config, runtime, { version: '0.0.0', signal });
}

const startLimitMs = 60_000;

/** Starts the subject of a place. When that fails, nothing of it is left running. */
export async function start(place: Place, logger: Logger): Promise<Running> {
  const directories = directoriesOf(place);
  if (place.subject === 'embedded') {
    const db = await open(directories[0]!);
    return { db, nodes: [], stop: () => db.close() };
  }
  const signal = AbortSignal.timeout(startLimitMs);
  const starts = await Promise.allSettled(directories.map((_, number) => startNode(place, number, logger, signal)));
  const nodes = starts.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []));
  const stopNodes = async (): Promise<void> => void (await Promise.all(nodes.map((node) => node.close())));
  try {
    for (const outcome of starts) if (outcome.status === 'rejected') throw outcome.reason;
    const addresses = nodes.map((node) => node.addresses.grpc);
    const db = await connect(addresses, { timeoutMs: place.subject === 'cluster' ? 30_000 : 10_000 });
    return { db, nodes, stop: () => db.close().finally(stopNodes) };
  } catch (error) {
    await stopNodes();
    throw error;
  }
}
