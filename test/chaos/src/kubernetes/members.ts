import { join } from 'node:path';
import { findFreePorts, ProcessUnderTest, waitUntil } from '@flotilla/test-harness';
import { programs } from '../programs.ts';

/** The fields of the gateway's answers that are read here. */
interface Answer {
  readonly header?: { readonly member_id?: string; readonly revision?: string };
  readonly leader?: string;
  readonly raftAppliedIndex?: string;
  readonly hash?: number;
}

/** The fields of `flotilla store list --json` that are read here. */
interface Store {
  readonly id: number;
  readonly address: string;
}

const count = 3;

/** Three nodes that are started with etcd's command line. */
export class Members {
  readonly clientUrls: readonly string[];
  readonly #peerUrls: readonly string[];
  readonly #directory: string;
  readonly #processes: ProcessUnderTest[] = [];

  private constructor(directory: string, urls: readonly string[]) {
    this.#directory = directory;
    this.clientUrls = urls.slice(0, count);
    this.#peerUrls = urls.slice(count);
  }

  static async start(directory: string): Promise<Members> {
    const members = new Members(
      directory,
      (await findFreePorts(2 * count)).map((port) => `http://127.0.0.1:${port}`),
    );
    await Promise.all(members.clientUrls.map((_url, position) => members.run(position)));
    return members;
  }

  /** Starts a member, and waits until it is ready and has a replica. */
  async run(position: number): Promise<void> {
    const name = `member-${position}`;
    const args = [
      ...[programs.node, 'etcd', `--name=${name}`, `--data-dir=${join(this.#directory, name)}`],
      ...[`--listen-client-urls=${this.clientUrls[position]}`, `--listen-peer-urls=${this.#peerUrls[position]}`],
      `--initial-cluster=${this.#peerUrls.map((url, each) => `member-${each}=${url}`).join(',')}`,
      '--watch-progress-notify-interval=5s',
    ];
    this.#processes[position] = new ProcessUnderTest(name, args, { logPath: join(this.#directory, `${name}.log`) });
    const hasReplica = async () => (await this.#ask(position, 'maintenance/status')).raftAppliedIndex !== undefined;
    const isReady = async () => (await fetch(`${this.clientUrls[position]}/readyz`)).ok && hasReplica();
    await waitUntil(`${name} to be ready`, isReady, 180_000);
  }

  /** Kills the member that leads, and returns its position. */
  async killLeader(): Promise<number> {
    const leader = await waitUntil('a leader', async () => {
      const all = await this.#askAll('maintenance/status');
      const position = all.findIndex(({ header, leader: id }) => id !== undefined && id === header?.member_id);
      return position !== -1 && position;
    });
    await this.#processes[leader]?.stop('SIGKILL');
    return leader;
  }

  /** Restarts a member as the manual's rolling restart does: once the cluster can do without it, and with time to hand its leadership over. */
  async restart(position: number): Promise<void> {
    const { stores } = JSON.parse(await this.#command('store', 'list', '--json')) as { stores: readonly Store[] };
    const store = stores.find(({ address }) => address === this.#peerAddresses[position]);
    await this.#command('store', 'safe-to-stop', String(store?.id), '--wait');
    const end = await this.#processes[position]?.stop('SIGTERM');
    if (end?.code !== 0) throw new Error(`member ${position} has ended with ${end?.code ?? end?.signal}`);
    await this.run(position);
  }

  /** Whether all members have the same history up to the present revision. */
  async areAlike(): Promise<boolean> {
    const revision = (await this.#ask(0, 'maintenance/status')).header?.revision;
    return new Set((await this.#askAll('maintenance/hashkv', { revision })).map(({ hash }) => hash)).size === 1;
  }

  async close(): Promise<void> {
    await Promise.all(this.#processes.map((each) => each.stop('SIGKILL')));
  }

  get #peerAddresses(): string[] {
    return this.#peerUrls.map((url) => new URL(url).host);
  }

  /** The output of the `flotilla` command. @throws when the command fails, or does not end. */
  async #command(...args: string[]): Promise<string> {
    const name = `flotilla ${args.join(' ')}`;
    const command = new ProcessUnderTest(name, [
      programs.flotilla,
      '--scheduler',
      this.#peerAddresses.join(','),
      ...args,
    ]);
    await waitUntil(`${name} to end`, () => command.hasEnded, 180_000);
    if ((await command.ended).code !== 0) throw new Error(`${name}: ${command.errors}`);
    return command.output;
  }

  #askAll(route: string, body = {}): Promise<Answer[]> {
    return Promise.all(this.clientUrls.map((_url, position) => this.#ask(position, route, body)));
  }

  async #ask(position: number, route: string, body = {}): Promise<Answer> {
    const url = `${this.clientUrls[position]}/v3/${route}`;
    const response = await fetch(url, { method: 'POST', body: JSON.stringify(body) });
    if (!response.ok) throw new Error(`${url}: ${await response.text()}`);
    return (await response.json()) as Answer;
  }
}
