// What a client needs to take its fast path in a test cluster. Only first attempts come this way, so the hits are counted here.
import type { LocalStore, OpenCommands, StoreChannels } from '@flotilla/client';
import { commandMethods, errorpb, raft_cmdpb } from '@flotilla/protocol';
import { embeddedSenders, type InProcessChannelsOptions } from './in-process-channels.ts';

/**
 * Where the clients of a test cluster may make first attempts.
 *
 * - `off`: nowhere; every call takes the general path.
 * - `connected`: at each store that has answered them, as after `connect`.
 * - `embedded`: also at one store without a connection, as after `open` with `listen`.
 */
export type FastPath = 'off' | 'connected' | 'embedded';

/** First attempts by the way they took: over a connection, as calls of the embedded store, and as its commands. Direct reads are those that it has answered at once. */
export type FastPathHits = Record<
  'connectedFirstAttempts' | 'embeddedFirstAttempts' | 'embeddedCommands' | 'directGets' | 'directScans',
  number
>;

const methodsByPath = new Map([...commandMethods.values()].map((method) => [method.path, method]));

/** The same channels, with an open connection to each store that has answered and is not in doubt. */
export function withOpenCommands(inner: StoreChannels, hits: FastPathHits): StoreChannels {
  const open = new Map<number, OpenCommands<AbortController>>();
  const commandsTo = (storeId: number): OpenCommands<AbortController> => ({
    takes: ({ path }) => methodsByPath.has(path),
    start(method, request, settle) {
      hits.connectedFirstAttempts += 1;
      const pending = new AbortController();
      void inner.attempt(storeId, method, request, pending.signal).then((outcome) => {
        if (!pending.signal.aborted) settle(outcome);
      });
      return pending;
    },
    giveUp(pending) {
      pending.abort();
      return true;
    },
  });
  return {
    async attempt(storeId, method, request, signal, timeoutMs) {
      const outcome = await inner.attempt(storeId, method, request, signal, timeoutMs);
      if (outcome.type === 'answered') open.set(storeId, commandsTo(storeId));
      else open.delete(storeId);
      return outcome;
    },
    stream: (storeId, method, request) => inner.stream(storeId, method, request),
    commandsTo: (storeId) => open.get(storeId),
    ...(inner.isAnswering && { isAnswering: (storeId) => inner.isAnswering?.(storeId) === true }),
    doubt(storeId) {
      open.delete(storeId);
      inner.doubt(storeId);
    },
    close: () => inner.close(),
  };
}

/** The result of a command whose store has ended. */
const storeEnded = {
  response: raft_cmdpb.RaftCmdResponse.create({
    header: raft_cmdpb.RaftResponseHeader.create({
      error: errorpb.Error.create({ outcomeUnknown: { reason: 'the store has ended' } }),
    }),
  }),
};

/**
 * The store in a client's process, which `channels` reach without a link. The client outlives the store's runs, and the store has the id 0
 * while it does not run. `client` stands for the client in the store's admission.
 */
export function embeddedStore(
  channels: StoreChannels,
  client: object,
  { arrive, hostId, nowMs, storeOf }: InProcessChannelsOptions & { readonly hostId: () => number },
  hits: FastPathHits,
): LocalStore {
  /** A store that is paused answers nothing at once. */
  const reads = () => {
    let isRunning = false;
    arrive(hostId(), () => {
      isRunning = true;
    });
    return isRunning ? storeOf(hostId())?.calls.leaderReads : undefined;
  };
  return {
    leaderReads: {
      get(context, keys, version) {
        const answers = reads()?.get(context, keys, version) ?? [];
        hits.directGets += answers.length;
        return answers;
      },
      scan(request) {
        const answer = reads()?.scan(request);
        if (answer !== undefined) hits.directScans += 1;
        return answer;
      },
    },
    get storeId() {
      return storeOf(hostId()) === undefined ? 0 : hostId();
    },
    call(path, request, sender) {
      const method = methodsByPath.get(path);
      if (method === undefined) return undefined;
      hits.embeddedFirstAttempts += 1;
      const { signal } = new AbortController();
      if (sender !== undefined) embeddedSenders.set(signal, sender);
      return channels.attempt(hostId(), method, request, signal).then((outcome) => {
        if (outcome.type !== 'answered') throw outcome.cause;
        if (outcome.waitedMs !== undefined) sender?.onWaited?.(outcome.waitedMs);
        return outcome.response;
      });
    },
    execute(command, hear, sender) {
      hits.embeddedCommands += 1;
      const storeId = hostId();
      arrive(storeId, () => {
        const store = storeOf(storeId);
        if (store === undefined) return hear(storeEnded);
        const answered = store.ledger.begin(`a command since ${Math.round(nowMs())} ms`, () => hear(storeEnded));
        const answer: typeof hear = (result) => {
          answered();
          hear(result);
        };
        store.calls.execute?.(command, answer, {
          client,
          maxWaitMs: sender?.maxWaitMs,
          onWaited: (waitedMs) => sender?.onWaited?.(waitedMs),
          isGone: () => sender?.isGone?.() === true,
        });
      });
    },
  };
}
