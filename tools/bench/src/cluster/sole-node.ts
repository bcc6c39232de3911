import { type Child, ownProcess } from './child.ts';
import { freePorts } from './free-ports.ts';
import type { Workshop } from './workshop.ts';

/** Starts a cluster of one node with default settings. */
export async function startSoleNode(workshop: Workshop): Promise<{ readonly address: string; readonly server: Child }> {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const args = [workshop.directoryOf('node'), address, address, 'splits'];
  const server = workshop.start({ ...ownProcess('storage-node', workshop.logPath('node'), args), name: 'node' });
  await server.reply('ready');
  return { address, server };
}
