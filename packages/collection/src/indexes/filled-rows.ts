import { weightOfRange } from '@flotilla/client/routing';
import type { metapb } from '@flotilla/protocol';
import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { firstWhere } from '@flotilla/runtime';
import type { CallTime, ClientDependencies } from '@flotilla/txn-client';
import { clusterKeyOf, compareAsClusterKey, type StoredPair } from '@flotilla/txn-format';

/**
 * Has the leaders commit rows, in ascending order, that entries have in the snapshot of `version`. Resolves with the rows that only a
 * transaction can decide.
 */
export async function sendRows(
  deps: ClientDependencies,
  version: bigint,
  rows: readonly StoredPair[],
  time: CallTime,
): Promise<StoredPair[]> {
  const { kvFillRows } = flotillapb.Transactions;
  const left: StoredPair[] = [];
  for (let open = rows; open.length > 0;) {
    let sent = open;
    const build = (context: kvrpcpb.Context, { endKey }: metapb.Region) => {
      const isBehind = (at: number) =>
        endKey.length > 0 && compareAsClusterKey((open[at] as StoredPair).key, endKey) >= 0;
      sent = open.slice(0, firstWhere(0, open.length, isBehind));
      const [keys, values] = [sent.map(({ key }) => key), sent.map(({ value }) => value)];
      return kvrpcpb.FillRowsRequest.create({ context, version, keys, values });
    };
    const first = clusterKeyOf((open[0] as StoredPair).key);
    const weight = weightOfRange(undefined);
    const { response } = await deps.requests.byClusterKey(
      'fill',
      first,
      kvFillRows,
      build,
      time.options,
      undefined,
      weight,
    );
    for (const at of response.left) left.push(sent[at] as StoredPair);
    open = open.slice(sent.length);
  }
  return left;
}
