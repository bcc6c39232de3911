import { etcdserverpb } from '@flotilla/protocol';
import { type EtcdCall, unaryCall } from './etcd-call.ts';
import type { EtcdSettings } from './etcd-options.ts';

/** The token that stands for user and password, fetched once for all who need it, and again when the server wants another. */
export class EtcdTokens {
  readonly #user: EtcdSettings['user'];
  readonly #authenticate: (call: EtcdCall<string | undefined>) => Promise<string | undefined>;
  #current: Promise<string | undefined> | undefined;

  /** @param authenticate Makes the call in a time of its own, so that one caller's end does not concern the others. */
  constructor(
    user: EtcdSettings['user'],
    authenticate: (call: EtcdCall<string | undefined>) => Promise<string | undefined>,
  ) {
    this.#user = user;
    this.#authenticate = authenticate;
  }

  /** Whether another token can be had at all. */
  get canRenew(): boolean {
    return this.#user !== undefined;
  }

  /** The token; `undefined` without a user, or where the server asks for none. */
  get(): Promise<string | undefined> {
    if (this.#user === undefined) return Promise.resolve(undefined);
    if (this.#current !== undefined) return this.#current;
    const fetched = this.#authenticate(authenticateCall(this.#user.name, this.#user.password));
    this.#current = fetched;
    fetched.catch(() => {
      if (this.#current === fetched) this.#current = undefined;
    });
    return fetched;
  }

  /** Forgets the token that was refused, unless another has taken its place. */
  async invalidate(token: string | undefined): Promise<void> {
    const current = this.#current;
    if (current === undefined) return;
    const held = await current.catch(() => undefined);
    if (held === token && this.#current === current) this.#current = undefined;
  }
}

function authenticateCall(name: string, password: string): EtcdCall<string | undefined> {
  const call = unaryCall(etcdserverpb.Auth.authenticate, { name, password }, { repeatable: true });
  return {
    ...call,
    async start(client, options) {
      const outcome = await call.start(client, options);
      if (outcome.type === 'answered') return { type: 'answered', response: outcome.response.token };
      // A server that has authentication turned off needs no token.
      const isOff = outcome.type === 'refused' && outcome.cause.details.includes('authentication is not enabled');
      return isOff ? { type: 'answered', response: undefined } : outcome;
    },
  };
}
