import { Agent, request } from 'node:http';
import { json } from 'node:stream/consumers';
import type { Child } from '../cluster/child.ts';
import type { ClusterBenchParts } from '../cluster/system.ts';
import type { DelayedLinks } from './delayed-links.ts';
import type { Placement } from './distant-nodes.ts';

/** The fields of etcd's answers that are used. Source: etcd v3.4, gRPC gateway. */
export interface EtcdAnswer {
  readonly header?: { readonly member_id?: string };
  readonly leader?: string;
  readonly kvs?: readonly { readonly mod_revision: string }[];
  readonly succeeded?: boolean;
  readonly responses?: readonly { readonly response_range?: EtcdAnswer }[];
  readonly key?: string;
}

/** Three members of etcd whose links are all delayed, called through their JSON gateway. */
export class DistantEtcd implements Disposable {
  readonly #addresses: readonly string[];
  readonly #members: readonly Child[];
  readonly #timers: ClusterBenchParts['timers'];
  readonly #agent = new Agent({ keepAlive: true });
  #address = '';

  private constructor(addresses: readonly string[], members: readonly Child[], timers: ClusterBenchParts['timers']) {
    this.#addresses = addresses;
    this.#members = members;
    this.#timers = timers;
  }

  static async start(
    command: string,
    { timers, workshop }: ClusterBenchParts,
    links: DelayedLinks,
  ): Promise<DistantEtcd> {
    const ports = await links.plan(6);
    const clients = ports.splice(3);
    const members = ports.map((peer, at) => {
      const name = `etcd-${at + 1}`;
      const flags = {
        name,
        'data-dir': workshop.directoryOf(name),
        'listen-peer-urls': `http://${peer.direct}`,
        'initial-advertise-peer-urls': `http://${peer.delayed}`,
        'listen-client-urls': `http://${clients[at]?.direct}`,
        'advertise-client-urls': `http://${clients[at]?.delayed}`,
        'initial-cluster': ports.map(({ delayed }, other) => `etcd-${other + 1}=http://${delayed}`).join(),
      };
      const args = Object.entries(flags).flatMap(([flag, value]) => [`--${flag}`, value]);
      return workshop.start({ name, command, args, logPath: workshop.logPath(name), channel: 'none' });
    });
    return new DistantEtcd(
      clients.map(({ delayed }) => delayed),
      members,
      timers,
    );
  }

  /** Has calls go to the leader in the best placement, and to a follower in the worst. Waits until there is a leader. */
  async place(placement: Placement): Promise<void> {
    while (true) {
      for (const member of this.#members) member.check();
      for (const address of this.#addresses) {
        this.#address = address;
        const { header, leader } = await this.call('maintenance/status', {}).catch((): EtcdAnswer => ({}));
        if (leader !== undefined && (leader === header?.member_id) === (placement === 'best')) return;
      }
      await this.#timers.sleep(200);
    }
  }

  /** Makes a call, over a connection that stands unless `isFirst`. */
  call(path: string, body: object, isFirst = false): Promise<EtcdAnswer> {
    const options = { method: 'POST', agent: isFirst ? false : this.#agent };
    return new Promise((resolve, reject) => {
      const asked = request(`http://${this.#address}/v3/${path}`, options, (response) => {
        json(response).then((answer) => {
          if (response.statusCode === 200) resolve(answer as EtcdAnswer);
          else reject(new Error(`etcd refuses ${path}: ${JSON.stringify(answer)}`));
        }, reject);
      });
      asked.on('error', reject).end(JSON.stringify(body));
    });
  }

  [Symbol.dispose](): void {
    this.#agent.destroy();
  }
}
