import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findFreePorts } from '../../../test-harness/src/processes/free-ports.ts';
import { eventually, until } from '../../../test-harness/test/until.ts';

/** How an etcd process is to be. */
export interface EtcdProcessOptions {
  /** More command line arguments, such as those of TLS. */
  readonly args?: readonly string[];
  /** `https` when the arguments turn TLS on for clients. */
  readonly scheme?: 'http' | 'https';
  /** Whether to wait until it answers; not with TLS, which the probe does not speak. */
  readonly untilHealthy?: boolean;
}

interface Member {
  readonly name: string;
  readonly clientPort: number;
  readonly peerPort: number;
}

let installed: boolean | undefined;

/** Whether there is an etcd to start; says so once when there is none. */
export function isEtcdInstalled(): boolean {
  if (installed === undefined) {
    installed = spawnSync('etcd', ['--version']).status === 0;
    if (!installed) console.warn('etcd is not on the PATH: what runs over a real etcd is skipped');
  }
  return installed;
}

/** One etcd member in a process of its own, with its data in a temporary directory. End it with `stop`. */
export class EtcdProcess {
  /** `127.0.0.1:port`. */
  readonly endpoint: string;
  readonly name: string;
  readonly #command: readonly string[];
  readonly #directory: string;
  #process: ChildProcess | undefined;
  #log = '';

  constructor(member: Member, command: readonly string[], directory: string) {
    this.name = member.name;
    this.endpoint = `127.0.0.1:${member.clientPort}`;
    this.#command = command;
    this.#directory = directory;
  }

  /** What it has written to its log. */
  get log(): string {
    return this.#log;
  }

  get isRunning(): boolean {
    return this.#process !== undefined && this.#process.exitCode === null && this.#process.signalCode === null;
  }

  /** Starts it, again with the data that it had. */
  start(): void {
    if (this.isRunning) throw new Error(`${this.name} runs already`);
    const child = spawn('etcd', this.#command, { stdio: ['ignore', 'pipe', 'pipe'] });
    const keep = (chunk: Buffer): void => {
      this.#log = (this.#log + chunk.toString()).slice(-100_000);
    };
    child.stdout.on('data', keep);
    child.stderr.on('data', keep);
    this.#process = child;
  }

  /** Resolves when it answers reads, which takes a leader. */
  async healthy(): Promise<void> {
    await eventually(async () => {
      if (!this.isRunning) throw new Error(`etcd has ended:\n${this.#log.slice(-4000)}`);
      const response = await fetch(`http://${this.endpoint}/health`, { signal: AbortSignal.timeout(2000) });
      const { health } = (await response.json()) as { readonly health: string };
      if (health !== 'true') throw new Error(`etcd is not healthy: ${health}`);
    });
  }

  /** How many streams for watches it serves, and how many watches are on them. */
  async watchCounts(): Promise<{ readonly streams: number; readonly watches: number }> {
    const metrics = await (await fetch(`http://${this.endpoint}/metrics`)).text();
    const gauge = (name: string) => Number(new RegExp(`^etcd_debugging_mvcc_${name} (.*)`, 'm').exec(metrics)?.[1]);
    return { streams: gauge('watch_stream_total'), watches: gauge('watcher_total') };
  }

  /**
   * SIGSTOP: its sockets stay open and nothing answers. Resolves when every thread has stopped. The system gives the signal to one thread,
   * and the others go on serving until that one gets a processor.
   */
  async pause(): Promise<void> {
    const pid = this.#process?.pid;
    if (pid === undefined) throw new Error(`${this.name} does not run`);
    process.kill(pid, 'SIGSTOP');
    await until(() => threadStates(pid).every((state) => state === 'T'));
  }

  /** SIGCONT. */
  resume(): void {
    this.#process?.kill('SIGCONT');
  }

  /** SIGKILL; resolves when it is gone. `start` brings it back. */
  async kill(): Promise<void> {
    const child = this.#process;
    if (child === undefined || !this.isRunning) return;
    const gone = new Promise<void>((resolve) => child.once('exit', () => resolve()));
    child.kill('SIGKILL');
    await gone;
  }

  /** Ends it for good and removes its data. */
  async stop(): Promise<void> {
    await this.kill();
    rmSync(this.#directory, { recursive: true, force: true });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }
}

/** Starts a cluster of one and waits until it answers. */
export async function startEtcd(options: EtcdProcessOptions = {}): Promise<EtcdProcess> {
  const [process] = await startEtcdCluster(1, options);
  return process as EtcdProcess;
}

/** Starts a cluster of `size` members and waits until all of them answer. */
export async function startEtcdCluster(
  size: number,
  options: EtcdProcessOptions = {},
): Promise<readonly EtcdProcess[]> {
  const ports = await findFreePorts(size * 2);
  const members = Array.from({ length: size }, (_, index) => ({
    name: `etcd-${index + 1}`,
    clientPort: ports[index * 2] as number,
    peerPort: ports[index * 2 + 1] as number,
  }));
  const cluster = members.map((member) => `${member.name}=http://127.0.0.1:${member.peerPort}`).join(',');
  const processes = members.map((member) => {
    const directory = mkdtempSync(join(tmpdir(), 'flotilla-etcd-'));
    return new EtcdProcess(member, commandOf(member, cluster, directory, options), directory);
  });
  for (const process of processes) process.start();
  try {
    if (options.untilHealthy !== false) await Promise.all(processes.map((process) => process.healthy()));
  } catch (error) {
    await Promise.all(processes.map((process) => process.stop()));
    throw error;
  }
  return processes;
}

/** One letter for each thread, as `ps` shows it. Without `/proc`, one letter for the whole process. */
function threadStates(pid: number): string[] {
  const tasks = `/proc/${pid}/task`;
  if (!existsSync(tasks))
    return [
      spawnSync('ps', ['-o', 'state=', '-p', String(pid)])
        .stdout.toString()
        .charAt(0),
    ];
  return readdirSync(tasks).map(
    (id) => /^State:\s+(\S)/m.exec(readFileSync(`${tasks}/${id}/status`, 'utf8'))?.[1] ?? '',
  );
}

function commandOf(member: Member, cluster: string, directory: string, options: EtcdProcessOptions): string[] {
  const client = `${options.scheme ?? 'http'}://127.0.0.1:${member.clientPort}`;
  const peer = `http://127.0.0.1:${member.peerPort}`;
  return [
    ...['--name', member.name, '--data-dir', directory, '--log-level', 'warn'],
    ...['--listen-client-urls', client, '--advertise-client-urls', client],
    ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
    ...['--initial-cluster', cluster],
    ...(options.args ?? []),
  ];
}
