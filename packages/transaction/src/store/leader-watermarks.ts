import type { StoreChannels } from '@flotilla/client';
import { createStoreChannels, type RoutingOptions } from '@flotilla/client/routing';
import type { WatermarkSource } from '@flotilla/mvcc';
import { flotillapb, type kvrpcpb } from '@flotilla/protocol';
import { routingConfigOf } from '@flotilla/txn-client';

type Options = Pick<RoutingOptions, 'channels' | 'runtime' | 'schedulerClient'>;

/** Asks the leaders on other stores for watermarks, with the store's own identity. */
export class LeaderWatermarks implements WatermarkSource {
  readonly #options: Options;
  readonly #closing = new AbortController();
  /** Made at the first question, which never comes in a cluster without nearby reads. */
  #channels: StoreChannels | undefined;

  constructor(options: Options) {
    this.#options = options;
  }

  async ask(request: kvrpcpb.WatermarkRequest, timeoutMs: number): Promise<kvrpcpb.WatermarkResponse | undefined> {
    const { signal } = this.#closing;
    const storeId = request.context?.peer?.storeId;
    if (signal.aborted || storeId === undefined) return undefined;
    this.#channels ??= this.#options.channels ?? createStoreChannels({ ...this.#options, config: routingConfigOf() });
    const { kvWatermark } = flotillapb.Transactions;
    const outcome = await this.#channels.attempt(storeId, kvWatermark, request, signal, timeoutMs);
    return outcome.type === 'answered' ? outcome.response : undefined;
  }

  close(): void {
    this.#closing.abort(new Error('the store is closed'));
    this.#channels?.close();
  }
}
