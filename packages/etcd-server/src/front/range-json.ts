import { etcdserverpb, mvccpb } from '@flotilla/protocol';
import { toJson } from './json-message.ts';

const { RangeResponse } = etcdserverpb;

/**
 * The JSON of a range's response, a text for each piece, so that a large one is never converted at once. Each piece has whole fields: the first
 * the header, the last what follows the keys.
 */
export function* rangeJson(pieces: readonly Uint8Array[]): Generator<string> {
  let last = RangeResponse.create();
  let hasKeys = false;
  for (const piece of pieces) {
    last = RangeResponse.decode(piece);
    if (last.header !== undefined) yield `{${membersOf({ header: last.header })}`;
    if (last.kvs.length === 0) continue;
    const keys = JSON.stringify(last.kvs.map((kv) => toJson(mvccpb.KeyValue, kv))).slice(1, -1);
    yield `${hasKeys ? ',' : ',"kvs":['}${keys}`;
    hasKeys = true;
  }
  const rest = membersOf({ more: last.more, count: last.count });
  yield `${hasKeys ? ']' : ''}${rest === '' ? '' : ','}${rest}}`;
}

/** The JSON of the fields, without the braces. */
function membersOf(fields: Partial<etcdserverpb.RangeResponse>): string {
  return JSON.stringify(toJson(RangeResponse, RangeResponse.create(fields))).slice(1, -1);
}
