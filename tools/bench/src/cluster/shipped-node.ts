import { readFileSync } from 'node:fs';
import * as http from 'node:http';
import * as https from 'node:https';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { findFreePorts } from '@flotilla/test-harness';
import { type Child, ownPrograms } from './child.ts';
import { unreachedRegionBytes } from './options.ts';
import type { Workshop } from './workshop.ts';

/** How a `flotilla-node` differs from one with default settings. */
export interface NodePlan {
  /** Names the process, its log and its data directory. */
  readonly name: string;
  readonly listen: string;
  /** The address of its probes and metrics; a free one unless given. */
  readonly http?: string | undefined;
  /** The address of a running node, or those of all founders; without it the node founds a cluster, or returns to the one of its data. */
  readonly join?: string | undefined;
  /** Whether regions never split by size. */
  readonly hasFixedRegions?: boolean;
  /** The size of the parts into which a region is split when it is half as large again. */
  readonly regionBytes?: number | undefined;
  readonly certs?: string | undefined;
  /** Flags for Node itself. */
  readonly nodeArgs?: readonly string[];
  /** The directory whose `flotilla` is started; see `programsWithReleaseOf`. */
  readonly programs?: string | undefined;
}

/** The path of a command as the package `flotilla` ships it. */
export function shippedCommand(
  name: 'flotilla' | 'flotilla-node' | 'flotilla-etcd',
  programs: string = ownPrograms,
): string {
  const manifest = createRequire(join(programs, 'importer.js')).resolve('flotilla/package.json');
  return join(dirname(manifest), JSON.parse(readFileSync(manifest, 'utf8')).bin[name]);
}

/**
 * Starts the `flotilla-node` that users get, and waits until the node is ready.
 *
 * @throws {ChildError} if the node ends before that.
 */
export async function startShippedNode(
  workshop: Workshop,
  plan: NodePlan,
  onSpawn?: (node: Child) => void,
): Promise<Child> {
  const { certs, name, nodeArgs = [], regionBytes } = plan;
  const probes = plan.http ?? `127.0.0.1:${(await findFreePorts(1))[0]}`;
  const size = String(unreachedRegionBytes);
  const args = [
    ...[...nodeArgs, shippedCommand('flotilla-node', plan.programs), '--data-dir', workshop.directoryOf(name)],
    ...['--listen', plan.listen, '--http', probes, '--scheduler-listen', '127.0.0.1:0', '--log-level', 'warn'],
    ...(plan.join === undefined ? [] : ['--join', plan.join]),
    ...(plan.hasFixedRegions === true ? ['--region-max-bytes', size, '--region-split-bytes', size] : []),
    ...(regionBytes === undefined
      ? []
      : ['--region-max-bytes', String(1.5 * regionBytes), '--region-split-bytes', String(regionBytes)]),
    ...(certs === undefined ? [] : ['--certs', certs]),
  ];
  const logPath = workshop.logPath(name);
  const node = workshop.start({ name, command: process.execPath, args, logPath, channel: 'none' });
  onSpawn?.(node);
  while (!(await isReady(probes, certs))) {
    node.check();
    await sleep(50);
  }
  return node;
}

function isReady(probes: string, certs: string | undefined): Promise<boolean> {
  return new Promise((resolve) => {
    const request =
      certs === undefined
        ? http.get(`http://${probes}/readyz`, { agent: false })
        : https.get(`https://${probes}/readyz`, { agent: false, ca: readFileSync(join(certs, 'ca.crt')) });
    request.on('response', (response) => resolve(response.resume().statusCode === 200));
    request.on('error', () => resolve(false));
  });
}
