import { type ChildProcess, spawn } from 'node:child_process';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { type ProcessUsage, readProcessUsage } from '../cluster/process-usage.ts';

/** A node of the registry in a process of its own. */
export class RegistryProcess {
  readonly address: string;
  readonly #child: ChildProcess;

  constructor(port: number, peers: readonly string[] = [], nodeArgs: readonly string[] = []) {
    this.address = `127.0.0.1:${port}`;
    const manifest = createRequire(import.meta.url).resolve('@flotilla/discovery-app');
    const bin = join(dirname(manifest), '..', 'bin', 'flotilla-discovery.js');
    const options = ['--listen', this.address, '--hostname', `bench-${port}`, '--log-level', 'error'];
    const args = [...nodeArgs, bin, ...options, '--node', [this.address, ...peers].join(',')];
    this.#child = spawn(process.execPath, args, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
  }

  get usage(): ProcessUsage {
    const usage = readProcessUsage(this.#child.pid ?? 0);
    if (usage === undefined) throw new Error('the node has ended');
    return usage;
  }

  /** Resolves when the node answers reads. */
  async ready(): Promise<void> {
    for (;;) {
      try {
        if ((await fetch(`http://${this.address}/discovery/nodes`)).ok) return;
      } catch {
        // It does not listen yet.
      }
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
  }

  /** Registers instances as a peer would tell of them, many in one request. */
  async fill(instances: readonly BenchInstance[]): Promise<void> {
    for (let from = 0; from < instances.length; from += 1_000) {
      const lines = instances
        .slice(from, from + 1_000)
        .map((instance) => `register?${registerForm(instance)}&replication=true`);
      const response = await fetch(`http://${this.address}/discovery/batch`, {
        method: 'POST',
        body: lines.join('\n'),
      });
      const { code } = (await response.json()) as { readonly code: number };
      if (code !== 0) throw new Error(`the node refused instances: ${code}`);
    }
  }

  async stop(): Promise<void> {
    if (this.#child.exitCode !== null) return;
    await new Promise((resolve) => this.#child.once('exit', resolve).kill('SIGTERM'));
  }
}

/** An instance of the benchmark. */
export interface BenchInstance {
  readonly appid: string;
  readonly hostname: string;
}

/** Makes `count` instances, spread over `apps` apps. */
export function benchInstances(count: number, apps: number): BenchInstance[] {
  return Array.from({ length: count }, (_, index) => ({
    appid: `company.department.service-${index % apps}`,
    hostname: `service-${index % apps}-7d9c5b6f4-${index.toString(36).padStart(5, '0')}`,
  }));
}

/** The form that identifies an instance. */
export function idForm({ appid, hostname }: BenchInstance): string {
  return `region=region01&zone=zone01&env=prod&appid=${appid}&hostname=${hostname}`;
}

/** The form that registers an instance: two addresses and some metadata, as services have. */
export function registerForm(instance: BenchInstance): string {
  const metadata = encodeURIComponent('{"weight":"10","cluster":"main","color":""}');
  const addrs = `addrs=grpc%3A%2F%2F10.1.2.3%3A9000&addrs=http%3A%2F%2F10.1.2.3%3A8000`;
  return `${idForm(instance)}&status=1&version=1.4.2&${addrs}&metadata=${metadata}`;
}
