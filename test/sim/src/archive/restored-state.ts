import { type BackupFile, ClusterRecords, restoreBackup } from '@flotilla/archive';
import { createRawClient } from '@flotilla/client';
import { TestCluster } from '@flotilla/test-harness';
import type { TransactionClient } from '@flotilla/transaction';
import { readRawState } from './raw-ledger.ts';
import type { LedgerState, Transact } from './transfer-ledger.ts';

/** Reads all transactional keys that belong to the ledger. */
export function readState(client: TransactionClient<Uint8Array>): Promise<LedgerState> {
  return client.transaction(
    async (transaction) => {
      const state = new Map<string, string>();
      for await (const { key, value } of transaction.scan({ prefix: 'account/' })) {
        state.set(Buffer.from(key).toString(), Buffer.from(value).toString());
      }
      // The simulation has probed each region with a key of its own.
      return new Map([...state].filter(([, value]) => value !== 'here'));
    },
    { timeoutMs: 60_000 },
  );
}

/** The transactions of a client, as the ledger needs them. */
export function transactOf(client: TransactionClient<Uint8Array>): Transact {
  return (body) =>
    client.transaction((transaction) =>
      body({
        get: async (key) => {
          const value = await transaction.get(key);
          return value && Buffer.from(value).toString();
        },
        put: (key, value) => transaction.put(key, Buffer.from(value)),
        delete: (key) => transaction.delete(key),
      }),
    );
}

/** Restores into an empty cluster. */
export async function restoreInto(cluster: TestCluster, source: BackupFile): Promise<void> {
  const { clock } = cluster.clock;
  const records = new ClusterRecords(cluster.transactionClientOptions('restore'));
  // The mock scheduler takes its timestamps from the clock.
  const inherit = async (timestampMs: number) => clock.jumpWall(Math.max(0, timestampMs - clock.wallMs()));
  const { signal } = new AbortController();
  await cluster.run(restoreBackup(source, { records, scheduler: { inherit }, clock }, { signal }), 120_000);
  await cluster.run(records.close());
}

/** Restores into a new cluster, in a world of its own, and reads its transactional and raw keys. */
export async function restoredState(source: BackupFile): Promise<LedgerState> {
  await using cluster = await TestCluster.start(1);
  await restoreInto(cluster, source);
  const client = cluster.createTransactionClient('reader');
  const state = await cluster.run(readState(client), 120_000);
  const rawClient = createRawClient({ ...cluster.transactionClientOptions('raw reader'), config: {} });
  const rawState = await cluster.run(readRawState(rawClient), 120_000);
  await cluster.run(Promise.all([client.close(), rawClient.close()]));
  return new Map([...state, ...rawState]);
}
