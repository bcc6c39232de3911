// The fields of nearby reads. Their timestamps need no word of the scheduler: a replica stores none, and reads at none beyond its watermark.
import type { kvrpcpb } from '@flotilla/protocol';
import { also, compared, flag, type MessageRule, message, type Rule } from './field-rules.ts';
import { context, usesTransactions } from './store-fields.ts';
import { transactionFields } from './transaction-fields.ts';

type Request = kvrpcpb.NearbyReadRequest;

/** A read within a nearby read has the bounds that it has by itself, and needs the same permissions. */
function read<Read>({ demandsOf, refusalOf }: MessageRule<Read>): Rule<Read, Request> {
  return {
    refusalOf: (one, config) => refusalOf(one, config, one),
    demandsOf: (one, _request, allows) => demandsOf(one, one, allows),
  };
}

/** The rule of each request. */
export const nearbyFields = {
  read: message<Request>({
    context,
    // The shorter the time, the more often and the less long a replica renews its watermark.
    maxStaleMs: compared,
    preferredAgeMs: compared,
    minVersion: compared,
    version: compared,
    isFixed: flag,
    needsFresh: flag,
    // A field that is never left out carries the permission of a request without a read.
    isProbe: { demandsOf: () => [usesTransactions] },
    get: read(transactionFields.get),
    scan: read(transactionFields.scan),
    count: also(read(transactionFields.visitEntries), ({ deletes }) =>
      deletes ? 'a nearby read deletes nothing' : undefined,
    ),
  }),

  watermark: message<kvrpcpb.WatermarkRequest>({ context }),
};
