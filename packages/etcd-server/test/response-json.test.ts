import { etcdserverpb, mvccpb } from '@flotilla/protocol';
import { expect, test } from 'vitest';
import { toJson } from '../src/front/json-message.ts';
import { responseJson } from '../src/front/response-json.ts';

const { DeleteRangeResponse, LeaseTimeToLiveResponse, RangeResponse, ResponseOp, TxnResponse, WatchResponse } =
  etcdserverpb;
const header = etcdserverpb.ResponseHeader.create({ revision: 7n });
const kvs = Array.from({ length: 3_000 }, (_, at) =>
  mvccpb.KeyValue.create({
    key: Buffer.from(`key/${at}`),
    value: Buffer.alloc(at % 1_000 === 0 ? 40_000 : 100, at),
    lease: 3n,
  }),
);
const range = RangeResponse.create({ header, kvs, more: true, count: 9n });
const inner = TxnResponse.create({ responses: [ResponseOp.create({ responseRange: range }), ResponseOp.create()] });
const deletion = ResponseOp.create({ responseDeleteRange: DeleteRangeResponse.create({ deleted: 1n, prevKvs: kvs }) });

test.each<[string, Parameters<typeof responseJson>[0], object]>([
  ['a range', RangeResponse, range],
  [
    'nested transactions',
    TxnResponse,
    { header, succeeded: true, responses: [deletion, ResponseOp.create({ responseTxn: inner })] },
  ],
  ['events', WatchResponse, { header, watchId: 2n, events: kvs.map((kv) => mvccpb.Event.create({ kv, prevKv: kv })) }],
  ['a list of bytes', LeaseTimeToLiveResponse, { header, keys: kvs.map(({ value }) => value) }],
])('the JSON of %s is the same in short steps as at once', (_name, codec, fields) => {
  const message = codec.create(fields);
  const bytes = codec.encode(message);
  const texts = [...responseJson(codec, [bytes.subarray(0, 50_001), bytes.subarray(50_001)])];
  expect(texts.join('')).toBe(JSON.stringify(toJson(codec, message)));
  expect(Math.max(...texts.map(({ length }) => length))).toBeLessThan(80_000);
});
