import { coordinationpb, etcdserverpb } from '@flotilla/protocol';
import { type Call, type ServedMethod, unary } from '@flotilla/rpc/server';
import type { Audit } from '@flotilla/security';
import { etcdError } from '../etcd-error.ts';
import { nameOf } from '../front/guarded-method.ts';
import { MachineCalls, type ServiceContext } from '../machine/machine-calls.ts';
import { newTokenKey } from '../machine/token-key.ts';

const { Auth } = etcdserverpb;
/** The work factor of password hashes. Source: etcd. */
const bcryptCost = 10;
/** bcrypt knows no more of a password than this many bytes. */
const mostPasswordBytes = 72;

/** etcd's service `Auth`. Passwords are hashed here: the log has hashes alone. */
export function createAuthService(context: ServiceContext, audit: Audit): ServedMethod[] {
  const calls = new MachineCalls(context);
  const change = async (call: Call, account: Partial<coordinationpb.AccountChange>) => {
    const answer = await calls.command(call, { account: coordinationpb.AccountChange.create(account) }, 'account');
    audit.note('change of users', nameOf(call), describeChange(account));
    return { header: calls.headerOf(answer) };
  };
  const ask = async (call: Call, account: Partial<coordinationpb.AccountQuery>, who?: 'survivor') => {
    const answer = await calls.query(call, { account: coordinationpb.AccountQuery.create(account) }, 'account', who);
    return { ...answer, header: calls.headerOf(answer) };
  };
  return [
    unary(Auth.authenticate, async ({ name, password }, call) => {
      // A snapshot without a majority needs a login too. A member that knows of a later password refuses the token.
      const { header, hashedPassword, ...rest } = await ask(call, { login: { name } }, 'survivor');
      const { verify } = await loadBcrypt();
      const isRight = await verify(passwordOf(password), hashedPassword);
      audit.note(isRight ? 'login' : 'refusal', `user ${name}`, isRight ? {} : { reason: 'the password is wrong' });
      if (!isRight) throw etcdError('loginFailed');
      return { header, token: context.tokens.issue(name, rest) };
    }),
    unary(Auth.authStatus, async (status, call) => {
      const { header, isEnabled, revision } = await ask(call, { status });
      return { header, enabled: isEnabled, authRevision: BigInt(revision) };
    }),
    unary(Auth.authEnable, async (_request, call) => change(call, { enable: { tokenKey: newTokenKey() } })),
    unary(Auth.authDisable, (disable, call) => change(call, { disable })),
    unary(Auth.userAdd, async (request, call) => {
      if (request.name === '') throw etcdError('userEmpty');
      const hasPassword = request.options?.noPassword !== true;
      const hashedPassword =
        request.hashedPassword !== '' || !hasPassword ? request.hashedPassword : await hashOf(request.password);
      return change(call, { userAdd: { ...request, password: '', hashedPassword } });
    }),
    unary(Auth.userGet, async (userGet, call) => {
      const { header, names } = await ask(call, { userGet });
      return { header, roles: names };
    }),
    unary(Auth.userList, async (userList, call) => {
      const { header, names } = await ask(call, { userList });
      return { header, users: names };
    }),
    unary(Auth.userDelete, (userDelete, call) => change(call, { userDelete })),
    unary(Auth.userChangePassword, async (request, call) => {
      const hashedPassword = request.hashedPassword === '' ? await hashOf(request.password) : request.hashedPassword;
      return change(call, { userChangePassword: { ...request, password: '', hashedPassword } });
    }),
    unary(Auth.userGrantRole, (userGrantRole, call) => change(call, { userGrantRole })),
    unary(Auth.userRevokeRole, (userRevokeRole, call) => change(call, { userRevokeRole })),
    unary(Auth.roleAdd, (roleAdd, call) => change(call, { roleAdd })),
    unary(Auth.roleGet, async (roleGet, call) => {
      const { header, grants, permissions } = await ask(call, { roleGet });
      return { header, perm: permissions, grants };
    }),
    unary(Auth.roleList, async (roleList, call) => {
      const { header, names } = await ask(call, { roleList });
      return { header, roles: names };
    }),
    unary(Auth.roleDelete, (roleDelete, call) => change(call, { roleDelete })),
    unary(Auth.roleGrantPermission, (roleGrantPermission, call) => change(call, { roleGrantPermission })),
    unary(Auth.roleRevokePermission, (roleRevokePermission, call) => change(call, { roleRevokePermission })),
  ];
}

/** Describes an account change for the log: its kind and its subject, without keys or passwords. */
function describeChange(account: Partial<coordinationpb.AccountChange>): Readonly<Record<string, unknown>> {
  const [change = '', request = {}] = Object.entries(account).find(([, value]) => value !== undefined) ?? [];
  const { name, role, user } = request as { readonly name?: string; readonly role?: string; readonly user?: string };
  return {
    change,
    ...(user === undefined ? {} : { user }),
    ...(name === undefined ? {} : { name }),
    ...(role === undefined ? {} : { role }),
  };
}

/** Loaded at the first password, so that a node starts on a platform for which npm has not installed this library's binary. */
function loadBcrypt(): Promise<typeof import('@node-rs/bcrypt')> {
  return import('@node-rs/bcrypt');
}

async function hashOf(password: string): Promise<string> {
  const { hash } = await loadBcrypt();
  return hash(passwordOf(password), { cost: bcryptCost, version: '2a' });
}

function passwordOf(password: string): Uint8Array {
  return Buffer.from(password).subarray(0, mostPasswordBytes);
}
