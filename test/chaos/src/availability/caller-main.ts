// A caller of each kind, in a process of its own, which prints a `CallRecord` for each call. With the options of `flotilla-node` the process
// holds a replica itself, and calls that.
import { writeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { importPackage } from '../package-under-test.ts';
import type { CallKind, CallRecord } from './call-record.ts';
import { checkedCalls, Violation, watchPuts } from './checked-calls.ts';
import { etcdPuts } from './etcd-puts.ts';

const text = { type: 'string' } as const;
const { values } = parseArgs({
  strict: false,
  options: {
    ...{ addresses: text, 'timeout-ms': text, 'etcd-timeout-ms': text, 'etcd-only': { type: 'boolean' } },
    ...{ 'data-dir': text, listen: text, join: text, certs: text },
  },
}) as { readonly values: Readonly<Record<string, string | undefined>> };
const { certs, join, listen } = values;
const addresses = (values['addresses'] ?? listen ?? '').split(',');
const timeoutMs = Number(values['timeout-ms'] ?? 10_000);
const name = listen?.replaceAll(/\W/g, '-') ?? 'client';
const pauseMs = 100;

const print = (record: CallRecord): void => void writeSync(1, `${JSON.stringify(record)}\n`);

function printFailure(kind: CallKind, beganMs: number, error: unknown): void {
  const { code, message } = error as Error & { readonly code?: string };
  const violation = error instanceof Violation ? { violation: message } : {};
  print({ kind, beganMs, endedMs: Date.now(), error: `${code}: ${message}`, ...violation });
}

async function repeat(kind: CallKind, call: () => Promise<void>): Promise<never> {
  for (; ; await sleep(pauseMs)) {
    const beganMs = Date.now();
    await call().then(
      () => print({ kind, beganMs, endedMs: Date.now() }),
      (error: unknown) => printFailure(kind, beganMs, error),
    );
  }
}

const putToEtcd = etcdPuts(addresses, Number(values['etcd-timeout-ms'] ?? 2_000), certs);
void repeat('etcd', () => putToEtcd(name));
if (values['etcd-only'] === undefined) {
  const { connect, open } = await importPackage();
  const directory = values['data-dir'];
  const db =
    directory === undefined
      ? await connect(addresses, { certs, timeoutMs })
      : await open(directory, { listen, join, certs, insecure: certs === undefined, timeoutMs });
  for (const [kind, call] of Object.entries(checkedCalls(db, name, timeoutMs))) void repeat(kind as CallKind, call);
  // The call of a watch is the put that it reports.
  void repeat('watch', () => watchPuts(db, name, (beganMs) => print({ kind: 'watch', beganMs, endedMs: Date.now() })));
}
