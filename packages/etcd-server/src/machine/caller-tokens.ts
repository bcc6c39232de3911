import { coordinationpb } from '@flotilla/protocol';
import type { Call } from '@flotilla/rpc/server';
import type { Runtime } from '@flotilla/runtime';
import { isBound, issueToken, type Login, readToken } from '@flotilla/security';
import { etcdError } from '../etcd-error.ts';
import type { MachineAccess } from './machine-access.ts';
import { decodeAnswer } from './machine-answer.ts';
import { tokenKeyQuery } from './token-key.ts';

/** A login is good for this long; clients that keep their password log in again by themselves. */
const lifetimeMs = 24 * 3_600_000;
/** Checked tokens that are remembered, so that most calls cost a look-up. */
const rememberedTokens = 1_000;
/** A remembered token is checked again after this time, because the key may have been replaced. */
const rememberedMs = 2_000;

/** The anonymous caller: the encoded default of `Caller`. */
const anonymous = new Uint8Array(0);

/**
 * Issues and verifies login tokens. A token holds its user and its expiry, signed with a key that all members share, so
 * any member accepts the tokens of another.
 */
export class CallerTokens {
  readonly #machine: MachineAccess;
  readonly #clock: Runtime['clock'];
  readonly #known = new Map<string, { readonly login: Login; readonly untilMs: number }>();

  constructor(machine: MachineAccess, clock: Runtime['clock']) {
    this.#machine = machine;
    this.#clock = clock;
  }

  /** A token for a user whose password was right. */
  issue(user: string, { revision, tokenKey }: Pick<coordinationpb.AccountAnswer, 'revision' | 'tokenKey'>): string {
    return issueToken({ user, revision, expiryMs: this.#clock.wallMs() + lifetimeMs }, tokenKey);
  }

  /**
   * The encoded caller for the machine; `undefined` for nodes and for root's certificate. The machine, which has the
   * accounts, checks the permissions. A token takes precedence over a certificate: a caller who logs in means to act as
   * that user.
   */
  async callerOf({
    commonName,
    identity,
    token,
  }: Pick<Call, 'commonName' | 'identity' | 'token'>): Promise<Uint8Array | undefined> {
    const isCertified = identity !== undefined && isBound(identity);
    if (token === undefined) {
      if (isCertified) return callerBytes({ user: identity.name, loginRevision: Number.MAX_SAFE_INTEGER, isCertified });
      // As in etcd, the name binds the caller only while accounts are enabled.
      if (commonName !== undefined) return callerBytes({ user: commonName, loginRevision: Number.MAX_SAFE_INTEGER });
      return identity === undefined ? anonymous : undefined;
    }
    const login = await this.#loginOf(token);
    if (login === undefined) return callerBytes({ hasInvalidToken: true, isCertified });
    return callerBytes({ user: login.user, loginRevision: login.revision, isCertified });
  }

  /** The user that a token belongs to. @throws {EtcdError} when the cluster has not issued the token. */
  async userOf(token: string): Promise<string> {
    const login = await this.#loginOf(token);
    if (login === undefined) throw etcdError('invalidToken');
    return login.user;
  }

  async #loginOf(token: string): Promise<Login | undefined> {
    const known = this.#known.get(token);
    if (known !== undefined && known.untilMs > this.#clock.monotonicMs()) return known.login;
    const login = await this.#check(token);
    if (login === undefined) return undefined;
    if (this.#known.size >= rememberedTokens) this.#known.clear();
    this.#known.set(token, { login, untilMs: this.#clock.monotonicMs() + rememberedMs });
    return login;
  }

  async #check(token: string): Promise<Login | undefined> {
    const loginBy = (answer: Uint8Array | undefined) =>
      answer && readToken(token, decodeAnswer(answer).account?.tokenKey ?? anonymous, this.#clock.wallMs());
    // This store's replica answers without a leader, as serializable reads need, but may not have the newest key yet.
    return loginBy(await this.#machine.readHere(tokenKeyQuery)) ?? loginBy(await this.#machine.read(tokenKeyQuery));
  }
}

function callerBytes(caller: Partial<coordinationpb.Caller>): Uint8Array {
  return coordinationpb.Caller.encode(coordinationpb.Caller.create(caller));
}
