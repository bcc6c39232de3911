import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { SimulatedWorld } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { notifierOf } from '../src/systemd/notify-socket.ts';
import { StartReport } from '../src/systemd/start-report.ts';

/** Receives as systemd does, and prints each message with the process id for which the kernel vouches. */
const receiver = `
import json, socket, struct, sys
own = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
own.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
own.bind(sys.argv[1].replace('@', '\\0'))
print(flush=True)
message, control, _, _ = own.recvmsg(4096, 64)
print(json.dumps([message.decode(), struct.unpack('3i', control[0][2])[0]]))
`;
const canReceive = process.platform === 'linux' && spawnSync('python3', ['--version']).status === 0;

test.skipIf(!canReceive).each([
  ['a path', ''],
  ['an abstract name', '@'],
])('a message to %s comes from this very process', async (_kind, prefix) => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-notify-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const name = `${prefix}${join(directory, 'socket')}`;
  const notify = notifierOf(name);
  await expect(notify(['READY=1'])).rejects.toThrow(/^sendto: /);
  const child = spawn('python3', ['-c', receiver, name], { stdio: ['ignore', 'pipe', 'inherit'] });
  onTestFinished(() => void child.kill());
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  await lines.next();
  await notify(['READY=1', 'STATUS=serving']);
  expect(JSON.parse((await lines.next()).value!)).toEqual(['READY=1\nSTATUS=serving', process.pid]);
});

test('systemd hears for whom a node waits, and READY=1 once, when the node is ready and the socket takes it', async () => {
  const world = new SimulatedWorld(1);
  const heard: string[] = [];
  const state = { isReady: false, isFull: false };
  const notify = async (lines: readonly string[]): Promise<void> => {
    if (state.isFull) throw new Error('the queue is full');
    heard.push(lines.join(' '));
  };
  const report = new StartReport(notify, world.createRuntime('node'));
  const node = { readiness: () => ({ isReady: state.isReady, reasons: ['region 2 knows no leader'] }) };
  const started = world
    .createRuntime('start')
    .timers.sleep(2_000)
    .then(() => node);
  void report.follow(started, new AbortController().signal);
  using _wait = report.onWait(() => 'the others');
  await world.advance(15_000);
  Object.assign(state, { isReady: true, isFull: true });
  await world.advance(5_000);
  state.isFull = false;
  await world.advance(60_000);
  const notReady = 'EXTEND_TIMEOUT_USEC=30000000 STATUS=region 2 knows no leader';
  expect(heard).toEqual([
    'STATUS=starting',
    'STATUS=waits for the others',
    notReady,
    notReady,
    'READY=1 STATUS=serving',
  ]);
});
