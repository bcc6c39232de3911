import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { onTestFinished, type TestContext } from 'vitest';

/** The id of the user `nobody`. */
export const nobody = 65_534;

/** Skips a test, with a notice, where it cannot connect as another user. */
export function needOtherUser(context: Pick<TestContext, 'skip'>): void {
  if (process.platform !== 'linux' || process.geteuid?.() !== 0) context.skip('only root on Linux can be another user');
}

const forwarder = `
  const net = require('node:net');
  const [user, host, port] = process.argv.slice(1);
  process.setuid(Number(user));
  const server = net.createServer((client) => {
    const target = net.connect({ host, port: Number(port) });
    for (const [from, to] of [[client, target], [target, client]]) from.on('error', () => to.destroy()).pipe(to);
  });
  server.listen(0, '127.0.0.1', () => console.log(String(server.address().port)));
  process.stdin.on('end', () => process.exit()).resume();`;

/** An address whose connections a process of another user passes on to `address`, until the test ends. So any client can be that user's. */
export async function asOtherUser(address: string, user = nobody): Promise<string> {
  const [, host = '', port = ''] = /^\[?(.*?)\]?:(\d+)$/.exec(address) ?? [];
  const child = spawn(process.execPath, ['--eval', forwarder, String(user), host, port], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  const [line] = await once(child.stdout, 'data');
  return `127.0.0.1:${Number(String(line))}`;
}

/** The statuses with which a server of HTTP answers these paths. */
export function statusesOf(address: string, ...paths: readonly string[]): Promise<number[]> {
  return Promise.all(
    paths.map(async (path) => {
      const response = await fetch(`http://${address}${path}`);
      await response.arrayBuffer();
      return response.status;
    }),
  );
}
