// The calls by which a store pushes the changes of collections to watches.
import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import type { FeedUser, TransactionStore } from '@flotilla/transaction/store';
import { checkBounds } from '../access/field-rules.ts';
import { type Sender, senderOf } from '../access/sender.ts';
import { transactionFields } from '../access/transaction-fields.ts';
import type { ServerConfig } from '../config.ts';
import type { LocalStream } from './served-streams.ts';

/** The user of a subscription, which ends when its request would no longer be admitted. */
export function feedUserOf(sender: Sender, request: kvrpcpb.AwaitChangeRequest): FeedUser {
  const { path } = flotillapb.Transactions.kvAwaitChange;
  return { name: sender.boundUser, whileAllowed: (end) => sender.whileAdmitted(path, request, end) };
}

/** @throws {RequestError} with code `invalidArgument` for input that is out of its limits. */
export function readFeed(
  { entries }: TransactionStore,
  config: ServerConfig,
  request: kvrpcpb.FeedRequest,
): LocalStream<kvrpcpb.FeedMessage> {
  checkBounds(transactionFields.readFeed, request, config);
  const sender = senderOf(request);
  const feed = entries.feeds.read(request.feed, sender?.boundUser);
  return {
    async next() {
      const message = await feed?.next();
      sender?.checkLogin();
      return message;
    },
    isCutOff: true,
    close: () => feed?.close(),
  };
}

/** Rejects as `readFeed` throws. */
export async function steerFeed(
  { entries }: TransactionStore,
  config: ServerConfig,
  request: kvrpcpb.SteerFeedRequest,
): Promise<kvrpcpb.SteerFeedResponse> {
  checkBounds(transactionFields.steerFeed, request, config);
  entries.feeds.steer(request, senderOf(request)?.boundUser);
  return kvrpcpb.SteerFeedResponse.create();
}
