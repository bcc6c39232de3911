import { flotillapb } from '@flotilla/protocol';
import type { GrpcService } from '@flotilla/rpc/server';
import { readFeed } from './feed-calls.ts';
import { ServedStreams } from './served-streams.ts';
import { callContextOf, serveStoreCalls, type TinyKvServiceOptions } from './tinykv-service.ts';

/** The services `flotillapb.Transactions`, `Commits`, `Holders`, `Purges` and `Feeds` of one store: what transactions have beyond TinyKV's calls. */
export function createTransactionService(options: TinyKvServiceOptions): GrpcService {
  const { config, transactions } = options;
  const single = serveStoreCalls(
    { ...flotillapb.Transactions, ...flotillapb.Commits, ...flotillapb.Holders, ...flotillapb.Purges },
    options,
  );
  if (transactions === undefined) return single;
  const { Feeds } = flotillapb;
  const streams = new ServedStreams(callContextOf(options));
  return {
    methods: [...single.methods, streams.serve(Feeds.readFeed, (request) => readFeed(transactions, config, request))],
    drain: () => streams.drain(),
  };
}
