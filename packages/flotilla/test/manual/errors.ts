import { readdirSync, readFileSync } from 'node:fs';
import { ClientError, type ClientErrorCode } from '@flotilla/client';
import {
  BackendError,
  type BackendErrorCode,
  CancelledError,
  ClosedError,
  ConflictError,
  ConnectionError,
  type CoordinationErrorCode,
  DamagedDataError,
  OutcomeUnknownError,
  TimeoutError,
  ValidationError,
} from '@flotilla/coordination';
import type { FlotillaError } from '@flotilla/runtime';
import { SchedulerError, type SchedulerErrorCode } from '@flotilla/scheduler-client';
import { NodeError, type NodeErrorCode } from '@flotilla/storage-node';
import { TransactionError, type TransactionErrorCode } from '@flotilla/transaction';
import { code, plain, table } from './markdown.ts';

/** What a caller may conclude from the codes of a union. */
interface Outcomes<Code> {
  /** The codes after which a write may have been applied. */
  readonly open: readonly Code[];
  /** An error with the code, whose `isRetryable` the table shows. */
  readonly errorOf: (code: Code) => FlotillaError;
}

const coordinationErrors = {
  connection: ConnectionError,
  validation: ValidationError,
  conflict: ConflictError,
  timeout: TimeoutError,
  outcomeUnknown: OutcomeUnknownError,
  cancelled: CancelledError,
  closed: ClosedError,
  damaged: DamagedDataError,
};

/** The generated parts of `errors.md`, from the unions of codes and their doc comments. */
export function errorParts(): Record<string, string> {
  return {
    transaction: callErrors<TransactionErrorCode>('packages/txn-client/src/input/transaction-error.ts', {
      open: ['outcomeUnknown'],
      errorOf: (name) => new TransactionError(name, ''),
    }),
    client: callErrors<ClientErrorCode>('packages/client/src/client-error.ts', {
      open: ['outcomeUnknown', 'batchIncomplete'],
      errorOf: (name) =>
        new (class extends ClientError {
          readonly code = name;
        })(''),
    }),
    coordination: callErrors<CoordinationErrorCode>('packages/coordination/src/coordination-error.ts', {
      open: ['outcomeUnknown'],
      errorOf: (name) => new coordinationErrors[name](''),
    }),
    backend: callErrors<BackendErrorCode>('packages/coordination/src/backend/backend-error.ts', {
      open: ['outcomeUnknown'],
      errorOf: (name) => new BackendError(name, ''),
    }),
    scheduler: callErrors<SchedulerErrorCode>('packages/scheduler-client/src/scheduler-error.ts', {
      open: ['unavailable', 'cancelled', 'closed', 'unknown'],
      errorOf: (name) => new SchedulerError(name, ''),
    }),
    machine: table(
      ['code', 'meaning'],
      meaningsIn('packages/coordination/src/program-machine/client/machine-error.ts').map(([name, meaning]) => [
        code(name),
        meaning,
      ]),
    ),
    backup: table(
      ['code', 'meaning'],
      meaningsIn('packages/archive/src/backup-error.ts').map(([name, meaning]) => [code(name), meaning]),
    ),
    engine: table(
      ['code', 'meaning'],
      meaningsIn('packages/engine/src/engine-error.ts').map(([name, meaning]) => [code(name), meaning]),
    ),
    store: table(
      ['code', 'meaning'],
      [...read('packages/raftstore/src/store-error.ts').matchAll(/\/\*\* (.+) \*\/\n {2}\| '(\w+)'/g)].map(
        ([, meaning = '', name]) => [code(name), plain(meaning)],
      ),
    ),
    node: table(
      ['exit code', 'code', 'meaning'],
      meaningsIn<NodeErrorCode>('apps/storage-node/src/node-error.ts').map(([name, meaning]) => {
        return [String(new NodeError(name, '').exitCode), code(name), meaning];
      }),
    ),
    command: table(['exit code', 'meaning'], exitCodesIn('apps/cli/src/exit-code.ts')),
  };
}

/** The errors that a node handles itself, or turns into a `NodeError` or a status of gRPC. */
const internal = [
  'etcd-server/src/snapshot/snapshot-error.ts',
  'raftstore/src/region-snapshot.ts',
  'raftstore/src/snapshot/snapshot-error.ts',
  'rpc/src/port/server-error.ts',
  'rpc/src/request-error.ts',
  'server/src/transport/snapshot-sender.ts',
];

/** The codes of all other subclasses of `FlotillaError` in the packages. */
export function codesThatReachUsers(): string[] {
  const list = (path: string, recursive: boolean) => readdirSync(urlOf(path), { encoding: 'utf8', recursive });
  const folders = list('packages', false).filter((name) => !name.includes('.'));
  return folders
    .flatMap((name) => list(`packages/${name}/src`, true).map((file) => `${name}/src/${file.replaceAll('\\', '/')}`))
    .filter((path) => path.endsWith('.ts') && !internal.includes(path))
    .map((path) => read(`packages/${path}`).replace(/\/\*\*.*?\*\//gs, ''))
    .filter((text) => /extends (Flotilla|Coded)Error\b/.test(text))
    .flatMap((text) => text.match(/(readonly code\b[^=;]*=|ErrorCode =|CodedError<)[\s|]*('\w+'[\s|]*)+/g) ?? [])
    .flatMap((declaration) => declaration.match(/(?<=')\w+(?=')/g) ?? []);
}

function callErrors<Code extends string>(path: string, { open, errorOf }: Outcomes<Code>): string {
  const rows = meaningsIn<Code>(path).map(([name, meaning]) => {
    const [applied, otherwise] = open.includes(name) ? ['**maybe**', 'read first'] : ['no', 'no'];
    return [code(name), meaning, applied, errorOf(name).isRetryable ? 'yes' : otherwise];
  });
  return table(['code', 'meaning', 'applied?', 'retry?'], rows);
}

function urlOf(path: string): URL {
  return new URL(`../../../../${path}`, import.meta.url);
}

function read(path: string): string {
  return readFileSync(urlOf(path), 'utf8').replaceAll('\r\n', '\n');
}

/** The codes of a file's union `…ErrorCode`, each with the line of the doc comment that explains it, in the comment's order. */
function meaningsIn<Code extends string>(path: string): [Code, string][] {
  const [, comment = '', union = ''] = /(.*)export type \w+ErrorCode =([^;]+);/s.exec(read(path)) ?? [];
  const codes = [...union.matchAll(/'(\w+)'/g)].map(([, name]) => name);
  const meanings = [...comment.matchAll(/^ \* - ((?:`\w+`(?:, )?)+): (.+(?:\n \* {2,}.+)*)/gm)].flatMap(
    ([, names = '', text = '']) =>
      names.match(/\w+/g)?.map((name): [Code, string] => [name as Code, oneLine(text)]) ?? [],
  );
  const explained = meanings.map(([name]) => name);
  if (explained.toSorted().join() !== codes.toSorted().join()) {
    throw new Error(`${path} has the codes ${codes.join(', ')}, but its comment explains ${explained.join(', ')}`);
  }
  return meanings;
}

function exitCodesIn(path: string): string[][] {
  return [...read(path).matchAll(/^(?: {2}\/\*\*((?:(?!\*\/).)*)\*\/\n)? {2}(\w+): (\d+),$/gms)].map(
    ([, comment, name, number = '']) => {
      if (comment === undefined) throw new Error(`${path}: the exit code ${name} has no doc comment`);
      return [number, oneLine(comment)];
    },
  );
}

function oneLine(comment: string): string {
  return plain(comment.replace(/\s*\n\s*\*?\s*/g, ' ').trim());
}
