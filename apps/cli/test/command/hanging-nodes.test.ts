import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { LinkWatcher } from '@flotilla/rpc/client';
import { SimulatedWorld } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { connectCluster } from '../../src/connect-cluster.ts';
import { describeFailure } from '../../src/failure.ts';
import { runProgram } from '../../src/program.ts';
import { MemoryTerminal } from '../memory-terminal.ts';

/** The address of a server that takes connections and never answers. */
async function hangingNode(): Promise<string> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => sockets.push(socket.on('error', () => {})));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test.each(['status', 'store safe-to-stop 1', 'backup -', 'get a'])(
  '%s ends at its timeout when all nodes hang',
  async (command) => {
    const nodes = [await hangingNode(), await hangingNode()];
    const world = new SimulatedWorld(1);
    const plain = world.createRuntime('flotilla');
    const runtime = { ...plain, links: new LinkWatcher({ relays: () => nodes, runtime: plain }) };
    onTestFinished(() => runtime.links.close());
    const terminal = new MemoryTerminal();
    const interrupt = new AbortController().signal;
    const unused = (): never => expect.unreachable();
    let hasBegun = false;
    const linked = async () => {
      hasBegun = true;
      return runtime;
    };
    let end: object | undefined;
    runProgram([...command.split(' '), '--scheduler', nodes.join(), '--timeout-ms', '1000'], {
      terminal,
      version: '0.0.0',
      contextOf: (options) => ({
        ...{ terminal, runtime, options, interrupt, linked, secured: linked, coordinate: unused, takeSignals: unused },
        connect: async (signal = interrupt) => connectCluster(options, await linked(), signal),
      }),
    }).catch((error: unknown) => {
      end = { ...describeFailure(error), atMs: world.nowMs };
    });
    // The sockets are real, and the time is virtual. It stands still while the command is loaded, and at the timeout.
    await expect.poll(() => hasBegun, { timeout: 30_000 }).toBe(true);
    for (let step = 0; step < 10; step += 1) await world.advance(100);
    await expect
      .poll(() => end)
      .toMatchObject({ exitCode: 69, message: expect.stringMatching(/^no scheduler answers at /), atMs: 1_000 });
  },
);
