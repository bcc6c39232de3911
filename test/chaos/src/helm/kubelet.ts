import { randomInt } from 'node:crypto';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { HopelessError } from '@flotilla/test-harness';
import type { ControlPlane } from '../kubernetes/control-plane.ts';
import { programs } from '../programs.ts';
import { inNamespace, namespace, type Pod } from './pod.ts';
import { type PodEnd, type PodSurroundings, RunningPod } from './running-pod.ts';

interface Service {
  readonly metadata: { readonly name: string };
  readonly spec: { readonly publishNotReadyAddresses?: boolean; readonly selector: Readonly<Record<string, string>> };
}

/** Stands in for the kubelets and the DNS of a cluster: it runs the pods that were placed as processes, each at a new loopback address. */
export class Kubelet {
  /** The pods that have been stopped, in order. */
  readonly ends: PodEnd[] = [];
  /** The file that `pod-names.ts` reads. */
  readonly namesPath: string;
  readonly #surroundings: PodSurroundings;
  /** By uid. */
  readonly #pods = new Map<string, RunningPod>();
  readonly #terminated = new Set<string>();
  readonly #network = `127.${randomInt(100, 250)}.${randomInt(250)}`;
  #starts = 0;
  #failure: Error | undefined;

  constructor(plane: ControlPlane, directory: string) {
    const bin = join(directory, 'bin');
    mkdirSync(bin);
    for (const [name, path] of Object.entries({ flotilla: programs.flotilla, 'flotilla-node': programs.node })) {
      writeFileSync(join(bin, name), `#!/bin/sh\nexec '${process.execPath}' '${path}' "$@"\n`, { mode: 0o755 });
    }
    this.namesPath = join(directory, 'names.json');
    writeFileSync(this.namesPath, '{}');
    const environment = {
      PATH: [bin, '/usr/bin', '/bin'].join(delimiter),
      POD_NAMES: this.namesPath,
      NODE_OPTIONS: `--import=${new URL('./pod-names.js', import.meta.url)}`,
    };
    const onFailure = (error: Error): void => {
      this.#failure ??= error;
    };
    this.#surroundings = { plane, directory, environment, onFailure };
    this.#follow().catch(onFailure);
  }

  /** The pods that exist now. @throws {HopelessError} if something has failed here. */
  get pods(): RunningPod[] {
    if (this.#failure !== undefined) throw new HopelessError(this.#failure.message);
    return [...this.#pods.values()];
  }

  /** @throws when there is no such pod. */
  podNamed(name: string): RunningPod {
    const found = this.pods.find(({ pod }) => pod.metadata.name === name);
    if (found === undefined) throw new Error(`there is no pod ${name}`);
    return found;
  }

  /** Whether a pod has been asked to stop. */
  isTerminating({ pod }: RunningPod): boolean {
    return this.#terminated.has(pod.metadata.uid);
  }

  async #follow(): Promise<void> {
    const { onFailure, plane } = this.#surroundings;
    for (;;) {
      const { items } = await plane.call<{ items: Pod[] }>('GET', `${inNamespace}/pods`);
      for (const pod of items) {
        const { deletionTimestamp, uid } = pod.metadata;
        if (pod.spec.nodeName === undefined || this.#terminated.has(uid)) continue;
        if (deletionTimestamp !== undefined) this.#terminate(pod).catch(onFailure);
        else if (!this.#pods.has(uid)) await this.#start(pod);
      }
      await this.#publishNames();
      await sleep(500);
    }
  }

  async #start(pod: Pod): Promise<void> {
    this.#starts += 1;
    const running = await RunningPod.create(pod, `${this.#network}.${this.#starts}`, this.#surroundings);
    this.#pods.set(pod.metadata.uid, running);
    running.start();
  }

  async #terminate({ metadata: { name, uid } }: Pod): Promise<void> {
    this.#terminated.add(uid);
    const end = await this.#pods.get(uid)?.terminate();
    await this.#surroundings.plane.call('DELETE', `${inNamespace}/pods/${name}?gracePeriodSeconds=0`);
    this.#pods.delete(uid);
    if (end !== undefined) this.ends.push(end);
  }

  /** A pod has a name in the domain of a headless service that selects it. */
  async #publishNames(): Promise<void> {
    const { items } = await this.#surroundings.plane.call<{ items: Service[] }>('GET', `${inNamespace}/services`);
    const names: Record<string, string> = {};
    for (const running of this.#pods.values()) {
      const { metadata, spec } = running.pod;
      const service = items.find((each) => each.metadata.name === spec.subdomain)?.spec;
      if (service === undefined) continue;
      const isSelected = Object.entries(service.selector).every(([key, value]) => metadata.labels[key] === value);
      const isPublished =
        service.publishNotReadyAddresses === true || (running.isReady && !this.isTerminating(running));
      if (isSelected && isPublished)
        names[`${spec.hostname}.${spec.subdomain}.${namespace}.svc.cluster.local`] = running.ip;
    }
    writeFileSync(`${this.namesPath}.new`, JSON.stringify(names));
    renameSync(`${this.namesPath}.new`, this.namesPath);
  }
}
