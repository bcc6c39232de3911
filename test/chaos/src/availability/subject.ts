import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ProcessUnderTest, waitUntil } from '@flotilla/test-harness';
import { packageEnvironment } from '../package-under-test.ts';
import type { Network } from '../world/network.ts';
import { type CallKind, readRecords, successesOf } from './call-record.ts';
import type { NodeDisks } from './node-disks.ts';

/** A process that makes calls, and prints their records. */
export interface Caller {
  /** The node in whose process it runs; `undefined` for a client. */
  readonly node: number | undefined;
  readonly logPath: string;
}

/** A cluster with callers, whose service is measured. */
export interface Subject {
  readonly kinds: readonly CallKind[];
  readonly callers: readonly Caller[];
  readonly processes: readonly ProcessUnderTest[];
  /** The port on which a node takes the calls of other nodes, and the one for clients. */
  portsOf(node: number): readonly number[];
  /**
   * Waits until the cluster is whole, and resolves with its nodes, the leader first. Where regions have leaders of their own, all are moved
   * to the node at `regionsAt` in that list.
   */
  arrange(regionsAt: number): Promise<readonly number[]>;
  close(): Promise<void>;
}

/** Where a subject runs. */
export interface Site {
  readonly directory: string;
  /** Without a network, everything runs on loopback. */
  readonly network: Network | undefined;
  readonly nodes: number;
  /** Without them, the nodes' syncs are left alone. */
  readonly disks?: NodeDisks | undefined;
}

/** The program of the callers. */
export const callerProgram = fileURLToPath(new URL('caller-main.js', import.meta.url));

/** Starts the callers of a client, in the clients' network. */
export function startClient({ directory, network }: Site, name: string, args: readonly string[]) {
  const logPath = join(directory, `${name}.log`);
  const options = { launcher: network?.launcherOf('clients'), environment: packageEnvironment, logPath };
  return {
    caller: { node: undefined, logPath },
    process: new ProcessUnderTest(name, [callerProgram, ...args], options),
  };
}

/** Waits until each caller has made a call of each kind with success. */
export async function awaitService({ callers, kinds }: Subject, limitMs: number): Promise<void> {
  const fromMs = Date.now();
  const isServed = ({ logPath }: Caller): boolean => {
    const records = readRecords(logPath);
    const unserved = kinds.filter((kind) => successesOf(records, kind, fromMs, Number.POSITIVE_INFINITY).length === 0);
    if (unserved.length > 0) throw new Error(`${logPath} has no success of ${unserved.join(', ')}`);
    return true;
  };
  await waitUntil('every kind of call to be served', () => callers.every(isServed), limitMs);
}

/** What the callers have found wrong, and the processes that have ended. */
export function violationsOf({ callers, processes }: Subject): string[] {
  const wrong = callers.flatMap(({ logPath }) => readRecords(logPath)).flatMap(({ violation }) => violation ?? []);
  return [...new Set(wrong), ...processes.filter(({ hasEnded }) => hasEnded).map((each) => each.describeState())];
}
