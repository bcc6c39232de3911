import { statfs } from 'node:fs/promises';
import type { MeasuredStore } from '@flotilla/server';

/** The sizes that etcd reports of its database, in bytes. */
export interface DatabaseSpace {
  readonly total: number;
  /** Without deleted records whose space has not been given back yet. */
  readonly inUse: number;
  /** The size at which the database can grow no further. */
  readonly quota: number;
}

/** Where the sizes come from. */
export interface SpaceSources {
  readonly store: MeasuredStore;
  /** A directory on the database's disk. */
  readonly scratchDirectory: string;
  readonly databaseBytes: () => Promise<number>;
}

/** Measures the node's database, which may grow until its disk is full. */
export async function measureSpace({ store, scratchDirectory, databaseBytes }: SpaceSources): Promise<DatabaseSpace> {
  const [total, disk] = await Promise.all([databaseBytes(), statfs(scratchDirectory)]);
  // The deleted bytes are an estimate from before compression, and may exceed what the files hold.
  const deleted = store.metrics?.().deletedBytes ?? 0;
  return { total, inUse: deleted < total ? total - deleted : total, quota: total + disk.bavail * disk.bsize };
}
