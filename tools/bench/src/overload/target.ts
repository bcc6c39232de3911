import { createRequire } from 'node:module';
import { join } from 'node:path';
import { grpcStatus, openGrpc } from '@flotilla/rpc';
import { connect } from 'flotilla';
import { etcdserverpb } from 'flotilla/protocol';
import { createSystemRuntime, silentLogger } from 'flotilla/runtime';
import type { PostgresLogin } from '../orders/sql-connections.ts';

/** What a driver of the overload suite connects to. */
export type OverloadTarget =
  | { readonly type: 'flotilla'; readonly addresses: readonly string[] }
  | { readonly type: 'etcd'; readonly address: string }
  | { readonly type: 'postgres'; readonly login: PostgresLogin; readonly project: string };

/** How a put has ended. `refused` promises that it had no effect, and `unknown` does not. */
export type PutOutcome = 'done' | 'refused' | 'unknown';

/** Writes one key. Never rejects. */
export type Put = (key: string, value: Buffer) => Promise<PutOutcome>;

/** Flotilla's default, which the other systems are given too. */
export const timeoutMs = 10_000;
/** The default size of a pool of `pg`. */
const poolSize = 10;
const queryCancelled = '57014';
const done = (): PutOutcome => 'done';

/** Connects as one program would, with default settings. */
export async function reachTarget(target: OverloadTarget): Promise<Put> {
  if (target.type === 'etcd') return reachEtcd(target.address);
  if (target.type === 'postgres') return reachPostgres(target.project, target.login);
  const entries = (await connect(target.addresses)).collection('bench', { values: 'bytes' });
  const failed = ({ code }: { readonly code?: unknown }): PutOutcome =>
    code === 'outcomeUnknown' ? 'unknown' : 'refused';
  return (key, value) => entries.put(key, value).then(done, failed);
}

/** A bare gRPC client without retries. */
async function reachEtcd(address: string): Promise<Put> {
  const runtime = createSystemRuntime({ logger: silentLogger });
  const client = await openGrpc({
    address,
    runtime,
    connectTimeoutMs: timeoutMs,
    maxMessageBytes: 2 ** 24,
    signal: new AbortController().signal,
  });
  const { PutRequest, KV } = etcdserverpb;
  const method = {
    path: KV.put.path,
    requestSerialize: (request: etcdserverpb.PutRequest) => Buffer.from(PutRequest.encode(request)),
    responseDeserialize: (bytes: Buffer) => bytes,
  };
  return async (key, value) => {
    const outcome = await client.call(method, PutRequest.create({ key: Buffer.from(key), value }), { timeoutMs });
    if (outcome.type === 'answered') return 'done';
    const isTooMany = outcome.type === 'refused' && outcome.cause.code === grpcStatus.RESOURCE_EXHAUSTED;
    return isTooMany || outcome.type === 'notSent' ? 'refused' : 'unknown';
  };
}

interface Pg {
  Pool: new (options: object) => { query(query: string | object): Promise<unknown> };
}

async function reachPostgres(project: string, login: PostgresLogin): Promise<Put> {
  const { Pool } = createRequire(join(project, 'package.json'))('pg') as Pg;
  const limits = { max: poolSize, connectionTimeoutMillis: timeoutMs, statement_timeout: timeoutMs };
  const pool = new Pool({ ...login, ...limits, host: '127.0.0.1', database: 'postgres' });
  await pool.query('create table if not exists bench (key text primary key, value bytea not null)');
  const text = 'insert into bench values ($1, $2) on conflict (key) do update set value = excluded.value';
  const failed = ({ code, message }: NodeJS.ErrnoException): PutOutcome =>
    code === queryCancelled || message.includes('timeout exceeded when trying to connect') ? 'refused' : 'unknown';
  return (key, value) => pool.query({ name: 'put', text, values: [key, value] }).then(done, failed);
}
