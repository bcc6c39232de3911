import { schedulerpb } from '@flotilla/protocol';
import {
  type CallContext,
  decodeRequest,
  type ServiceMethod,
  type ServiceStream,
  serveStream,
} from '@flotilla/rpc/server';
import type { SchedulerCore } from '@flotilla/scheduler';
import { callerOf } from '../access/caller.ts';
import type { Sender } from '../access/sender.ts';
import { failureHeader, refuseOtherCluster } from './scheduler-call.ts';

const { regionHeartbeat, tso } = schedulerpb.Scheduler;

/** The scheduler's two endless calls: timestamps, and the heartbeats of one store's regions. */
export class SchedulerStreams {
  readonly #core: SchedulerCore;
  readonly #context: CallContext;
  /** What ends each open stream. */
  readonly #open = new Set<() => void>();

  constructor(core: SchedulerCore, context: CallContext) {
    this.#core = core;
    this.#context = context;
  }

  /** Answers each request with its timestamps, in order; takes the next once the answer before is on its way. */
  tso(): ServiceMethod {
    return serveStream(tso, this.#context, (stream) =>
      this.#exchange(stream, (bytes) => this.answerTso(decodeRequest(tso.requestDeserialize, bytes), callerOf(stream))),
    );
  }

  /**
   * Answers each heartbeat, with an error in the header when it was refused. Orders for regions that the sender leads go
   * out as they are made; one that cannot is in the answer to the region's next heartbeat.
   */
  regionHeartbeat(): ServiceMethod {
    return serveStream(regionHeartbeat, this.#context, async (stream) => {
      let storeId = 0;
      const orders = this.#core.orders.subscribe((order) => {
        if (order.targetPeer?.storeId === storeId) void stream.send(order);
      });
      await this.#exchange(stream, async (bytes) => {
        const request = decodeRequest(regionHeartbeat.requestDeserialize, bytes);
        storeId = request.leader?.storeId ?? storeId;
        return this.#answerHeartbeat(request);
      }).finally(() => orders.unsubscribe());
    });
  }

  /** Ends every stream, so that the server can shut down; clients open new ones elsewhere. */
  drain(): void {
    for (const end of this.#open) end();
  }

  /**
   * Hands requests to `handle` one at a time, in order, and reads on once the answer has been taken: a client that does not read the
   * answers is not read from either. A caller that goes away has ended its stream in the usual manner.
   */
  async #exchange<Response>(
    stream: ServiceStream<Response>,
    handle: (request: Buffer) => Promise<Response>,
  ): Promise<void> {
    const { promise: drained, resolve: end } = Promise.withResolvers<void>();
    const answerAll = async (): Promise<void> => {
      for await (const bytes of stream.requests) {
        if (!this.#open.has(end)) return;
        await stream.send(await handle(bytes));
      }
    };
    this.#open.add(end);
    try {
      await Promise.race([answerAll(), drained]);
    } catch (error) {
      if (!stream.signal.aborted) throw error;
    } finally {
      this.#open.delete(end);
    }
  }

  async answerTso(request: schedulerpb.TsoRequest, sender: Sender | undefined): Promise<schedulerpb.TsoResponse> {
    const { clusterId } = this.#core;
    try {
      refuseOtherCluster(clusterId, request.header);
      const timestamp = await this.#core.timestamps.allocate(request.count, sender?.boundUser);
      return { header: { clusterId, error: undefined }, count: request.count, timestamp };
    } catch (error) {
      return { header: failureHeader(clusterId, error), count: 0, timestamp: undefined };
    }
  }

  #answerHeartbeat(request: schedulerpb.RegionHeartbeatRequest): schedulerpb.RegionHeartbeatResponse {
    const { clusterId } = this.#core;
    const regionId = request.region?.id ?? 0;
    try {
      refuseOtherCluster(clusterId, request.header);
      const result = this.#core.regionHeartbeat(request);
      if (result.type === 'answered') return result.response;
      const error = { type: schedulerpb.ErrorType.UNKNOWN, message: `${result.reason}: ${result.message}` };
      return schedulerpb.RegionHeartbeatResponse.create({ header: { clusterId, error }, regionId });
    } catch (error) {
      return schedulerpb.RegionHeartbeatResponse.create({ header: failureHeader(clusterId, error), regionId });
    }
  }
}
