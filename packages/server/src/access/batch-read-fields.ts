// The fields of a batch of reads. Each read has the bounds that it has by itself, and needs the same permissions.
import type { kvrpcpb } from '@flotilla/protocol';
import { leaderTimestamp, maxBatchGets, maxBatchScans } from '@flotilla/transaction/store';
import { also, list, type MessageRule, message, type Rule } from './field-rules.ts';
import { context, usesTransactions } from './store-fields.ts';
import { getFields, scanFields } from './transaction-fields.ts';

type Request = kvrpcpb.BatchReadRequest;

function read<Read extends { readonly version: bigint }>(rule: MessageRule<Read>): Rule<Read, Request> {
  return {
    refusalOf: (one, config) =>
      one.version === leaderTimestamp
        ? '.version: must be a timestamp of the scheduler'
        : rule.refusalOf(one, config, one),
    demandsOf: (one, _request, allows) => rule.demandsOf(one, one, allows),
    timeOf: rule.timeOf,
  };
}

/** A read has the context of its region, and its own is not looked at. */
const ignored = {};

const regionReads = {
  context,
  gets: list(maxBatchGets, read(message<kvrpcpb.GetRequest>({ ...getFields, context: ignored }))),
  scans: list(maxBatchScans, read(message<kvrpcpb.ScanRequest>({ ...scanFields, context: ignored }))),
};

const further = also(
  list(maxBatchGets + maxBatchScans, message<kvrpcpb.RegionReads, Request>(regionReads)),
  (regions, _config, first) => {
    const gets = regions.reduce((sum, one) => sum + one.gets.length, first.gets.length);
    const scans = regions.reduce((sum, one) => sum + one.scans.length, first.scans.length);
    return gets > maxBatchGets || scans > maxBatchScans
      ? `${gets} gets and ${scans} scans in all regions, the limits are ${maxBatchGets} and ${maxBatchScans}`
      : undefined;
  },
);

const fields = message<Request>({ ...regionReads, further });

/** The rule of the request. One without a read needs the permission to use transactions too. */
export const batchReadFields: MessageRule<Request> = {
  ...fields,
  demandsOf: (...args) => [usesTransactions, ...fields.demandsOf(...args)],
};
