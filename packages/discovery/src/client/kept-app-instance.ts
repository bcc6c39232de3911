import { stringify } from 'node:querystring';
import { CancelledError, type KeptInstance } from '@flotilla/coordination/directory';
import {
  type CloseOptions,
  type CloseWaits,
  Closing,
  closeOptionCheck,
  type Runtime,
  repeat,
  whenAborted,
} from '@flotilla/runtime';
import { type Instance, instanceStatus } from '../instance.ts';
import type { PeerNetwork } from '../peer/peer-network.ts';
import { resultCode } from '../wire/result-code.ts';
import { askNodes } from './ask-nodes.ts';
import { type DiscoveredInstance, toServiceInfos } from './discovered-instance.ts';
import type { NodeChoice } from './node-choice.ts';

/** The dependencies of a {@link KeptAppInstance}. */
export interface KeptAppInstanceOptions {
  readonly instance: Instance;
  readonly nodes: NodeChoice;
  readonly network: PeerNetwork;
  readonly runtime: Runtime;
  readonly renewMs: number;
  readonly onClose: () => void;
  readonly closeWaits: CloseWaits;
  /** Aborts when the client has closed, which ends a cancel that is still under way. */
  readonly clientClosed: AbortSignal;
}

/** Nodes answer writes at once. */
const callTimeoutMs = 3_000;
/** The pause after all nodes have failed. */
const pauseMs = 1_000;

const checkCloseOptions = closeOptionCheck('registration.close');

/** Keeps an instance registered: renews it, registers it again where it is not known, and changes nodes when one fails. */
export class KeptAppInstance implements KeptInstance {
  readonly info: DiscoveredInstance;
  readonly #options: KeptAppInstanceOptions;
  readonly #form: string;
  readonly #id: string;
  readonly #closing = new AbortController();
  #isRegistered = false;
  #closed: Promise<void> | undefined;

  constructor(options: KeptAppInstanceOptions) {
    this.#options = options;
    const { env, appid, zone, hostname, region, addrs, version, metadata, status } = options.instance;
    const id = { env, appid, zone, hostname };
    this.#id = stringify(id);
    this.#form = stringify({ ...id, region, addrs, version, metadata: JSON.stringify(metadata), status });
    this.info = toServiceInfos([options.instance])[0] as DiscoveredInstance;
  }

  get isRegistered(): boolean {
    return this.#isRegistered;
  }

  /**
   * Registers the instance and goes on in the background.
   *
   * @throws {ConnectionError} when no node answers; nothing goes on then.
   * @throws {ValidationError} when the registry refuses the instance.
   */
  async open(signal: AbortSignal | undefined): Promise<void> {
    const unlisten = whenAborted(signal, () => this.#closing.abort());
    try {
      await this.#ask('register', this.#form);
      this.#isRegistered = true;
    } catch (error) {
      if (signal?.aborted === true)
        throw new CancelledError('registering: the signal aborted', { cause: signal.reason });
      throw error;
    } finally {
      unlisten();
    }
    void this.#keep();
  }

  async close(given?: CloseOptions): Promise<void> {
    const options = checkCloseOptions(given);
    const { closeWaits, instance, runtime } = this.#options;
    if (this.#closed === undefined) {
      this.#closed = this.#cancel();
      closeWaits.follow(this.#closed);
    }
    const what = `the cancel of the instance ${JSON.stringify(instance.hostname)} of ${JSON.stringify(instance.appid)}`;
    await closeWaits.waitOrWarn(this.#closed, Closing.of(runtime, options), what);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #cancel(): Promise<void> {
    this.#closing.abort();
    this.#options.onClose();
    // The cancel is sent after failed renewals too: the nodes may still list the instance.
    this.#isRegistered = false;
    try {
      await this.#ask('cancel', this.#id, this.#options.clientClosed);
      this.#options.closeWaits.noteAnswer();
    } catch (error) {
      const { appid, hostname } = this.#options.instance;
      this.#options.runtime.logger.warn('an instance could not be cancelled: its lease runs out', {
        appid,
        hostname,
        error,
      });
    }
  }

  async #keep(): Promise<void> {
    const { runtime, renewMs } = this.#options;
    const { signal } = this.#closing;
    let waitMs = renewMs;
    await repeat(runtime, { firstPauseMs: renewMs, pauseMs: () => waitMs, signal }, async () => {
      try {
        const code = await this.#ask('renew', this.#id);
        if (code === resultCode.notFound) await this.#ask('register', this.#form);
        this.#isRegistered = true;
        waitMs = renewMs;
      } catch {
        // The lease has two more renewals' time; whoever wants to know asks `isRegistered`.
        this.#isRegistered = this.#isRegistered && waitMs !== pauseMs;
        waitMs = pauseMs;
      }
    });
  }

  /** Asks one node after the other, each once; returns the code of the first answer. */
  async #ask(name: string, body: string, signal: AbortSignal = this.#closing.signal): Promise<number> {
    const { nodes, network } = this.#options;
    return (await askNodes(network, nodes, { name, body, timeoutMs: callTimeoutMs, signal })).code;
  }
}

/** Whether an instance that registers takes requests at once. */
export function statusOf(isReady: boolean): Instance['status'] {
  return isReady ? instanceStatus.ready : instanceStatus.waiting;
}
