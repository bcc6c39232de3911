import { coordinationpb } from '@flotilla/protocol';
import type { Call } from '@flotilla/rpc/server';
import { type Runtime, repeat, retryPolicies } from '@flotilla/runtime';
import { isBound } from '@flotilla/security';
import { EtcdError, etcdError, grpcCode } from '../etcd-error.ts';
import type { MachineAccess } from './machine-access.ts';

/** The pause before a lost subscription is opened again, and before a check that could not be made is repeated. */
const pauseMs = retryPolicies.outage.backoffMaxMs;
const subscription = coordinationpb.Subscription.encode(coordinationpb.Subscription.create({ accounts: {} }));

/** Checks open watches again whenever users or permissions change. */
export class AccountChanges {
  readonly #machine: Pick<MachineAccess, 'follow'>;
  readonly #runtime: Pick<Runtime, 'logger' | 'timers'>;
  readonly #listeners = new Set<() => void>();
  readonly #closing = new AbortController();
  #stream: ReturnType<MachineAccess['follow']> | undefined;
  #version = 0;

  constructor(machine: Pick<MachineAccess, 'follow'>, runtime: Pick<Runtime, 'logger' | 'timers'>) {
    this.#machine = machine;
    this.#runtime = runtime;
  }

  /** To be read before a caller's permission is checked for the first time, and given to `whileAllowed`. */
  get version(): number {
    return this.#version;
  }

  /**
   * Repeats `check` after each change since `version`, and calls `end` once the check is refused. The error has the code `permissionDenied`,
   * or `unavailable` for a login that has ended, so that the client logs in again. Returns the function that stops the checks.
   */
  whileAllowed(
    call: Call,
    version: number,
    check: () => Promise<unknown>,
    end: (refusal: EtcdError) => void,
  ): () => void {
    if (call.token === undefined && call.identity !== undefined && !isBound(call.identity)) return () => {};
    const recheck = (): void => {
      if (!this.#listeners.has(recheck)) return;
      check().catch((error: unknown) => {
        const refusal = refusalOf(error);
        if (refusal === undefined) this.#runtime.timers.sleep(pauseMs, this.#closing.signal).then(recheck, () => {});
        else if (this.#listeners.delete(recheck)) end(refusal);
      });
    };
    this.#listeners.add(recheck);
    if (this.#stream === undefined) void this.#follow();
    else if (version !== this.#version) recheck();
    return () => this.#listeners.delete(recheck);
  }

  close(): void {
    this.#closing.abort();
    this.#listeners.clear();
    this.#stream?.close();
  }

  /** A subscription begins with the present state, so a change that came before it is not missed. Never rejects. */
  async #follow(): Promise<void> {
    const { signal } = this.#closing;
    await repeat(this.#runtime, { pauseMs, signal }, async () => {
      try {
        this.#stream = this.#machine.follow(subscription);
        while ((await this.#stream.next()) !== undefined) {
          this.#version += 1;
          for (const listener of this.#listeners) listener();
        }
      } catch (error) {
        this.#runtime.logger.debug('changes of users cannot be followed at the moment', { error });
      }
      this.#stream?.close();
    });
  }
}

function refusalOf(error: unknown): EtcdError | undefined {
  if (!(error instanceof EtcdError)) return undefined;
  if (error.code === grpcCode.unauthenticated) return new EtcdError(grpcCode.unavailable, error.message);
  // The second is the refusal of a caller who has not logged in.
  const isRefused = error.code === grpcCode.permissionDenied || error.code === grpcCode.invalidArgument;
  return isRefused ? etcdError('permissionDenied') : undefined;
}
