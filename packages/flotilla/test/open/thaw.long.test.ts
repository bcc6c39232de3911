import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { findFreePorts, ProcessUnderTest, waitUntil } from '@flotilla/test-harness';
import { expect, onTestFinished, test, vi } from 'vitest';
import { TcpProxy } from '../../../coordination/test/etcd/tcp-proxy.ts';
import { connect } from '../../src/index.ts';
import { closedAfterTest, temporaryDirectory } from '../databases.ts';

const program = (name: string): string => fileURLToPath(new URL(`../../dist/bin/${name}.js`, import.meta.url));

async function createCertificates(): Promise<string> {
  const certs = join(await temporaryDirectory(), 'certs');
  for (const args of [['init'], ['node', '--host', '127.0.0.1']])
    await promisify(execFile)(process.execPath, [program('flotilla'), 'cert', ...args, '--certs', certs]);
  return certs;
}

/** Starts a node in another process, which is reached only through the proxy. */
async function startBehindProxy(certs: string | undefined): Promise<TcpProxy> {
  const listen = `127.0.0.1:${(await findFreePorts(1))[0]}`;
  const proxy = closedAfterTest(await TcpProxy.open(listen));
  const args = JSON.stringify([await temporaryDirectory(), { listen, advertise: proxy.endpoint, certs }]);
  const entry = new URL('../../dist/main/index.js', import.meta.url);
  const text = `import('${entry}').then(({ open }) => open(...${args})); setInterval(() => {}, 60_000);`;
  const node = new ProcessUnderTest('node', ['--eval', text]);
  onTestFinished(async () => {
    node.signal('SIGKILL');
    await node.ended;
  });
  return proxy;
}

test.for(['in clear', 'with TLS'])('the first calls after a freeze succeed, and count once, %s', async (kind) => {
  const certs = kind === 'with TLS' ? await createCertificates() : undefined;
  const proxy = await startBehindProxy(certs);
  // The client sees a freeze as on a host whose monotonic clock stops.
  let frozenMs = 0;
  const { now } = Date;
  const wallClock = vi.spyOn(Date, 'now').mockImplementation(() => now() + frozenMs);
  onTestFinished(() => wallClock.mockRestore());
  let count = 0;
  for (const drop of [() => proxy.silenceOpen(), () => proxy.resetOpen(), () => {}]) {
    await using db = await waitUntil('the node', () => connect(proxy.endpoint, { certs, timeoutMs: 60_000 }));
    // A young client makes single calls over frames. Later it has gRPC and a stream of commands.
    for (const calls of [1, 40]) {
      for (let call = 0; call < calls; call += 1) await db.put('raw', 'before');
      drop();
      frozenMs += 3_000;
      count += 1;
      const results = await Promise.all([
        db.put('raw', 'after').then(() => db.get('raw')),
        db.collection<number>('counts').increment('calls'),
        db.locks.withLock('lock', async () => 'held'),
      ]);
      expect(results).toEqual(['after', count, 'held']);
    }
  }
});
