import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { findFreePorts, HopelessError, ProcessUnderTest, waitUntil } from '@flotilla/test-harness';

/** The programs of a control plane. */
export const components = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'] as const;
type Component = (typeof components)[number];

/** Where a control plane finds its programs and its store, and keeps its files. */
export interface ControlPlaneOptions {
  readonly binDirectory: string;
  readonly directory: string;
  readonly etcdUrls: readonly string[];
  /** The lease of the controller manager and of the scheduler. Each exits when it cannot renew for two thirds of that time. */
  readonly leaseSeconds: number;
  /** The controllers that run; those of deployments unless given. */
  readonly controllers?: readonly string[];
  /** Further flags of the API server. */
  readonly apiServerFlags?: Readonly<Record<string, string>>;
}

/** Kubernetes' control plane on loopback, without a kubelet, and an administrator's calls to it. */
export class ControlPlane {
  readonly #options: ControlPlaneOptions;
  readonly #port: number;
  readonly #token = randomUUID();
  readonly #processes: ProcessUnderTest[] = [];

  private constructor(options: ControlPlaneOptions, port: number) {
    this.#options = options;
    this.#port = port;
  }

  static async start(options: ControlPlaneOptions): Promise<ControlPlane> {
    const [port = 0] = await findFreePorts(1);
    const plane = new ControlPlane(options, port);
    await plane.#runApiServer();
    plane.#runControllers();
    return plane;
  }

  /** The file by which other programs reach the API server as an administrator. */
  get kubeconfigPath(): string {
    return this.#path('kubeconfig');
  }

  /** @throws {HopelessError} when a component has exited, as one does that has lost its lease. */
  checkAlive(): void {
    const ended = this.#processes.find(({ hasEnded }) => hasEnded);
    if (ended !== undefined) throw new HopelessError(ended.describeState());
  }

  /** Sends a request, and resolves when its answer begins. @throws when the answer is a refusal. */
  async open(method: string, path: string, body?: object): Promise<IncomingMessage> {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const headers = { authorization: `Bearer ${this.#token}`, 'content-type': type };
    const ca = readFileSync(this.#path('apiserver.crt'));
    const sent = request({ host: '127.0.0.1', port: this.#port, path, method, headers, ca });
    const [response] = (await once(sent.end(body && JSON.stringify(body)), 'response')) as [IncomingMessage];
    // A stream that breaks later tells its reader.
    sent.on('error', () => {});
    if ((response.statusCode ?? 500) >= 300) throw new Error(`${method} ${path}: ${await text(response)}`);
    return response;
  }

  async call<Answer>(method: string, path: string, body?: object): Promise<Answer> {
    return JSON.parse(await text(await this.open(method, path, body))) as Answer;
  }

  async close(): Promise<void> {
    await Promise.all(this.#processes.map((each) => each.stop('SIGKILL')));
  }

  async #runApiServer(): Promise<void> {
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
    const key = this.#write('accounts.key', privateKey.export({ type: 'sec1', format: 'pem' }));
    this.#run('kube-apiserver', {
      'etcd-servers': this.#options.etcdUrls.join(','),
      'etcd-compaction-interval': '1m',
      'advertise-address': '127.0.0.1',
      'endpoint-reconciler-type': 'none',
      'secure-port': this.#port,
      'cert-dir': this.#options.directory,
      'token-auth-file': this.#write('tokens.csv', `${this.#token},soak,soak,system:masters\n`),
      'service-account-issuer': 'https://soak.invalid',
      'service-account-key-file': key,
      'service-account-signing-key-file': key,
      'service-cluster-ip-range': '10.0.0.0/24',
      // Without a kubelet no node becomes ready, and no pod needs an account.
      'disable-admission-plugins': 'TaintNodesByCondition,ServiceAccount',
      ...this.#options.apiServerFlags,
    });
    const isReady = async () => {
      this.checkAlive();
      return (await text(await this.open('GET', '/readyz'))) === 'ok';
    };
    await waitUntil('the API server to be ready', isReady, 180_000);
  }

  #runControllers(): void {
    const cluster = { server: `https://127.0.0.1:${this.#port}`, 'certificate-authority': this.#path('apiserver.crt') };
    const name = 'soak';
    const kubeconfig = JSON.stringify({
      ...{ apiVersion: 'v1', kind: 'Config', 'current-context': name },
      ...{ clusters: [{ name, cluster }], users: [{ name, user: { token: this.#token } }] },
      contexts: [{ name, context: { cluster: name, user: name } }],
    });
    const { leaseSeconds } = this.#options;
    const common = {
      kubeconfig: this.#write('kubeconfig', kubeconfig),
      'secure-port': 0,
      'leader-elect-lease-duration': `${leaseSeconds}s`,
      'leader-elect-renew-deadline': `${Math.floor((2 * leaseSeconds) / 3)}s`,
    };
    const controllers = this.#options.controllers?.join() ?? 'deployment,replicaset,garbagecollector';
    this.#run('kube-controller-manager', { ...common, controllers, 'flex-volume-plugin-dir': this.#path('volumes') });
    this.#run('kube-scheduler', common);
  }

  #run(name: Component, flags: Readonly<Record<string, string | number>>): void {
    const args = Object.entries({ 'bind-address': '127.0.0.1', ...flags }).map(([flag, value]) => `--${flag}=${value}`);
    const command = join(this.#options.binDirectory, name);
    this.#processes.push(new ProcessUnderTest(name, args, { command, logPath: this.#path(`${name}.log`) }));
  }

  #path(name: string): string {
    return join(this.#options.directory, name);
  }

  #write(name: string, content: string | Buffer): string {
    writeFileSync(this.#path(name), content);
    return this.#path(name);
  }
}
