import { flotillapb } from '@flotilla/protocol';
import { type Message, toWireMessage } from '@flotilla/raft';
import { Connection, type ConnectionOptions } from '@flotilla/rpc/client';
import { createSystemTimers, type Runtime } from '@flotilla/runtime';
import type { MemberNetwork } from '@flotilla/scheduler';
import { status } from '@grpc/grpc-js';

/** Bytes of a delivery in one message of its stream. */
const pieceBytes = 1024 * 1024;
/** How long a delivery may take: this, and so much more for each piece. */
const deliveryTimeoutMs = 2000;
const pieceTimeoutMs = 500;
/** The time for one piece, which is all that a delivery over frames has. */
const timeoutMs = deliveryTimeoutMs + pieceTimeoutMs;
/** How often frames are tried with a member. They always fail with a member of an earlier version. */
const framesRetryMs = 30_000;
const connectionSettings = {
  clusterId: undefined,
  connectTimeoutMs: timeoutMs,
  keepaliveTimeMs: 10_000,
  keepaliveTimeoutMs: timeoutMs,
  // Frames replace a connection that works. If a busy member missed their opening, that would happen again at each retry.
  isPatient: true,
  channelOptions: {
    'grpc.initial_reconnect_backoff_ms': 100,
    'grpc.max_reconnect_backoff_ms': 1000,
    'grpc.enable_retries': 0,
  },
};

/**
 * Carries messages between members of a scheduler: as streams of gRPC, which every version takes, and small ones over frames once a member
 * has answered. A stream for each heartbeat would be about a quarter of what an idle node does.
 */
export class GrpcMemberNetwork implements MemberNetwork {
  readonly #runtime: ConnectionOptions['runtime'];
  readonly #connections = new Map<string, Connection>();
  readonly #framesRetryAtMs = new Map<string, number>();
  #isClosed = false;

  constructor(runtime: Pick<Runtime, 'certificates' | 'clock' | 'links'> & Partial<Pick<Runtime, 'timers'>>) {
    this.#runtime = { ...runtime, timers: runtime.timers ?? createSystemTimers() };
  }

  async send(address: string, clusterId: number, messages: readonly Message[]): Promise<boolean> {
    const wire = messages.map(toWireMessage).filter((message) => message !== undefined);
    const data = flotillapb.MemberDelivery.encode({ clusterId, messages: wire });
    const known = this.#connections.get(address);
    if (known?.usesFrames === true && data.length <= pieceBytes) {
      const { type } = await known.call(flotillapb.Members.deliverWhole, { data }, { timeoutMs });
      if (type === 'answered') return true;
      this.#drop(known);
      if (type === 'broken') return false;
    }
    if (this.#isClosed) return false;
    const connection = this.#connections.get(address) ?? this.#open(address, false);
    const hasArrived = await this.#stream(connection, data);
    if (hasArrived) this.#tryFrames(connection);
    return hasArrived;
  }

  #stream(connection: Connection, bytes: Uint8Array): Promise<boolean> {
    const pieces = Math.ceil(bytes.length / pieceBytes);
    const deadline = this.#runtime.clock.wallMs() + deliveryTimeoutMs + pieces * pieceTimeoutMs;
    const { path, requestSerialize, responseDeserialize } = flotillapb.Members.deliver;
    return new Promise((resolve) => {
      const { client, headers, isReady: wasReady } = connection.grpc;
      const call = client.makeClientStreamRequest(
        path,
        requestSerialize,
        responseDeserialize,
        headers,
        { deadline },
        (error) => {
          if (error?.code === status.DEADLINE_EXCEEDED) {
            // A delivery that has spent its time on connecting does not show that the member is silent.
            if (wasReady) this.#drop(connection);
            else connection.renew();
          }
          resolve(error === null);
        },
      );
      // The callback tells of every failure; without a listener the event would end the process.
      call.on('error', () => {});
      for (let start = 0; start < bytes.length; start += pieceBytes) {
        call.write({ data: bytes.subarray(start, start + pieceBytes) });
      }
      call.end();
    });
  }

  close(): void {
    this.#isClosed = true;
    for (const connection of this.#connections.values()) this.#drop(connection);
  }

  /** Replaces a connection over gRPC whose member has answered by one that prefers frames. */
  #tryFrames(connection: Connection): void {
    const { address } = connection;
    const nowMs = this.#runtime.clock.monotonicMs();
    if (this.#connections.get(address) !== connection || connection.usesFrames) return;
    if (nowMs < (this.#framesRetryAtMs.get(address) ?? nowMs)) return;
    this.#framesRetryAtMs.set(address, nowMs + framesRetryMs);
    this.#drop(connection);
    this.#open(address, true);
  }

  /** Gives a connection up, so that the next one looks the name up again: a silent member may be back elsewhere behind it. */
  #drop(connection: Connection): void {
    if (this.#connections.get(connection.address) === connection) this.#connections.delete(connection.address);
    connection.end();
  }

  #open(address: string, prefersFrames: boolean): Connection {
    const connection = new Connection({ ...connectionSettings, address, runtime: this.#runtime }, { prefersFrames });
    this.#connections.set(address, connection);
    return connection;
  }
}
