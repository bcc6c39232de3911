import { flotillapb } from '@flotilla/protocol';
import { type Message, toWireMessage } from '@flotilla/raft';
import { type CallFailure, Connection, type ConnectionOptions } from '@flotilla/rpc';
import { createSystemTimers, type Runtime } from '@flotilla/runtime';
import type { MemberNetwork } from '@flotilla/scheduler';

/** Bytes of a delivery in one message. */
const pieceBytes = 1024 * 1024;
/** How long a delivery may take: this, and so much more for each piece. */
const deliveryTimeoutMs = 2000;
const pieceTimeoutMs = 500;
/** The time for one piece. */
const timeoutMs = deliveryTimeoutMs + pieceTimeoutMs;
const connectionSettings = {
  clusterId: undefined,
  connectTimeoutMs: timeoutMs,
  keepaliveTimeMs: 10_000,
  keepaliveTimeoutMs: timeoutMs,
};

/** Carries messages between members of a scheduler: a small delivery as a single call, and a large one as a stream of pieces. */
export class GrpcMemberNetwork implements MemberNetwork {
  readonly #runtime: ConnectionOptions['runtime'];
  readonly #connections = new Map<string, Connection>();
  #isClosed = false;

  constructor(runtime: Pick<Runtime, 'certificates' | 'clock' | 'links'> & Partial<Pick<Runtime, 'timers'>>) {
    this.#runtime = { ...runtime, timers: runtime.timers ?? createSystemTimers() };
  }

  async send(address: string, clusterId: number, messages: readonly Message[]): Promise<boolean> {
    if (this.#isClosed) return false;
    const wire = messages.map(toWireMessage).filter((message) => message !== undefined);
    const data = flotillapb.MemberDelivery.encode({ clusterId, messages: wire });
    const connection =
      this.#connections.get(address) ?? new Connection({ ...connectionSettings, address, runtime: this.#runtime });
    this.#connections.set(address, connection);
    const failure = await deliver(connection, data);
    // A silent member may be back elsewhere behind its name.
    if (failure?.type === 'broken') connection.renew();
    return failure === undefined;
  }

  close(): void {
    this.#isClosed = true;
    for (const connection of this.#connections.values()) connection.end();
  }
}

async function deliver(connection: Connection, data: Uint8Array): Promise<CallFailure | undefined> {
  if (data.length > pieceBytes) return deliverInPieces(connection, data);
  const outcome = await connection.call(flotillapb.Members.deliverWhole, { data }, { timeoutMs });
  return outcome.type === 'answered' ? undefined : outcome;
}

function deliverInPieces(connection: Connection, data: Uint8Array): Promise<CallFailure | undefined> {
  const limits = { timeoutMs: deliveryTimeoutMs + Math.ceil(data.length / pieceBytes) * pieceTimeoutMs };
  return new Promise((onEnd) => {
    connection.stream(flotillapb.Members.deliver, { onEnd }, limits).then(
      (stream) => {
        for (let start = 0; start < data.length; start += pieceBytes) {
          stream.write({ data: data.subarray(start, start + pieceBytes) });
        }
        stream.end();
      },
      (cause: unknown) => onEnd({ type: 'notSent', cause }),
    );
  });
}
