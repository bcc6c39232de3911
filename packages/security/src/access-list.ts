import { describeIdentity, type Identity } from './identity.ts';
import { readToken } from './login-token.ts';
import { type Demand, type Grant, type KeyArea, Rights } from './rights.ts';

/** The reason for denying a request, worded for the caller. */
export interface Refusal {
  readonly reason: string;
  /** The rights are not known here yet: another attempt may do better. */
  readonly isTemporary: boolean;
}

/** The data with which login tokens are verified. */
export interface Logins {
  /** The key that signs tokens. Empty while logins are disabled. */
  readonly key: Uint8Array;
  /** For each user the revision of the accounts since which a login is still good. */
  readonly since: ReadonlyMap<string, number>;
}

/** This process's copy of the cluster's permissions. Nodes and root are always allowed everything. */
export class AccessList {
  readonly #listeners = new Set<() => void>();
  #rights: ReadonlyMap<string, Rights> | undefined;
  #logins: Logins = { key: new Uint8Array(0), since: new Map() };

  /** Replaces the users' grants and the data for verifying logins. */
  replace(grants: ReadonlyMap<string, readonly Grant[]>, logins: Logins = this.#logins): void {
    this.#rights = new Map([...grants].map(([name, granted]) => [name, new Rights(granted)]));
    this.#logins = logins;
    for (const listener of this.#listeners) listener();
  }

  /** Calls back after each `replace`, until the returned function is called. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** The user of a login token, or `undefined` if the token is invalid or has expired. */
  userOf(token: string, nowMs: number): Identity | undefined {
    const { key, since } = this.#logins;
    const login = readToken(token, key, nowMs);
    const oldest = since.get(login?.user ?? '');
    return login === undefined || oldest === undefined || login.revision < oldest
      ? undefined
      : { type: 'user', name: login.user };
  }

  /** The reason why an identity does not meet a demand, or `undefined` if it does. */
  refusalOf(identity: Identity, demand: Demand): Refusal | undefined {
    if (!isBound(identity)) return undefined;
    if (this.#rights === undefined) {
      return { reason: 'this process does not know yet what users may do: try again', isTemporary: true };
    }
    if (this.#rights.get(identity.name)?.allow(demand) === true) return undefined;
    const reason = `${describeIdentity(identity)} may not ${wordsOf(demand)}: \`flotilla role grant\` allows it`;
    return { reason, isTemporary: false };
  }
}

/** Whether an identity is restricted to its grants. */
export function isBound(identity: Identity): identity is Extract<Identity, { type: 'user' }> {
  return identity.type === 'user' && identity.name !== 'root';
}

const areaWords: Readonly<Record<KeyArea, string>> = {
  raw: 'keys',
  transactions: 'keys of transactions',
  coordination: 'keys of coordination',
  collections: 'keys of collections',
};

function wordsOf(demand: Demand): string {
  switch (demand.type) {
    case 'admin':
      return 'administer the cluster';
    case 'monitor':
      return 'monitor the cluster';
    case 'membership':
      return 'do anything here';
    case 'area':
      return `use ${areaWords[demand.area]}`;
    case 'keys':
      return `${demand.access} these ${areaWords[demand.area]}`;
  }
}
