import { onceAborted, type Random, type Runtime } from '@flotilla/runtime';
import { credentials } from '@grpc/grpc-js';
import { throwIfCancelled } from '../../cancellation.ts';
import { ValidationError } from '../../coordination-error.ts';
import type { InstanceFeeds } from '../instance-feed.ts';
import type { ConnectionOptions } from '../registry-options.ts';
import { createMemberPicker, LoadBalanceStrategy } from './balancing-strategy.ts';
import type { MemberPicker } from './member.ts';
import { defaultOutlierRules, OutlierDetector } from './outlier-detector.ts';
import { ServiceChannel } from './service-channel.ts';

/** Makes the picker of a strategy for a service. */
export type CreatePicker = (strategy: LoadBalanceStrategy, random: Random, name: string) => MemberPicker;

/** The channels of one registry. */
export class ServiceChannels {
  readonly #feeds: InstanceFeeds;
  readonly #runtime: Runtime;
  readonly #createPicker: CreatePicker;
  readonly #channels = new Set<ServiceChannel>();
  #opened = 0;

  /** @param createPicker Makes the picker of a strategy, where a registry has its own idea of one. */
  constructor(feeds: InstanceFeeds, runtime: Runtime, createPicker: CreatePicker = createMemberPicker) {
    this.#feeds = feeds;
    this.#runtime = runtime;
    this.#createPicker = createPicker;
  }

  /** @throws {ValidationError} with code `validation` for an unknown strategy. */
  open(name: string, strategy: LoadBalanceStrategy, options: ConnectionOptions): ServiceChannel {
    const { signal, query = {}, zone, stickyHeader = 'x-sticky-key', outliers = {}, channelOptions = {} } = options;
    throwIfCancelled(signal, 'connecting to a service');
    if (!Object.values(LoadBalanceStrategy).includes(strategy)) {
      throw new ValidationError(`strategy: must be one of ${Object.values(LoadBalanceStrategy).join(', ')}`);
    }
    const { clock, random } = this.#runtime;
    this.#opened += 1;
    const picker = this.#createPicker(strategy, random.fork(`channel ${this.#opened} of ${name}`), name);
    const detector = new OutlierDetector({ ...defaultOutlierRules, ...outliers }, clock);
    const { feed, release } = this.#feeds.use(name);
    const close = (): void => channel.close();
    const channel: ServiceChannel = new ServiceChannel({
      name,
      strategy,
      context: { feed, query, runtime: this.#runtime, picker, detector, zone, stickyHeader },
      credentials: options.credentials ?? credentials.createInsecure(),
      // A proxy for the internet would be asked for the service's name.
      channelOptions: { 'grpc.enable_http_proxy': 0, ...channelOptions },
      onClose: () => {
        signal?.removeEventListener('abort', close);
        this.#channels.delete(channel);
        release();
      },
    });
    this.#channels.add(channel);
    onceAborted(signal, close);
    return channel;
  }

  close(): void {
    for (const channel of [...this.#channels]) channel.close();
  }
}
