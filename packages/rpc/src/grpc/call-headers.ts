// grpc-js takes its time to load, so its `Metadata` is made only for the handlers and the servers that programs have written for it.
import { Metadata } from '@grpc/grpc-js';
import type { HeaderFields } from '../http2/hpack-writer.ts';
import type { RequestHeaders } from '../http2/request-headers.ts';

/** What a handler reads of a call's headers. The `Metadata` of grpc-js has this form too. */
export interface CallHeaders {
  get(name: string): readonly (string | Buffer)[];
}

/** The headers that gRPC keeps to itself. */
const ownHeaders = new Set(['content-type', 'te', 'grpc-timeout', 'grpc-encoding', 'grpc-accept-encoding']);

/** A request's headers for a handler of ours. */
export function callHeadersOf(headers: RequestHeaders): CallHeaders {
  return { get: (name) => [headers.get(name) ?? []].flat() };
}

/** Headers for a handler or a server of grpc-js. */
export function metadataOf(fields: Iterable<readonly [name: string, value: string]>): Metadata {
  const lists: Record<string, string[]> = Object.create(null);
  for (const [name, value] of fields) {
    if (ownHeaders.has(name)) continue;
    lists[name] ??= [];
    lists[name].push(value);
  }
  return Metadata.fromHttp2Headers(lists);
}

/** The fields that a handler of grpc-js has given. */
export function fieldsOf(metadata: Metadata | null | undefined): HeaderFields | undefined {
  return metadata?.toHttp2Headers() as HeaderFields | undefined;
}
