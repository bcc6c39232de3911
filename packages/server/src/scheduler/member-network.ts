import { flotillapb } from '@flotilla/protocol';
import { type Message, toWireMessage } from '@flotilla/raft';
import type { Runtime } from '@flotilla/runtime';
import type { MemberNetwork } from '@flotilla/scheduler';
import { openClient } from '@flotilla/security/grpc';
import { type Client, Metadata, status } from '@grpc/grpc-js';
import { MemberFrames } from './member-frames.ts';

/** Bytes of a delivery in one message of its stream. */
const pieceBytes = 1024 * 1024;
/** How long a delivery may take: this, and so much more for each piece. */
const deliveryTimeoutMs = 2000;
const pieceTimeoutMs = 500;

/** Carries messages between members of a scheduler over gRPC, and small ones over frames once a member has answered. */
export class GrpcMemberNetwork implements MemberNetwork {
  readonly #runtime: Pick<Runtime, 'certificates' | 'clock'>;
  readonly #clients = new Map<string, Client>();
  readonly #frames: MemberFrames | undefined;
  #isClosed = false;

  /** Without timers all deliveries go over gRPC. */
  constructor(runtime: Pick<Runtime, 'certificates' | 'clock'> & Partial<Pick<Runtime, 'timers'>>) {
    const { timers } = runtime;
    this.#runtime = runtime;
    this.#frames = timers && new MemberFrames({ ...runtime, timers }, deliveryTimeoutMs + pieceTimeoutMs);
  }

  async send(address: string, clusterId: number, messages: readonly Message[]): Promise<boolean> {
    const wire = messages.map(toWireMessage).filter((message) => message !== undefined);
    const bytes = flotillapb.MemberDelivery.encode({ clusterId, messages: wire });
    const framed = bytes.length <= pieceBytes ? await this.#frames?.send(address, bytes) : undefined;
    if (framed === 'answered') return true;
    if (framed === 'broken') this.#drop(address, this.#clients.get(address));
    if (framed === 'broken' || this.#isClosed) return false;
    const hasArrived = await this.#stream(address, bytes);
    if (hasArrived && !this.#isClosed) this.#frames?.noteReached(address);
    return hasArrived;
  }

  #stream(address: string, bytes: Uint8Array): Promise<boolean> {
    const pieces = Math.ceil(bytes.length / pieceBytes);
    const deadline = this.#runtime.clock.wallMs() + deliveryTimeoutMs + pieces * pieceTimeoutMs;
    const { path, requestSerialize, responseDeserialize } = flotillapb.Members.deliver;
    return new Promise((resolve) => {
      const client = this.#clientOf(address);
      const call = client.makeClientStreamRequest(
        path,
        requestSerialize,
        responseDeserialize,
        new Metadata(),
        { deadline },
        (error) => {
          if (error?.code === status.DEADLINE_EXCEEDED) this.#drop(address, client);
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
    this.#frames?.close();
    for (const client of this.#clients.values()) client.close();
    this.#clients.clear();
  }

  /** Gives up a silent connection, so that the next one looks the name up again: the member may be back elsewhere behind it. */
  #drop(address: string, client: Client | undefined): void {
    if (this.#clients.get(address) !== client) return;
    this.#clients.delete(address);
    client?.close();
  }

  #clientOf(address: string): Client {
    let client = this.#clients.get(address);
    if (client === undefined) {
      client = openClient(address, this.#runtime, {
        'grpc.initial_reconnect_backoff_ms': 100,
        'grpc.max_reconnect_backoff_ms': 1000,
        'grpc.enable_retries': 0,
      });
      this.#clients.set(address, client);
    }
    return client;
  }
}
