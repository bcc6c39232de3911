import { type kvrpcpb, type MethodDefinition, raft_cmdpb, tinykvpb } from '@flotilla/protocol';
import { isForTransactions } from '@flotilla/region';
import { unpooled } from '@flotilla/runtime';
import { weightOf } from './admission/call-weight.ts';
import { RejectedError } from './client-error.ts';
import type { RegionRequest } from './region-request.ts';

const { CmdType } = raft_cmdpb;
const { rawDelete, rawGet, rawPut } = tinykvpb.TinyKv;
const methods = { get: rawGet, put: rawPut, delete: rawDelete };
const noBytes = new Uint8Array(0);

/** The raw calls on one key. */
export type KeyOperation = keyof typeof methods;

/** The messages of all three calls: a get and a delete ignore the request's value, and only a get's response has one. */
type Request = kvrpcpb.RawPutRequest;
type Response = kvrpcpb.RawPutResponse & { readonly value?: Uint8Array | undefined; readonly notFound?: boolean };

/** A raw get, put or delete. A class, so that a call allocates no closures. */
export class KeyRequest implements RegionRequest<Request, Response> {
  readonly name: KeyOperation;
  readonly key: Uint8Array;
  readonly isWrite: boolean;
  readonly method: MethodDefinition<Request, Response>;
  readonly weight: number;
  readonly #cf: string;
  readonly #value: Uint8Array;

  constructor(name: KeyOperation, key: Uint8Array, columnFamily = '', value: Uint8Array = noBytes) {
    this.name = name;
    this.key = key;
    this.isWrite = name !== 'get';
    this.method = methods[name] as MethodDefinition<Request, Response>;
    this.weight = weightOf(1, value.length);
    this.#cf = columnFamily;
    this.#value = value;
  }

  build(context: kvrpcpb.Context): Request {
    return { context, key: this.key, value: this.#value, cf: this.#cf };
  }

  toCommand(): raft_cmdpb.Request | undefined {
    const { key, name } = this;
    // A command skips the store's checks of column families and of the keys that belong to transactions.
    if (this.#cf !== '' || isForTransactions(key)) return undefined;
    const { create } = raft_cmdpb.Request;
    if (name === 'get') return create({ cmdType: CmdType.Get, get: { cf: '', key } });
    if (name === 'delete') return create({ cmdType: CmdType.Delete, delete: { cf: '', key } });
    return create({ cmdType: CmdType.Put, put: { cf: '', key, value: this.#value } });
  }

  fromCommand({ header, responses }: raft_cmdpb.RaftCmdResponse): Response {
    return { regionError: header?.error, error: '', value: responses[0]?.get?.value };
  }
}

/** The value that a get has found; `undefined` if there is none, and for a write. @throws {RejectedError} */
export function keyResultOf(
  { error, notFound, value }: Response,
  { name, isWrite }: Pick<RegionRequest<Request, Response>, 'name' | 'isWrite'>,
): Uint8Array | undefined {
  if (error !== '') throw new RejectedError(`${name}: ${error}`);
  return isWrite || notFound === true ? undefined : value && unpooled(value);
}
