import { deepStrictEqual } from 'node:assert';
import { fromJson, JsonMessageError, parseJsonValues } from '@flotilla/etcd-server';
import * as protocol from '@flotilla/protocol';
import { sampleMessage } from './sample-message.ts';
import { refusal, type Target } from './target.ts';

const { decodeLimited, etcdserverpb, WireError } = protocol;

const codecs = Object.values(protocol)
  .flatMap((namespace): unknown[] => (typeof namespace === 'object' ? Object.values(namespace) : []))
  .filter(
    (each): each is protocol.Codec<unknown> => typeof (each as { fields?: unknown } | undefined)?.fields === 'function',
  );

/** The first two bytes choose the type. Whatever is decoded has to come back unchanged from its own encoding. */
export const protobuf: Target = {
  samples: () =>
    codecs.map((codec, at) => Buffer.concat([Buffer.of(at >> 8, at & 0xff), codec.encode(sampleMessage(codec))])),
  run(input) {
    const codec = codecs[(((input[0] ?? 0) << 8) | (input[1] ?? 0)) % codecs.length] as protocol.Codec<unknown>;
    let message: unknown;
    try {
      message = decodeLimited(codec.decode, input.subarray(2));
    } catch (error) {
      return refusal(error, WireError);
    }
    const encoded = Buffer.from(codec.encode(message));
    deepStrictEqual(Buffer.from(codec.encode(codec.decode(encoded))), encoded);
    return 'decoded';
  },
};

/** The body of a request to the gateway. A text that `JSON.parse` refuses must not pass as one value. */
export const json: Target = {
  samples: () =>
    [
      '{"compare":[{"key":"YQ==","target":"MOD","mod_revision":"7"}],"success":[{"request_put":{"key":"YQ==","lease":7587862072907143425}}]}',
      '{"failure":[{"requestTxn":{"success":[{"request_range":{"key":"YQ","limit":3,"keys_only":true}}]}}]} {"x":[0.5,-1e3,"\\"\\u00e9"]}',
    ].map((text) => Buffer.from(text)),
  run(input) {
    const text = input.toString();
    let values: unknown[];
    try {
      values = parseJsonValues(text);
    } catch (error) {
      return refusal(error, SyntaxError).slice(0, 16);
    }
    if (values.length === 1) JSON.parse(text);
    try {
      for (const value of values) etcdserverpb.TxnRequest.encode(fromJson(etcdserverpb.TxnRequest, value));
      return 'converted';
    } catch (error) {
      return refusal(error, JsonMessageError);
    }
  },
};
