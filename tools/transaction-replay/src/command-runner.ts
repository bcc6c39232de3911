import { isDeepStrictEqual } from 'node:util';
import { type Engine, MemoryEngine } from '@flotilla/engine';
import { kvrpcpb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import { createEngineRegionStorage, TransactionStore } from '@flotilla/transaction/store';
import type { CommandCase } from './case-file.ts';
import { loadContent, normaliseContent, printContent } from './content.ts';
import { fieldsOf, normaliseAnswer, printAnswer } from './message-fields.ts';

type Call = (store: TransactionStore, fields: Record<string, unknown>) => Promise<unknown>;

/** The calls of a store by the names that cases have for them. */
const calls: Readonly<Record<string, Call>> = {
  KvGet: (store, fields) => store.get(kvrpcpb.GetRequest.create(fields)),
  // The cases have TinyKV's answer, which does not say whether it is the last.
  KvScan: async (store, fields) => ({ ...(await store.scan(kvrpcpb.ScanRequest.create(fields))), isLast: undefined }),
  KvPrewrite: (store, fields) => store.prewrite(kvrpcpb.PrewriteRequest.create(fields)),
  KvCommit: (store, fields) => store.commit(kvrpcpb.CommitRequest.create(fields)),
  KvBatchRollback: (store, fields) => store.batchRollback(kvrpcpb.BatchRollbackRequest.create(fields)),
  KvCheckTxnStatus: (store, fields) => store.checkTxnStatus(kvrpcpb.CheckTxnStatusRequest.create(fields)),
  KvResolveLock: (store, fields) => store.resolveLock(kvrpcpb.ResolveLockRequest.create(fields)),
  KvTxnHeartBeat: (store, fields) => store.heartBeat(kvrpcpb.TxnHeartBeatRequest.create(fields)),
  KvPessimisticLock: (store, fields) => store.pessimisticLock(kvrpcpb.PessimisticLockRequest.create(fields)),
  KvPessimisticRollback: (store, fields) =>
    store.pessimisticRollback(kvrpcpb.PessimisticRollbackRequest.create(fields)),
  KvCheckSecondaryLocks: (store, fields) =>
    store.checkSecondaryLocks(kvrpcpb.CheckSecondaryLocksRequest.create(fields)),
  KvGc: (store, fields) => store.gc(kvrpcpb.GcRequest.create(fields)),
};

/** A case's records are given in the former layout. The store converts each key as it writes, or all of them first. */
const layouts = ['former', 'converted'] as const;

/** Plays a case in each layout, against a store of its own; the first difference, or nothing. */
export async function playCommands(one: CommandCase): Promise<string | undefined> {
  for (const layout of layouts) {
    const difference = await playIn(layout, one);
    if (difference !== undefined) return layout === 'former' ? difference : `${difference} (${layout} layout)`;
  }
  return undefined;
}

async function playIn(layout: (typeof layouts)[number], one: CommandCase): Promise<string | undefined> {
  const engine = new MemoryEngine();
  const runtime = new SimulatedWorld(1).createRuntime('store');
  const store = new TransactionStore({
    storage: createEngineRegionStorage(engine),
    runtime,
  });
  const { given = [], steps } = one;
  await loadContent(engine, given);
  if (layout === 'converted') await store.gc(kvrpcpb.GcRequest.create({ safePoint: 0n }));
  let before = normaliseContent(given);
  for (const [position, { after, answer, request }] of steps.entries()) {
    const call = calls[request.type];
    const step = `step ${position + 1}, ${request.type}`;
    if (call === undefined) return `${step}: no such request`;
    const got = printAnswer('answer', await call(store, fieldsOf(request)));
    const wanted = normaliseAnswer('answer', answer);
    if (!isDeepStrictEqual(got, wanted)) return difference(`${step}: the answer`, wanted, got);
    if (after !== undefined) before = normaliseContent(after);
    const content = await printContent(engine as Engine);
    if (!isDeepStrictEqual(content, before)) return difference(`${step}: the content afterwards`, before, content);
  }
  return undefined;
}

function difference(what: string, wanted: unknown, got: unknown): string {
  return `${what}\n  expected ${JSON.stringify(wanted)}\n  got      ${JSON.stringify(got)}`;
}
