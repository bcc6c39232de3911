import type { etcdserverpb } from '@flotilla/protocol';
import { MachineError } from './machine-error.ts';
import type { MvccStore } from './mvcc-store.ts';
import { type RangePage, type RangeSelection, selectRange, weightOf } from './range-selection.ts';
import { runAtOnce, type Steps, stepWeight } from './steps.ts';

/** A response header with the revision. The server of etcd's API fills in the other fields. */
export function headerOf(revision: number): etcdserverpb.ResponseHeader {
  return { clusterId: 0n, memberId: 0n, revision: BigInt(revision), raftTerm: 0n };
}

/** @throws {MachineError} when the store cannot be read at the revision; 0 and below are the latest. */
export function checkReadRevision(store: MvccStore, asked: bigint, latest = store.revision): void {
  if (asked <= 0n) return;
  if (asked > BigInt(latest)) throw new MachineError('FutureRevision');
  if (asked < BigInt(store.compactRevision)) throw new MachineError('Compacted', { revision: store.compactRevision });
}

/** The work that the ranges of one query may take together, when its caller would rather read a large answer in pieces. */
export class ReadAllowance {
  #weight = stepWeight;

  /** @throws {MachineError} `AnswerIsLarge` when the allowance is used up. */
  select(store: MvccStore, request: etcdserverpb.RangeRequest, page?: RangePage): RangeSelection {
    const selection = this.run(store, selectRange(store, request, store.revision, page));
    for (const key of selection.found) this.#weight -= weightOf(key, request.keysOnly);
    if (this.#weight >= 0) return selection;
    throw new MachineError('AnswerIsLarge', { revision: store.revision });
  }

  /** @throws {MachineError} `AnswerIsLarge` for work of more than one step. */
  run<Result>(store: MvccStore, steps: Steps<Result>): Result {
    const step = steps.next();
    if (step.done === true) return step.value;
    throw new MachineError('AnswerIsLarge', { revision: store.revision });
  }
}

/**
 * Answers a checked range request at once.
 *
 * @throws {MachineError} as `checkReadRevision` and the allowance do.
 */
export function readRange(
  store: MvccStore,
  request: etcdserverpb.RangeRequest,
  allowance?: ReadAllowance,
  page?: RangePage,
): etcdserverpb.RangeResponse {
  const { revision } = store;
  checkReadRevision(store, request.revision);
  const { found, more, count } =
    allowance?.select(store, request, page) ?? runAtOnce(selectRange(store, request, revision, page));
  const kvs = found.map(({ history, version }) =>
    request.keysOnly ? store.bareKeyValueOf(history, version) : store.keyValueOf(version),
  );
  return { header: headerOf(revision), kvs, more, count: BigInt(count) };
}
