import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import http, { type IncomingMessage } from 'node:http';
import https from 'node:https';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ProcessEnd, ProcessUnderTest } from '@flotilla/test-harness';
import type { ControlPlane } from '../kubernetes/control-plane.ts';
import { environmentOf, inNamespace, type Pod, type Probe, type Volume } from './pod.ts';

/** What all pods of a kubelet share. */
export interface PodSurroundings {
  readonly plane: ControlPlane;
  readonly directory: string;
  /** What the image and the cluster would provide: the commands, and the names of pods. */
  readonly environment: Readonly<Record<string, string>>;
  readonly onFailure: (error: Error) => void;
}

/** How a pod was stopped. */
export interface PodEnd {
  readonly name: string;
  /** The exit code of the preStop hook, if that has run. */
  readonly hookCode: number | null | undefined;
  readonly code: number | null | undefined;
}

/** The container of one pod as a process, with its probes and its hook. Mounts are directories, whose paths replace those in its variables. */
export class RunningPod {
  readonly pod: Pod;
  readonly ip: string;
  isReady = false;
  readonly #surroundings: PodSurroundings;
  readonly #environment: Record<string, string>;
  #process: ProcessUnderTest | undefined;
  #probing: Promise<void> | undefined;

  private constructor(pod: Pod, ip: string, surroundings: PodSurroundings) {
    this.pod = pod;
    this.ip = ip;
    this.#surroundings = surroundings;
    this.#environment = environmentOf(pod, ip);
  }

  /** Mounts the pod's volumes. */
  static async create(pod: Pod, ip: string, surroundings: PodSurroundings): Promise<RunningPod> {
    const running = new RunningPod(pod, ip, surroundings);
    for (const { mountPath, name } of pod.spec.containers[0].volumeMounts) {
      const directory = await running.#mount(pod.spec.volumes.find((volume) => volume.name === name) as Volume);
      for (const [variable, value] of Object.entries(environmentOf(pod, ip))) {
        if (`${value}/`.startsWith(`${mountPath}/`))
          running.#environment[variable] = value.replace(mountPath, directory);
      }
    }
    return running;
  }

  get isRunning(): boolean {
    return this.#process?.hasEnded === false;
  }

  /** Starts the container's command, and follows it with the probes. */
  start(): void {
    const { directory, onFailure } = this.#surroundings;
    const logPath = join(directory, `${this.pod.metadata.name}.log`);
    const process = this.#spawn(this.pod.spec.containers[0].command, logPath);
    this.#process = process;
    this.#probing = this.#probe(process).catch(onFailure);
  }

  /** Ends the container as a crash would. It stays down until `start`. */
  async crash(): Promise<void> {
    await this.#process?.stop('SIGKILL');
    await this.#probing;
  }

  /** Runs a command in the container, as `kubectl exec` does. */
  exec(command: readonly string[]): Promise<ProcessEnd> {
    return this.#spawn(command).ended;
  }

  /** Runs the preStop hook, and then sends SIGTERM. */
  async terminate(): Promise<PodEnd> {
    const command = this.isRunning ? this.pod.spec.containers[0].lifecycle?.preStop.exec.command : undefined;
    const hook = command && (await this.exec(command));
    const end = await this.#process?.stop('SIGTERM');
    await this.#probing;
    return { name: this.pod.metadata.name, hookCode: hook?.code, code: end?.code };
  }

  #spawn([command, ...args]: readonly string[], logPath?: string): ProcessUnderTest {
    const environment = { ...this.#surroundings.environment, ...this.#environment };
    return new ProcessUnderTest(this.pod.metadata.name, args, { command, environment, logPath });
  }

  async #mount({ name, persistentVolumeClaim: claim, secret }: Volume): Promise<string> {
    const { directory, plane } = this.#surroundings;
    const path = join(directory, 'mounts', claim?.claimName ?? `${this.pod.metadata.uid}-${name}`);
    mkdirSync(path, { recursive: true });
    if (secret === undefined) return path;
    const { data } = await plane.call<{ data: Record<string, string> }>(
      'GET',
      `${inNamespace}/secrets/${secret.secretName}`,
    );
    for (const item of secret.items) {
      writeFileSync(join(path, item.path), Buffer.from(data[item.key] ?? '', 'base64'), { mode: secret.defaultMode });
    }
    return path;
  }

  /** A kubelet would restart a container whose startup or liveness probe fails. Here that is a failure of the run. */
  async #probe(process: ProcessUnderTest): Promise<void> {
    const { livenessProbe, readinessProbe, startupProbe } = this.pod.spec.containers[0];
    const follow = async (probe: Probe, hear: (isGood: boolean) => Promise<'done' | undefined>): Promise<void> => {
      for (let failures = 0; !process.hasEnded;) {
        failures = (await this.#passes(probe)) ? 0 : failures + 1;
        if ((failures === 0 || failures >= probe.failureThreshold) && (await hear(failures === 0)) === 'done') return;
        await Promise.race([sleep(probe.periodSeconds * 1_000), process.ended]);
      }
    };
    const mustPass = async (isGood: boolean): Promise<undefined> => {
      if (!isGood) throw new Error(`${this.pod.metadata.name} has failed its startup or liveness probe`);
    };
    await this.#report(false);
    await follow(startupProbe, (isGood) => mustPass(isGood).then(() => 'done'));
    await Promise.all([
      follow(livenessProbe, mustPass),
      follow(readinessProbe, async (isGood) => (isGood === this.isReady ? undefined : this.#report(isGood))),
    ]);
    await this.#report(false);
  }

  async #passes({ httpGet: { path, port, scheme }, timeoutSeconds }: Probe): Promise<boolean> {
    const { containerPort } = this.pod.spec.containers[0].ports.find(({ name }) => name === port) ?? {};
    // The kubelet neither shows a certificate nor checks one.
    const options = { host: this.ip, port: containerPort, path, agent: false, rejectUnauthorized: false };
    const request = (scheme === 'HTTPS' ? https : http).get({
      ...options,
      signal: AbortSignal.timeout(timeoutSeconds * 1_000),
    });
    request.on('error', () => {});
    const [response] = (await once(request, 'response').catch(() => [])) as IncomingMessage[];
    request.destroy();
    return response?.statusCode === 200;
  }

  async #report(isReady: boolean): Promise<undefined> {
    const ready = { type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime: new Date().toISOString() };
    const status = { phase: 'Running', conditions: [ready] };
    await this.#surroundings.plane.call('PATCH', `${inNamespace}/pods/${this.pod.metadata.name}/status`, { status });
    this.isReady = isReady;
  }
}
