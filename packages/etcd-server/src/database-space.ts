import { statfs } from 'node:fs/promises';
import { coordinationpb } from '@flotilla/protocol';
import type { MeasuredStore } from '@flotilla/server';
import type { MachineAccess } from './machine/machine-access.ts';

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
  readonly quotaBytes?: number | undefined;
}

const { Answer, Query } = coordinationpb;
const usageQuery = Query.encode(Query.create({ administration: {} }));

/** Measures what counts against the quota, since alerts divide one by the other. Without a quota the database may fill its disk. */
export async function measureSpace(sources: SpaceSources, machine: MachineAccess): Promise<DatabaseSpace> {
  const { databaseBytes, quotaBytes = 0, scratchDirectory, store } = sources;
  if (quotaBytes > 0) {
    const usage = await machine.readHere(usageQuery);
    const recordBytes = (usage && Answer.decode(usage).administration?.recordBytes) ?? 0;
    return { total: recordBytes, inUse: recordBytes, quota: quotaBytes };
  }
  const [total, disk] = await Promise.all([databaseBytes(), statfs(scratchDirectory)]);
  // The deleted bytes are an estimate from before compression, and may exceed what the files hold.
  const deleted = store.metrics?.().deletedBytes ?? 0;
  return { total, inUse: deleted < total ? total - deleted : total, quota: total + disk.bavail * disk.bsize };
}
