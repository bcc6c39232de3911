import { stringify } from 'node:querystring';
import { ConflictError } from '@flotilla/coordination/directory';
import type { Runtime } from '@flotilla/runtime';
import { discoveryAppid, type Instance, type InstanceId, type InstanceStatus } from '../instance.ts';
import type { PeerNetwork } from '../peer/peer-network.ts';
import { instancesOfAll, isObject } from '../wire/read-answer.ts';
import { resultCode } from '../wire/result-code.ts';
import { askNodes } from './ask-nodes.ts';
import { NodeChoice } from './node-choice.ts';

/** The options of a {@link RegistryOperator}. */
export interface RegistryOperatorOptions {
  /** Nodes of the registry, `host:port`: the first that answers is asked. */
  readonly nodes: readonly string[];
  readonly network: PeerNetwork;
  readonly runtime: Runtime;
  /** The longest that one node may take. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

/** A node of the registry, as the others know it. */
export interface RegistryNode {
  readonly address: string;
  readonly zone: string;
  readonly hostname: string;
  /** Whether the node that was asked reaches it; undefined of nodes in other zones. */
  readonly isLost: boolean | undefined;
}

/** An operator's change of an instance. */
export interface InstanceChange {
  readonly status?: InstanceStatus | undefined;
  /** Merged into the existing metadata. */
  readonly metadata?: Readonly<Record<string, string>> | undefined;
}

/**
 * Inspects a registry and changes instances that other processes have registered. Every method rejects with a `CoordinationError`:
 * `connection` when no node answers, `conflict` when there is no such instance.
 */
export class RegistryOperator {
  readonly #options: RegistryOperatorOptions;
  readonly #nodes: NodeChoice;

  constructor(options: RegistryOperatorOptions) {
    this.#options = options;
    this.#nodes = new NodeChoice(options.nodes, options.runtime.random.fork('operator'));
  }

  /** All instances, of every env and app. */
  async instances(): Promise<Instance[]> {
    return instancesOfAll((await this.#ask('fetch/all')).data);
  }

  async nodes(): Promise<RegistryNode[]> {
    const { data } = await this.#ask('nodes');
    const near = (Array.isArray(data) ? data : []).filter(isObject);
    const lost = new Map(near.map(({ addr, status }) => [String(addr), status !== 0]));
    const registered = (await this.instances()).filter(({ appid }) => appid === discoveryAppid);
    return registered.map(({ addrs, zone, hostname }) => {
      const address = (addrs[0] ?? '').replace(/^http:\/\//, '');
      return { address, zone, hostname, isLost: lost.get(address) };
    });
  }

  /** Takes an instance out. Its process, if it lives, registers it again with its next renewal. */
  async cancel(id: InstanceId): Promise<void> {
    await this.#change('cancel', id, {});
  }

  /** Changes an instance until its process registers it again. */
  async set(id: InstanceId, { status, metadata }: InstanceChange): Promise<void> {
    await this.#change('set', id, {
      ...(status === undefined ? {} : { status }),
      ...(metadata === undefined ? {} : { metadata: JSON.stringify(metadata) }),
    });
  }

  /** Overrides the status of an instance, whatever its process reports; undefined removes the override. */
  async override(id: InstanceId, status: InstanceStatus | undefined): Promise<void> {
    await this.#change('override', id, { status: status ?? '' });
  }

  async #change(name: string, { env, appid, zone, hostname }: InstanceId, form: Record<string, string | number>) {
    const { code } = await this.#ask(name, stringify({ env, appid, zone, hostname, ...form }));
    if (code === resultCode.notFound) {
      throw new ConflictError(`there is no instance ${JSON.stringify(hostname)} of ${appid} in zone ${zone} of ${env}`);
    }
  }

  #ask(name: string, body?: string) {
    const { network, timeoutMs, signal } = this.#options;
    return askNodes(network, this.#nodes, { name, body, timeoutMs, signal });
  }
}
