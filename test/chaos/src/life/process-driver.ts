import { rm } from 'node:fs/promises';
import { join as joinPath } from 'node:path';
import type { Runtime } from '@flotilla/runtime';
import { type ClusterLook, type LifeClient, type LifeDriver, places } from '@flotilla/sim/life';
import { HopelessError, ProcessUnderTest, waitUntil } from '@flotilla/test-harness';
import type { Database } from 'flotilla';
import { importPackage } from '../package-under-test.ts';
import { programs } from '../programs.ts';

/** The ports that a driver needs: two addresses and one for HTTP in each place. */
export const portCount = 3 * places.length;

const startLimitMs = 240_000;
const refused = 73;
const givenUp = 77;

interface Status {
  readonly tolerates: number;
  readonly stores: readonly { readonly id: number; readonly address: string; readonly answers: boolean }[];
  readonly regions: readonly {
    readonly peers: readonly { readonly storeId: number; readonly term: number | null }[];
  }[];
}

interface RecoveryReport {
  readonly ranges: readonly { readonly startKey: string; readonly endKey: string; readonly state: string }[];
}

/** Storage nodes as processes on loopback, operated with the command `flotilla` alone. */
export class ProcessDriver implements LifeDriver {
  readonly #directory: string;
  readonly #ports: readonly number[];
  readonly #runtime: Runtime;
  readonly #nodes = new Map<number, ProcessUnderTest>();
  readonly #moved = new Set<number>();
  #database: Database | undefined;

  constructor(directory: string, ports: readonly number[], runtime: Runtime) {
    this.#directory = directory;
    this.#ports = ports;
    this.#runtime = runtime;
  }

  sleep(ms: number): Promise<void> {
    return this.#runtime.timers.sleep(ms);
  }

  nowMs(): number {
    return this.#runtime.clock.monotonicMs();
  }

  /** The client names every address that a node may get, as it would through names in DNS. */
  async connect(): Promise<LifeClient> {
    const { connect } = await importPackage();
    const database = await connect(places.flatMap((place) => [this.#at(place, 0), this.#at(place, 1)]));
    this.#database = database;
    return {
      async put(space, key, value) {
        if (space === 'plain') return database.put(key, value).then(() => undefined);
        if (space === 'coordination') return (await database.config.set(key, value)).version;
        return database.transaction(async (tx) => void tx.put(key, value));
      },
      async get(space, key) {
        if (space === 'plain') return database.get(key);
        if (space === 'coordination') return (await database.config.get(key))?.value;
        return database.transaction((tx) => tx.get(key));
      },
    };
  }

  async start(starting: readonly number[], join: readonly number[]): Promise<void> {
    await Promise.all(
      starting.map((place) => {
        const node = this.#spawn(place, join);
        const serves = async (): Promise<boolean> => {
          if (node.hasEnded) throw new HopelessError(node.describeState());
          return (await fetch(`http://${this.#at(place, 2)}/readyz`)).ok;
        };
        return waitUntil(`node ${place} to serve`, serves, startLimitMs);
      }),
    );
  }

  async stop(stopping: readonly number[], how: 'gently' | 'kill'): Promise<void> {
    await Promise.all(stopping.map((place) => this.#nodes.get(place)?.stop(how === 'kill' ? 'SIGKILL' : 'SIGTERM')));
    for (const place of stopping) this.#nodes.delete(place);
  }

  wipe(place: number): Promise<void> {
    return rm(this.#dataOf(place), { recursive: true, force: true });
  }

  move(place: number): void {
    if (!this.#moved.delete(place)) this.#moved.add(place);
  }

  async look(): Promise<ClusterLook> {
    const { regions, stores, tolerates } = await this.#status();
    const listed: { readonly members: readonly { readonly isAlive: boolean; readonly role: string }[] } = JSON.parse(
      await this.#demand('scheduler', 'members', '--json'),
    );
    return {
      stores: stores.map(({ address, answers, id }) => ({
        id,
        place: answers ? places.find((place) => this.#addressOf(place) === address) : undefined,
      })),
      regions: regions.map(({ peers }) => peers.map(({ storeId, term }) => (term === null ? undefined : storeId))),
      members: listed.members.map(({ isAlive, role }) => ({ isAlive, isVoter: role !== 'learner' })),
      tolerates,
    };
  }

  async tolerates(): Promise<number> {
    return (await this.#status()).tolerates;
  }

  removeStore(storeId: number): Promise<string | undefined> {
    return this.#order('store', 'remove', String(storeId));
  }

  setMaxReplicas(count: number): Promise<string | undefined> {
    return this.#order('scheduler', 'set', `maxReplicas=${count}`);
  }

  async recover(survivors: readonly number[]): ReturnType<LifeDriver['recover']> {
    const directories = survivors.flatMap((place) => ['--data-dir', this.#dataOf(place)]);
    const { ranges }: RecoveryReport = JSON.parse(await this.#demand('recover', ...directories, '--yes', '--json'));
    return ranges
      .filter(({ state }) => state !== 'whole')
      .map(({ endKey, startKey }) => ({
        startKey: Buffer.from(startKey, 'base64'),
        endKey: Buffer.from(endKey, 'base64'),
      }));
  }

  async startGivenUp(place: number, join: readonly number[]): Promise<void> {
    const node = this.#spawn(place, join);
    await waitUntil(`node ${place}, which was given up, to stop`, () => node.hasEnded);
    const { code } = await node.ended;
    if (code !== givenUp) throw new Error(`after it was given up, ${node.describeState()}`);
  }

  async backUp(): Promise<void> {
    await this.#demand('backup', joinPath(this.#directory, 'backup'));
  }

  async restore(starting: readonly number[]): Promise<void> {
    await this.start(starting, starting);
    await this.#demand('restore', joinPath(this.#directory, 'backup'));
  }

  async close(): Promise<void> {
    await this.#database?.close();
    await this.stop(places, 'kill');
  }

  #spawn(place: number, join: readonly number[]): ProcessUnderTest {
    const args = [
      ...['--data-dir', this.#dataOf(place), '--listen', this.#addressOf(place), '--http', this.#at(place, 2)],
      ...['--join', join.map((each) => this.#addressOf(each)).join()],
    ];
    const logPath = joinPath(this.#directory, `node-${place}.log`);
    const node = new ProcessUnderTest(`node ${place}`, [programs.node, ...args], { logPath });
    this.#nodes.set(place, node);
    return node;
  }

  async #status(): Promise<Status> {
    return JSON.parse(await this.#demand('status', '--json'));
  }

  async #order(...args: readonly string[]): Promise<string | undefined> {
    const { code, errors } = await this.#run(args);
    if (code !== 0 && code !== refused) throw new Error(`flotilla ${args.join(' ')} has ended with ${code}: ${errors}`);
    return code === 0 ? undefined : errors.trim();
  }

  async #demand(...args: readonly string[]): Promise<string> {
    const { code, errors, output } = await this.#run(args);
    if (code !== 0) throw new Error(`flotilla ${args.join(' ')} has ended with ${code}: ${errors}`);
    return output.toString();
  }

  #run(args: readonly string[]): ProcessUnderTest['ended'] {
    const addresses = [...this.#nodes.keys()].map((place) => this.#addressOf(place));
    const cluster = addresses.length === 0 ? [] : ['--scheduler', addresses.join()];
    return new ProcessUnderTest('flotilla', [programs.flotilla, ...cluster, '--timeout-ms', '30000', ...args]).ended;
  }

  #dataOf(place: number): string {
    return joinPath(this.#directory, `node-${place}`);
  }

  #addressOf(place: number): string {
    return this.#at(place, this.#moved.has(place) ? 1 : 0);
  }

  #at(place: number, use: 0 | 1 | 2): string {
    return `127.0.0.1:${this.#ports[3 * place + use]}`;
  }
}
