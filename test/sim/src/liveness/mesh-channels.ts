import type { AttemptOutcome, StoreChannels, StreamEvent } from '@flotilla/client';
import { Deadline, firstAborted, type Runtime } from '@flotilla/runtime';
import { addressOf, type MeshHost, type MeshSocket, retransmitMs } from './mesh.ts';

const broken = { type: 'broken', cause: new Error('the connection was given up') } as const;

/** Leads a client's requests over the mesh: where its way is blocked they wait in silence, until the link gives the connection up. */
export function overMesh(inner: StoreChannels, host: MeshHost, runtime: Runtime): StoreChannels {
  /** Runs an exchange whose request and answer each wait until the connection carries them. */
  const exchange = async <Answer>(
    to: string,
    socket: MeshSocket,
    deadline: Deadline,
    ask: () => Promise<Answer>,
  ): Promise<Answer | typeof broken> => {
    const { signal } = deadline;
    const untilCarried = async (): Promise<boolean> => {
      while (!signal.aborted && !host.carries(to, socket))
        await runtime.timers.sleep(retransmitMs, signal).catch(() => {});
      return !signal.aborted;
    };
    if (socket.destroyed) return broken;
    const unlisten = socket.onEnd(() => deadline.end());
    try {
      if (!(await untilCarried())) return broken;
      const answer = await Promise.race([ask(), firstAborted(signal).then(() => broken)]);
      if (!(await untilCarried())) return broken;
      socket.bytesRead += 1;
      return answer;
    } finally {
      unlisten();
      deadline.dispose();
    }
  };
  return {
    async attempt(storeId, method, request, signal, timeoutMs): Promise<AttemptOutcome<never>> {
      const to = addressOf(storeId);
      const socket = host.connect(to);
      if (socket === undefined) return { type: 'notSent', cause: new Error(`${to} does not answer`) };
      socket.bytesWritten += 1;
      const deadline = new Deadline(runtime, { signal, timeoutMs });
      return exchange(to, socket, deadline, () =>
        inner.attempt(storeId, method, request, deadline.signal),
      ) as Promise<never>;
    },
    stream(storeId, method, request) {
      const to = addressOf(storeId);
      const socket = host.connect(to);
      const closing = new AbortController();
      let stream: ReturnType<typeof inner.stream> | undefined;
      const read = (): Promise<StreamEvent<unknown>> => {
        stream ??= inner.stream(storeId, method, request);
        return stream.next();
      };
      return {
        next: async () =>
          (socket === undefined
            ? broken
            : exchange(to, socket, new Deadline(runtime, { signal: closing.signal }), read)) as never,
        close() {
          closing.abort();
          stream?.close();
        },
      };
    },
    isAnswering: (storeId) => inner.isAnswering?.(storeId) === true,
    doubt: (storeId) => inner.doubt(storeId),
    close: () => inner.close(),
  };
}
