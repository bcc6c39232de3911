// A fence for all that a function writes through one client, although the function knows nothing of the fence. The fence travels in the
// asynchronous context. Each transaction that begins there carries it, and single writes become transactions.
import { AsyncLocalStorage } from 'node:async_hooks';
import type { ClientDependencies, Fence } from '@flotilla/txn-client';

/** The layers of a client copy its dependencies, but share the source of timestamps. */
type Client = Pick<ClientDependencies, 'timestamps'>;

interface Scope {
  readonly client: Client['timestamps'];
  readonly fence: Fence;
  isLifted: boolean;
}

const scopes = new AsyncLocalStorage<readonly Scope[]>();
const none: readonly Fence[] = [];

/**
 * Runs `work` behind a fence. The fence is lifted when `work` resolves, so that what it has started, such as a worker, goes on. It stays
 * after a failure, since the other branches of a `Promise.all` are still running then.
 */
export async function withWriteFence(client: Client, fence: Fence, work: () => unknown): Promise<void> {
  const scope: Scope = {
    client: client.timestamps,
    fence: { key: fence.key, raise: (stored) => (scope.isLifted ? undefined : fence.raise(stored)) },
    isLifted: false,
  };
  await scopes.run([...(scopes.getStore() ?? []), scope], work);
  scope.isLifted = true;
}

/** The fences for what the running code writes through a client. */
export function writeFencesOf({ timestamps }: Client): readonly Fence[] {
  const current = scopes.getStore();
  return (
    current?.filter(({ client, isLifted }) => client === timestamps && !isLifted).map(({ fence }) => fence) ?? none
  );
}

/** Whether the running code is behind a fence of any client, so that its writes must not share a transaction with those of other callers. */
export function isBehindFence(): boolean {
  return scopes.getStore()?.some(({ isLifted }) => !isLifted) === true;
}
