import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { findFreePorts, type ProcessEnd, ProcessUnderTest, waitUntil } from '@flotilla/test-harness';
import { ControlPlane } from '../kubernetes/control-plane.ts';
import { importPackage } from '../package-under-test.ts';
import { programs } from '../programs.ts';
import { SteadyWriter } from '../steady-writer.ts';
import { Kubelet } from './kubelet.ts';
import { inNamespace, namespace } from './pod.ts';

/** Where a trial finds its programs and keeps its files. */
export interface TrialOptions {
  readonly helm: string;
  readonly binDirectory: string;
  readonly directory: string;
}

/** The fields of `flotilla status --json` that are read here. */
interface Status {
  readonly stores: readonly { readonly labels: Readonly<Record<string, string>> }[];
  readonly hosts: { readonly tolerates: number };
  readonly zones: { readonly tolerates: number } | null;
}

const chart = fileURLToPath(new URL('../../../../apps/deploy/chart', import.meta.url));
const domain = `flotilla.${namespace}.svc.cluster.local`;
const zones = ['east', 'north', 'south'];
const limitMs = 240_000;
/** Everything stays on loopback, where each pod has an address of its own. */
const baseValues = ['image.repository=flotilla.invalid/flotilla', 'listenHost=$(POD_IP)'];
const secretValue = 'certificateSecret=flotilla-certs';

/** The life of one release of the chart. Each step rejects if what it tries does not hold, and otherwise says what has held. */
export class ChartTrial {
  readonly #options: TrialOptions;
  readonly #plane: ControlPlane;
  readonly #kubelet: Kubelet;
  #writer: SteadyWriter | undefined;

  private constructor(options: TrialOptions, plane: ControlPlane) {
    this.#options = options;
    this.#plane = plane;
    this.#kubelet = new Kubelet(plane, options.directory);
  }

  /** Starts a control plane with three machines in three zones, some volumes, and a namespace that admits only restricted pods. */
  static async start(options: TrialOptions): Promise<ChartTrial> {
    const { binDirectory, directory } = options;
    const [clientUrl = '', peerUrl] = (await findFreePorts(2)).map((port) => `http://127.0.0.1:${port}`);
    const urls = [`--listen-client-urls=${clientUrl}`, `--listen-peer-urls=${peerUrl}`];
    const args = [programs.node, 'etcd', `--data-dir=${join(directory, 'etcd')}`, ...urls];
    new ProcessUnderTest('etcd', args, { logPath: join(directory, 'etcd.log') });
    await waitUntil("Kubernetes' store to be ready", async () => (await fetch(`${clientUrl}/readyz`)).ok, limitMs);
    const plane = await ControlPlane.start({
      binDirectory,
      directory,
      etcdUrls: [clientUrl],
      leaseSeconds: 120,
      controllers: ['statefulset', 'disruption', 'persistentvolume-binder', 'garbagecollector'],
      apiServerFlags: { 'feature-gates': 'PodTopologyLabelsAdmission=true' },
    });
    const restricted = { 'pod-security.kubernetes.io/enforce': 'restricted' };
    await plane.call('POST', '/api/v1/namespaces', { metadata: { name: namespace, labels: restricted } });
    for (const zone of zones) {
      const name = `machine-${zone}`;
      const labels = { 'kubernetes.io/hostname': name, 'topology.kubernetes.io/zone': zone };
      const status = { capacity: { pods: '110', cpu: '8', memory: '16Gi' } };
      await plane.call('POST', '/api/v1/nodes', { metadata: { name, labels }, status });
    }
    for (let number = 0; number < 4; number += 1) {
      const spec = {
        capacity: { storage: '10Gi' },
        accessModes: ['ReadWriteOnce'],
        hostPath: { path: join(directory, 'unused') },
      };
      await plane.call('POST', '/api/v1/persistentvolumes', { metadata: { name: `disk-${number}` }, spec });
    }
    return new ChartTrial(options, plane);
  }

  async checkValues(): Promise<string> {
    await succeeded(this.#helm(['lint', '--strict', chart], [secretValue]));
    const install = ['install', 'flotilla', chart, '--dry-run=server'];
    const { output } = await succeeded(this.#helm(install, ['insecure=true', 'safeStopSeconds=0']));
    assert.doesNotMatch(output.toString(), /HTTPS|preStop|FLOTILLA_CERTS/);
    for (const [values, cause] of [
      [[], /either certificateSecret/],
      [[secretValue, 'insecure=true'], /either certificateSecret/],
      [[secretValue, 'image.repository='], /set image.repository/],
      [[secretValue, 'replicas=2'], /replicas/],
      [[secretValue, 'replica=5'], /replica/],
      [[secretValue, 'nodeLabels.rack=a b'], /nodeLabels/],
    ] as const) {
      const { code, errors } = await this.#helm(install, values);
      assert.notEqual(code, 0, `the chart takes the values ${values}`);
      assert.match(errors, cause);
    }
    return 'the chart passes the linter, and refuses wrong values with their cause';
  }

  async install(): Promise<string> {
    const certs = join(this.#options.directory, 'certs');
    for (const args of [['init'], ['node', '--host', `*.${domain}`]]) {
      await succeeded(new ProcessUnderTest('cert', [programs.flotilla, '--certs', certs, 'cert', ...args]).ended);
    }
    const files = ['ca.crt', 'node.crt', 'node.key'].map((name) => [name, readFileSync(join(certs, name), 'utf8')]);
    const secret = { metadata: { name: 'flotilla-certs' }, stringData: Object.fromEntries(files) };
    await this.#plane.call('POST', `${inNamespace}/secrets`, secret);
    await succeeded(this.#helm(['install', 'flotilla', chart, '--wait'], [secretValue, 'nodeLabels.region=eu']));
    const { stores } = await this.#untilAnyZoneCanGo(3);
    assert.deepEqual(
      stores.map(({ labels }) => labels).sort((one, other) => String(one['zone']).localeCompare(String(other['zone']))),
      zones.map((zone) => ({ host: `machine-${zone}`, region: 'eu', zone })),
    );
    return 'three pods found a cluster with certificates and with the labels of their machines, and any zone can be lost';
  }

  async updateWhileOneIsDown(): Promise<string> {
    const kubelet = this.#kubelet;
    const down = kubelet.podNamed('flotilla-0');
    const next = kubelet.podNamed('flotilla-2');
    await this.#evict('flotilla-1');
    await down.crash();
    const isRefused = () =>
      this.#evict('flotilla-1').then(
        () => false,
        (error: Error) => /disruption budget/.test(error.message),
      );
    await waitUntil('the budget to refuse an eviction', isRefused);
    await this.#writeFromNowOn();

    await this.#upgrade('env.FLOTILLA_REGION_MAX_BYTES=200000000');
    await waitUntil('the update to reach the last pod', () => kubelet.isTerminating(next), limitMs);
    const before = this.#writer?.count ?? 0;
    await sleep(20_000);
    assert.ok(next.isRunning, 'the update has stopped a second node');
    assert.ok((this.#writer?.count ?? 0) > before, 'writes have stopped');

    down.start();
    await waitUntil('all pods to be replaced', () => kubelet.ends.length === 3 && this.#readyCount === 3, limitMs);
    const inOrder = [2, 1, 0].map((ordinal) => ({ name: `flotilla-${ordinal}`, hookCode: 0, code: 0 }));
    assert.deepEqual(kubelet.ends, inOrder);
    await this.#untilAnyZoneCanGo(3);
    return 'while a node is down, the budget refuses evictions and an update waits; then the update replaces each pod when that is safe';
  }

  async grow(): Promise<string> {
    await this.#upgrade('replicas=4');
    await waitUntil('a fourth pod', () => this.#readyCount === 4, limitMs);
    await this.#untilAnyZoneCanGo(4);
    assert.equal(this.#kubelet.ends.length, 3, 'a pod was restarted');
    return 'a fourth node joins, and no pod is restarted for that';
  }

  async checkWrites(): Promise<string> {
    assert.ok(this.#writer !== undefined);
    assert.deepEqual(await this.#writer.finish(), []);
    const { count, failures, slowestMs } = this.#writer;
    assert.deepEqual(failures, []);
    return `all ${count} puts since the update began have succeeded and are stored; the slowest took ${Math.round(slowestMs)} ms`;
  }

  async uninstall(): Promise<string> {
    const beganMs = performance.now();
    await succeeded(this.#helm(['uninstall', 'flotilla']));
    await waitUntil('all pods to end', () => this.#kubelet.pods.length === 0, limitMs);
    const { items } = await this.#plane.call<{ items: unknown[] }>('GET', `${inNamespace}/persistentvolumeclaims`);
    assert.equal(items.length, 4);
    return `the pods end ${Math.round((performance.now() - beganMs) / 1_000)} s after the release is uninstalled, and their volumes stay`;
  }

  /** Starts the writer once the cluster serves. An election after a crash is not the chart's doing, and may outlast a call on a busy machine. */
  async #writeFromNowOn(): Promise<void> {
    process.env['POD_NAMES'] = this.#kubelet.namesPath;
    await import('./pod-names.ts');
    const { connect } = await importPackage();
    const addresses = [0, 1, 2].map((ordinal) => `flotilla-${ordinal}.${domain}:7410`);
    const certs = join(this.#options.directory, 'certs');
    const db = await waitUntil('a client to connect', () => connect(addresses.join(), { certs }), limitMs);
    await waitUntil('a first put', () => db.put('first', '').then(() => true), limitMs);
    this.#writer = new SteadyWriter(db);
  }

  get #readyCount(): number {
    return this.#kubelet.pods.filter(({ isReady }) => isReady).length;
  }

  /** Asks with the command that the chart's notes give. */
  #untilAnyZoneCanGo(storeCount: number): Promise<Status> {
    const look = async () => {
      const command = ['sh', '-c', 'flotilla --user node --scheduler $FLOTILLA_JOIN status --json'];
      const { output } = await succeeded(this.#kubelet.podNamed('flotilla-0').exec(command));
      const status = JSON.parse(output.toString()) as Status;
      return (
        status.stores.length === storeCount && status.hosts.tolerates === 1 && status.zones?.tolerates === 1 && status
      );
    };
    return waitUntil('the cluster to survive the loss of any zone', look, limitMs);
  }

  /** Asks whether a pod could be evicted, and leaves it running. @throws when it could not. */
  #evict(name: string): Promise<unknown> {
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } };
    return this.#plane.call('POST', `${inNamespace}/pods/${name}/eviction?dryRun=All`, eviction);
  }

  #upgrade(value: string): Promise<ProcessEnd> {
    return succeeded(this.#helm(['upgrade', 'flotilla', chart, '--reuse-values'], [value]));
  }

  #helm(args: readonly string[], values?: readonly string[]): Promise<ProcessEnd> {
    const { directory, helm } = this.#options;
    const set = values === undefined ? [] : [...baseValues, ...values].flatMap((value) => ['--set', value]);
    const environment = { HOME: directory, KUBECONFIG: this.#plane.kubeconfigPath };
    return new ProcessUnderTest('helm', [...args, '--namespace', namespace, ...set], { command: helm, environment })
      .ended;
  }
}

async function succeeded(ending: Promise<ProcessEnd>): Promise<ProcessEnd> {
  const end = await ending;
  if (end.code !== 0) throw new Error(`a command has ended with ${end.code}: ${end.output}${end.errors}`);
  return end;
}
