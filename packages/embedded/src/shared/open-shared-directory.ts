import { realpath } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { LocalStore } from '@flotilla/client';
import { type CloseOptions, keepProcessAlive, type Runtime } from '@flotilla/runtime';
import { refuseOlderCluster, type SchedulerClient } from '@flotilla/scheduler-client';
import { SharedDirectory, type SharingOptions } from './shared-directory.ts';
import { schedulerOf } from './shared-scheduler.ts';

/** A shared directory that this process has open. */
export interface OpenedDirectory {
  /** What clients of any kind are made of. */
  readonly reach: {
    readonly runtime: Runtime;
    readonly schedulerClient: SchedulerClient;
    readonly localStore: LocalStore;
  };
  /** The metrics of the holder's store, in Prometheus's text format. */
  readonly metrics: (signal: AbortSignal) => Promise<string>;
  /** Comes after the closing of all clients. */
  readonly close: (options?: CloseOptions) => Promise<void>;
}

/**
 * Opens a directory that other processes may have open too.
 *
 * @throws {EngineError} with code `engineLocked` if the directory stays with a process that does not share it.
 * @throws {ClientError} `deadlineExceeded` if this process may not hold the directory and no other does; `cancelled`.
 * @throws {UnsupportedFeatureError} if the holder runs a release before 0.9.
 */
export async function openSharedDirectory(path: string, options: SharingOptions): Promise<OpenedDirectory> {
  // A takeover has to find the same directory, though the working directory or a link may have changed by then.
  const fixed = await realpath(path).catch(() => resolve(path));
  const directory = await SharedDirectory.open(fixed, options);
  const schedulerClient = schedulerOf(directory);
  // The socket of a shared directory keeps no process alive.
  const keepAlive = keepProcessAlive(options.runtime.timers);
  try {
    await refuseOlderCluster(schedulerClient, options.signal);
  } catch (error) {
    await directory.close();
    throw error;
  } finally {
    keepAlive.cancel();
  }
  return {
    reach: { runtime: options.runtime, schedulerClient, localStore: directory },
    metrics: (signal) => directory.metrics(signal),
    close: (limits) => directory.close(limits),
  };
}
