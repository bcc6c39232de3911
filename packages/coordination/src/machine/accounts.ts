import { authpb, coordinationpb } from '@flotilla/protocol';
import type { MachineBatch } from '@flotilla/raftstore';
import { withOwnBytes } from '@flotilla/runtime';
import { type TextRange, textRangeOf } from './key-index.ts';
import { MachineError } from './machine-error.ts';
import { accountsKey, roleKey, userKey } from './record-key.ts';

/** The role that may do everything. */
const rootRole = 'root';
/** The user without whom accounts cannot be enabled. */
const rootUser = 'root';

/** The length of a token key that no user has ever been told. Earlier versions made shorter keys, and told them. */
export const secretKeyBytes = 48;

/** Keys up to but without `end`. */
interface KeySpan {
  readonly start: string;
  readonly end: string;
}

/** A user, and since which revision of the accounts a login is still good. */
interface Account {
  readonly user: authpb.User;
  readonly loginRevision: number;
}

/** The accounts as loaded from their records. */
export interface LoadedAccounts {
  readonly state: coordinationpb.AccountsRecord | undefined;
  readonly users: Map<string, Account>;
  readonly roles: Map<string, authpb.Role>;
}

/** The key spans that a user may read and write, each list in order and without overlaps. */
interface Permissions {
  readonly read: readonly KeySpan[];
  readonly write: readonly KeySpan[];
}

const { GrantArea, PermissionType } = authpb;

/**
 * The users and roles of a cluster, and what each may do with the keys of coordination. Source of the rules: etcd.
 *
 * Calls without a caller are never refused: those of nodes, of root's certificate, and of Flotilla's own clients where there are no
 * certificates. A caller who logs in is bound once accounts are enabled, and one who is known by a certificate always is.
 */
export class Accounts {
  #state: coordinationpb.AccountsRecord;
  readonly #users: Map<string, Account>;
  readonly #roles: Map<string, authpb.Role>;
  readonly #permissions = new Map<string, Permissions>();

  constructor(loaded: Partial<LoadedAccounts> = {}) {
    this.#state = loaded.state ?? coordinationpb.AccountsRecord.create({ revision: 1 });
    this.#users = loaded.users ?? new Map();
    this.#roles = loaded.roles ?? new Map();
  }

  get isEnabled(): boolean {
    return this.#state.isEnabled;
  }

  /** Whether nothing was ever changed. */
  get isNew(): boolean {
    return this.#state.revision <= 1 && this.#users.size === 0 && this.#roles.size === 0;
  }

  /** Carries out a change, or refuses it whole. @throws {MachineError} when it is refused. */
  change(change: coordinationpb.AccountChange, batch: MachineBatch): void {
    const { enable, disable, userAdd, userDelete, userChangePassword, userGrantRole, userRevokeRole } = change;
    const { renewTokenKey, roleAdd, roleDelete, roleGrantPermission, roleRevokePermission } = change;
    if (enable !== undefined) this.#enable(enable.tokenKey);
    else if (renewTokenKey !== undefined) {
      if (!this.isEnabled || this.#state.tokenKey.length === secretKeyBytes) return;
      this.#state = { ...this.#state, tokenKey: Uint8Array.from(renewTokenKey.tokenKey) };
    } else if (disable !== undefined) {
      if (!this.isEnabled) return;
      this.#state = { ...this.#state, isEnabled: false };
    } else if (userAdd !== undefined) this.#addUser(userAdd.name, userAdd, batch);
    else if (userDelete !== undefined) this.#deleteUser(userDelete.name, batch);
    else if (userChangePassword !== undefined) {
      const { name, hashedPassword } = userChangePassword;
      const { user } = this.#userOf(name);
      this.#putUser(name, { ...user, password: Buffer.from(hashedPassword) }, batch, true);
    } else if (userGrantRole !== undefined) {
      if (!this.#grantRole(userGrantRole.user, userGrantRole.role, batch)) return;
    } else if (userRevokeRole !== undefined) this.#revokeRole(userRevokeRole.name, userRevokeRole.role, batch);
    else if (roleAdd !== undefined) {
      if (roleAdd.name === '') throw new MachineError('RoleEmpty');
      if (this.#roles.has(roleAdd.name)) throw new MachineError('RoleExists');
      this.#putRole(authpb.Role.create({ name: Buffer.from(roleAdd.name) }), batch);
    } else if (roleDelete !== undefined) this.#deleteRole(roleDelete.role, batch);
    else if (roleGrantPermission !== undefined) {
      const { grant, name, perm } = roleGrantPermission;
      if (grant === undefined) this.#grantPermission(name, perm ?? authpb.Permission.create(), batch);
      else this.#grant(name, grant, batch);
    } else if (roleRevokePermission !== undefined) {
      const { grant, role, key, rangeEnd } = roleRevokePermission;
      if (grant === undefined) this.#revokePermission(role, { key, rangeEnd }, batch);
      else this.#revoke(role, grant, batch);
    } else throw new MachineError('Malformed');
    this.#state = { ...this.#state, revision: this.#state.revision + 1 };
    batch.put(accountsKey, coordinationpb.AccountsRecord.encode(this.#state));
    this.#permissions.clear();
  }

  /** Answers a question about accounts. @throws {MachineError} when it is refused. */
  query(query: coordinationpb.AccountQuery): coordinationpb.AccountAnswer {
    const { isEnabled, revision, tokenKey } = this.#state;
    const answer = { isEnabled, revision };
    const { create } = coordinationpb.AccountAnswer;
    if (query.status !== undefined) return create(answer);
    if (query.userGet !== undefined) return create({ ...answer, names: this.#userOf(query.userGet.name).user.roles });
    if (query.userList !== undefined) return create({ ...answer, names: [...this.#users.keys()].sort(byBytes) });
    if (query.roleGet !== undefined) {
      const { grants, keyPermission } = this.#roleOf(query.roleGet.role);
      return create({ ...answer, permissions: keyPermission, grants });
    }
    if (query.roleList !== undefined) return create({ ...answer, names: [...this.#roles.keys()].sort(byBytes) });
    if (query.login !== undefined) {
      if (!isEnabled) throw new MachineError('AccountsDisabled');
      const record = this.#users.get(query.login.name);
      if (record === undefined || record.user.options?.noPassword === true) throw new MachineError('LoginFailed');
      return create({ ...answer, hashedPassword: record.user.password, tokenKey });
    }
    if (query.tokenKey !== undefined) return create({ ...answer, tokenKey });
    throw new MachineError('Malformed');
  }

  /** The users and roles with their permissions, without passwords. */
  describe(): coordinationpb.AccountsPiece {
    const users = [...this.#users.values()].map(({ loginRevision, user }) => {
      return { user: { ...user, password: noBytes }, loginRevision };
    });
    return { users, roles: [...this.#roles.values()], tokenKey: this.isEnabled ? this.#state.tokenKey : noBytes };
  }

  /** Whether the caller is subject to permission checks. */
  binds(caller: coordinationpb.Caller | undefined): caller is coordinationpb.Caller {
    return caller !== undefined && (this.isEnabled || caller.isCertified);
  }

  /** @throws {MachineError} unless the caller may do everything, or is not bound. */
  checkAdministrator(caller: coordinationpb.Caller | undefined): void {
    const user = this.#identify(caller);
    if (user !== undefined && !this.#isAdministrator(user)) throw new MachineError('PermissionDenied');
  }

  /** @throws {MachineError} for a caller with a certificate to whom nothing of coordination was granted. */
  checkMember(caller: coordinationpb.Caller): void {
    if (!caller.isCertified) return;
    const user = this.#identify(caller);
    if (user === undefined || this.#isAdministrator(user)) return;
    const hasPermission = user.roles.some((role) => (this.#roles.get(role)?.keyPermission.length ?? 0) > 0);
    if (!hasPermission) throw new MachineError('PermissionDenied');
  }

  /** @throws {MachineError} unless `checkAdministrator` passes, or the question is about the caller's own user or role. */
  checkQuery(
    caller: coordinationpb.Caller | undefined,
    { userGet, roleGet, ...other }: coordinationpb.AccountQuery,
  ): void {
    // The port keeps the last two from users.
    if (other.status !== undefined || other.login !== undefined || other.tokenKey !== undefined) return;
    const user = this.#identify(caller);
    const isOwn =
      (userGet !== undefined && userGet.name === caller?.user) ||
      (roleGet !== undefined && user?.roles.includes(roleGet.role) === true);
    if (!isOwn) this.checkAdministrator(caller);
  }

  /** @throws {MachineError} unless the caller may read, or write, all keys of the range, or is not bound. */
  checkRange(caller: coordinationpb.Caller | undefined, kind: keyof Permissions, range: TextRange): void {
    const user = this.#identify(caller);
    if (user === undefined || this.#isAdministrator(user)) return;
    const { start, end } = spanOf(range);
    const isPermitted = this.#permissionsOf(user)[kind].some((span) => span.start <= start && end <= span.end);
    if (!isPermitted) throw new MachineError('PermissionDenied');
  }

  /** The user who calls; `undefined` when nobody needs to be known. @throws {MachineError} for an unknown one. */
  #identify(caller: coordinationpb.Caller | undefined): authpb.User | undefined {
    if (!this.binds(caller)) return undefined;
    if (caller.hasInvalidToken) throw new MachineError('InvalidToken');
    if (caller.user === '') throw new MachineError('UserEmpty');
    const record = this.#users.get(caller.user);
    if (record === undefined && caller.isCertified) throw new MachineError('PermissionDenied');
    // Whoever changes a password, or deletes a user, ends what was logged in with it.
    if (record === undefined || caller.loginRevision < record.loginRevision) throw new MachineError('InvalidToken');
    return record.user;
  }

  #isAdministrator({ roles }: authpb.User): boolean {
    return roles.some((role) => {
      return role === rootRole || this.#roles.get(role)?.grants.some(({ area }) => area === GrantArea.ADMIN) === true;
    });
  }

  #permissionsOf(user: authpb.User): Permissions {
    const name = textOfName(user.name);
    const known = this.#permissions.get(name);
    if (known !== undefined) return known;
    const granted = user.roles.flatMap((role) => this.#roles.get(role)?.keyPermission ?? []);
    const spansFor = (other: authpb.PermissionType): KeySpan[] =>
      merge(
        granted
          .filter(({ permType }) => permType !== other)
          .map(({ key, rangeEnd }) => spanOf(textRangeOf(key, rangeEnd))),
      );
    const permissions = { read: spansFor(PermissionType.WRITE), write: spansFor(PermissionType.READ) };
    this.#permissions.set(name, permissions);
    return permissions;
  }

  #enable(tokenKey: Uint8Array): void {
    if (this.isEnabled) return;
    const root = this.#users.get(rootUser);
    if (root === undefined) throw new MachineError('RootUserMissing');
    if (!root.user.roles.includes(rootRole)) throw new MachineError('RootRoleMissing');
    this.#state = { ...this.#state, isEnabled: true, tokenKey: Uint8Array.from(tokenKey) };
  }

  #addUser(
    name: string,
    request: { hashedPassword: string; options: authpb.UserAddOptions | undefined },
    batch: MachineBatch,
  ): void {
    if (name === '') throw new MachineError('UserEmpty');
    if (this.#users.has(name)) throw new MachineError('UserExists');
    const options = request.options ?? authpb.UserAddOptions.create();
    const user = { name: Buffer.from(name), password: Buffer.from(request.hashedPassword), roles: [], options };
    this.#putUser(name, user, batch, true);
  }

  #deleteUser(name: string, batch: MachineBatch): void {
    if (this.isEnabled && name === rootUser) throw new MachineError('InvalidAccountChange');
    this.#userOf(name);
    this.#users.delete(name);
    batch.delete(userKey(name));
  }

  /** False when the user has the role. */
  #grantRole(name: string, role: string, batch: MachineBatch): boolean {
    const { user } = this.#userOf(name);
    if (role !== rootRole) this.#roleOf(role);
    if (user.roles.includes(role)) return false;
    this.#putUser(name, { ...user, roles: [...user.roles, role].sort(byBytes) }, batch, false);
    return true;
  }

  #revokeRole(name: string, role: string, batch: MachineBatch): void {
    if (this.isEnabled && name === rootUser && role === rootRole) throw new MachineError('InvalidAccountChange');
    const { user } = this.#userOf(name);
    if (!user.roles.includes(role)) throw new MachineError('RoleNotGranted');
    this.#putUser(name, { ...user, roles: user.roles.filter((one) => one !== role) }, batch, false);
  }

  #deleteRole(name: string, batch: MachineBatch): void {
    if (this.isEnabled && name === rootRole) throw new MachineError('InvalidAccountChange');
    this.#roleOf(name);
    this.#roles.delete(name);
    batch.delete(roleKey(name));
    for (const [userName, { user }] of [...this.#users]) {
      if (!user.roles.includes(name)) continue;
      this.#putUser(userName, { ...user, roles: user.roles.filter((role) => role !== name) }, batch, false);
    }
  }

  #grantPermission(name: string, permission: authpb.Permission, batch: MachineBatch): void {
    const role = this.#roleOf(name);
    const others = role.keyPermission.filter((one) => !isSameRange(one, permission));
    const keyPermission = [...others, ownedPermission(permission)].sort(byKey);
    this.#putRole({ ...role, keyPermission }, batch);
  }

  #grant(name: string, { area, permission }: authpb.Grant, batch: MachineBatch): void {
    const role = this.#roleOf(name);
    const grant = { area, permission: permission === undefined ? undefined : ownedPermission(permission) };
    this.#putRole({ ...role, grants: [...role.grants.filter((one) => !isSameGrant(one, grant)), grant] }, batch);
  }

  #revoke(name: string, grant: authpb.Grant, batch: MachineBatch): void {
    const role = this.#roleOf(name);
    const grants = role.grants.filter((one) => !isSameGrant(one, grant));
    if (grants.length === role.grants.length) throw new MachineError('PermissionNotGranted');
    this.#putRole({ ...role, grants }, batch);
  }

  #revokePermission(name: string, range: Pick<authpb.Permission, 'key' | 'rangeEnd'>, batch: MachineBatch): void {
    const role = this.#roleOf(name);
    const keyPermission = role.keyPermission.filter((one) => !isSameRange(one, range));
    if (keyPermission.length === role.keyPermission.length) throw new MachineError('PermissionNotGranted');
    this.#putRole({ ...role, keyPermission }, batch);
  }

  #userOf(name: string): Account {
    const account = this.#users.get(name);
    if (account === undefined) throw new MachineError('UserNotFound');
    return account;
  }

  #roleOf(name: string): authpb.Role {
    const role = this.#roles.get(name);
    if (role === undefined) throw new MachineError('RoleNotFound');
    return role;
  }

  #putUser(name: string, user: authpb.User, batch: MachineBatch, endsLogins: boolean): void {
    const before = this.#users.get(name)?.loginRevision ?? 0;
    const record = { user: withOwnBytes(user), loginRevision: endsLogins ? this.#state.revision + 1 : before };
    this.#users.set(name, record);
    batch.put(userKey(name), coordinationpb.UserRecord.encode(record));
  }

  #putRole(role: authpb.Role, batch: MachineBatch): void {
    const name = textOfName(role.name);
    this.#roles.set(name, withOwnBytes(role));
    batch.put(roleKey(name), authpb.Role.encode(role));
  }
}

/** Names in the order of their bytes, as etcd lists them. */
function byBytes(left: string, right: string): number {
  return Buffer.compare(Buffer.from(left), Buffer.from(right));
}

/** A name as it is in messages about accounts. */
export function textOfName(name: Uint8Array): string {
  return Buffer.from(name).toString('utf8');
}

function isSameRange(left: Pick<authpb.Permission, 'key' | 'rangeEnd'>, right: typeof left): boolean {
  return Buffer.compare(left.key, right.key) === 0 && Buffer.compare(left.rangeEnd, right.rangeEnd) === 0;
}

function isSameGrant(left: authpb.Grant, right: authpb.Grant): boolean {
  const none = authpb.Permission.create();
  return left.area === right.area && isSameRange(left.permission ?? none, right.permission ?? none);
}

/** A permission whose bytes are its own, and not those of the message that it came in. */
function ownedPermission({ permType, key, rangeEnd }: authpb.Permission): authpb.Permission {
  return { permType, key: Uint8Array.from(key), rangeEnd: Uint8Array.from(rangeEnd) };
}

function byKey(left: authpb.Permission, right: authpb.Permission): number {
  return Buffer.compare(left.key, right.key);
}

const noBytes = new Uint8Array(0);

function spanOf({ start, end }: TextRange): KeySpan {
  return { start, end: end ?? `${start}\0` };
}

/** The spans in order, those that touch as one. */
function merge(spans: readonly KeySpan[]): KeySpan[] {
  const merged: KeySpan[] = [];
  for (const span of [...spans].sort((left, right) => (left.start < right.start ? -1 : 1))) {
    const last = merged.at(-1);
    if (last === undefined || last.end < span.start) merged.push(span);
    else if (last.end < span.end) merged[merged.length - 1] = { start: last.start, end: span.end };
  }
  return merged;
}
