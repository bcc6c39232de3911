import { kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { collectionPrefix } from '@flotilla/region';
import type { TimestampOracle } from '@flotilla/scheduler';
import { ProtocolClient, type TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf, type TransactionClient, timestampOf } from '@flotilla/transaction';
import { ViolationError } from '../violation-error.ts';
import type { Sighting } from './arbitrary-requests.ts';

const name = 'bank';
const { kvCommit, kvPrewrite } = tinykvpb.TinyKv;

/**
 * Honest transactions of two keys whose client vanishes after it has committed the primary key. Nobody reads them until the end, so
 * that their second lock stays long enough to be meddled with.
 */
export class AbandonedTransfers {
  /** The second key of each. */
  readonly secondaries: Sighting[] = [];
  readonly #acknowledged = new Set<number>();
  readonly #client: ProtocolClient;
  readonly #oracle: TimestampOracle;

  constructor(cluster: TestCluster, oracle: TimestampOracle) {
    this.#client = new ProtocolClient(cluster, 'bank');
    this.#oracle = oracle;
  }

  async add(): Promise<void> {
    const number = this.secondaries.length;
    const keys = accountsOf(number).map((key) => Buffer.concat([collectionPrefix(name), Buffer.from(key)]));
    const [primaryLock, secondary] = keys as [Buffer, Buffer];
    const startVersion = await this.#now();
    this.secondaries.push({ key: secondary, start: startVersion });
    const mutations = keys.map((key) => kvrpcpb.Mutation.create({ key, value: Buffer.from('\0paid') }));
    const routed = clusterKeyOf(primaryLock);
    await this.#client.send(routed, kvPrewrite, { mutations, primaryLock, startVersion, lockTtl: 100 }, 500);
    // The keys were locked together, so the commit fails unless both are.
    const commit = { keys: [primaryLock], startVersion, commitVersion: await this.#now() };
    const outcome = await this.#client.send(routed, kvCommit, commit, 500);
    const isAcknowledged = outcome.type === 'answered' && !outcome.response.error && !outcome.response.regionError;
    if (isAcknowledged) this.#acknowledged.add(number);
  }

  /** Each transfer has both its keys or none, and an acknowledged one has both. */
  async judge(client: TransactionClient<Uint8Array>): Promise<void> {
    const found = new Set<unknown>();
    for await (const { key } of client.collection(name, { values: 'text' }).scan()) found.add(key);
    for (const number of this.secondaries.keys()) {
      const present = accountsOf(number).filter((key) => found.has(key)).length;
      if (present === 2 || (present === 0 && !this.#acknowledged.has(number))) continue;
      throw new ViolationError(`transfers: transfer ${number} has ${present} of its 2 keys`);
    }
  }

  async #now(): Promise<bigint> {
    const { logical, physical } = await this.#oracle.allocate();
    return timestampOf(physical, logical);
  }
}

function accountsOf(transfer: number): string[] {
  return [`${transfer}/from`, `${transfer}/to`];
}
