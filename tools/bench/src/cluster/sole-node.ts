import { findFreePorts } from '@flotilla/test-harness';
import type { Child } from './child.ts';
import { startShippedNode } from './shipped-node.ts';
import type { Workshop } from './workshop.ts';

/** Starts a cluster of one node with default settings. */
export async function startSoleNode(workshop: Workshop): Promise<{ readonly address: string; readonly server: Child }> {
  const address = `127.0.0.1:${(await findFreePorts(1))[0]}`;
  return { address, server: await startShippedNode(workshop, { name: 'node', listen: address }) };
}
