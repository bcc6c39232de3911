import { authpb, etcdserverpb } from '@flotilla/protocol';
import { type Command, type CommandContext, CommandError, printResult } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { TextTable } from '../text-table.ts';
import { AccountsClient } from './accounts-client.ts';
import { grantedEntriesOf, splitGrantedEntries } from './collection-grant.ts';
import { type GrantedKeys, grantedKeysOf, keysText } from './granted-keys.ts';
import { areas, type RightArguments } from './right-name.ts';
import { withRolesLocked } from './role-lock.ts';

const { Auth } = etcdserverpb;
const { GrantArea, PermissionType } = authpb;

/** `role add`. */
export const addRole: Command<{ readonly role: string }> = async (context, { role }) => {
  const accounts = await AccountsClient.connect(context);
  await accounts.call(Auth.roleAdd, { name: role });
  const next = `\`flotilla role grant ${role} …\` lets it do something`;
  return printResult(context, { role, state: 'added' }, `role ${role} is there; ${next}\n`);
};

/** `role delete`. */
export const deleteRole: Command<{ readonly role: string }> = async (context, { role }) => {
  const accounts = await AccountsClient.connect(context);
  await accounts.call(Auth.roleDelete, { role });
  return printResult(context, { role, state: 'deleted' }, `role ${role} is gone, and nobody has it any more\n`);
};

/** `role grant`: one more right. */
export const grantRight: Command<RightArguments> = async (context, args) => {
  await changeRight(context, args, (granted, wanted) => new Set([...granted, wanted]));
  const granted = describeRight(args);
  return printResult(context, { role: args.role, granted }, `role ${args.role} may ${granted}\n`);
};

/** `role revoke`: one right less. */
export const revokeRight: Command<RightArguments> = async (context, args) => {
  await changeRight(context, args, (granted, unwanted) => {
    if (granted.has(unwanted)) return new Set([...granted].filter((right) => right !== unwanted));
    throw new CommandError(`role ${args.role} was not granted to ${describeRight(args)}`, exitCode.notDone, {
      hint: '`flotilla role list` shows what was granted, and for which keys',
    });
  });
  const revoked = describeRight(args);
  return printResult(
    context,
    { role: args.role, revoked },
    `role ${args.role} may not ${revoked} any more by this grant\n`,
  );
};

/** `role list`: list the roles with their permissions. */
export const roleList: Command<Readonly<Record<never, never>>> = async (context) => {
  const accounts = await AccountsClient.connect(context);
  const { roles: names } = await accounts.call(Auth.roleList, {});
  const roles = await Promise.all(
    names.map(async (role) => ({ role, rights: rightsOf(await accounts.call(Auth.roleGet, { role })) })),
  );
  const table = new TextTable(context.terminal, ['role', 'may', 'of', 'keys'], { freeText: ['keys'] });
  for (const { rights: granted, role } of roles) {
    if (granted.length === 0) table.push(role, 'do nothing');
    for (const [position, { area = '', collection, keys = '', right }] of granted.entries()) {
      table.push(position === 0 ? role : '', right, collection === undefined ? area : `${area} ${collection}`, keys);
    }
  }
  return printResult(context, { roles }, table.toString());
};

type KeyRight = 'read' | 'write';

/** Changes a role's permission on exactly the named keys, or a right that has no keys. */
async function changeRight(
  context: CommandContext,
  args: RightArguments,
  change: <Right>(granted: ReadonlySet<Right>, right: Right) => ReadonlySet<Right>,
): Promise<void> {
  const { area, right, role } = args;
  const accounts = await AccountsClient.connect(context);
  if (right === 'monitor' || right === 'admin') {
    if (area !== undefined) throw new CommandError(`${right} is a permission without keys`, exitCode.usage);
    const grant = { area: right === 'admin' ? GrantArea.ADMIN : GrantArea.MONITOR, permission: undefined };
    const known = await accounts.call(Auth.roleGet, { role });
    const granted = known.grants.some((one) => one.area === grant.area) ? [right] : [];
    return settle(accounts, role, { grant }, change(new Set(granted), right).size > 0);
  }
  if (area === undefined) {
    throw new CommandError(`${right}: of which keys? Expected one of ${areas.join(', ')}`, exitCode.usage);
  }
  const keys = keysOf(args);
  return withRolesLocked(context, accounts, async () => {
    const known = await accounts.call(Auth.roleGet, { role });
    const granted = permissionsIn(area, known).find((one) => isSame(one, keys));
    const wanted = change<KeyRight>(new Set(granted === undefined ? [] : keyRightsOf(granted)), right);
    const perm = { permType: permTypeOf(wanted), ...keys };
    const what = area === 'coordination' ? { perm } : { grant: { area: grantAreas[area], permission: perm } };
    return settle(accounts, role, what, wanted.size > 0);
  });
}

/** The range that the arguments name, as the cluster keeps it. @throws {CommandError} */
function keysOf(args: RightArguments): GrantedKeys {
  const { area, collection, right, role } = args;
  if (area === 'collection') {
    if (collection !== undefined) return grantedEntriesOf(collection, args);
    throw new CommandError('say which collection is meant', exitCode.usage, {
      hint: `its name comes last: ${role} ${right} collection NAME`,
    });
  }
  if (collection === undefined) return grantedKeysOf(args);
  throw new CommandError(`too many arguments: only a collection has a name, and ${area} has none`, exitCode.usage);
}

/** Gives a role a permission, or takes it away. */
async function settle(
  accounts: AccountsClient,
  role: string,
  { grant, perm }: { readonly grant?: authpb.Grant; readonly perm?: authpb.Permission },
  isGranted: boolean,
): Promise<void> {
  if (isGranted) await accounts.call(Auth.roleGrantPermission, { name: role, grant, perm });
  else
    await accounts.call(Auth.roleRevokePermission, {
      role,
      grant,
      key: perm?.key ?? noKey,
      rangeEnd: perm?.rangeEnd ?? noKey,
    });
}

const noKey = new Uint8Array(0);
const grantAreas = {
  raw: GrantArea.RAW,
  transactions: GrantArea.TRANSACTIONS,
  collection: GrantArea.COLLECTIONS,
} as const;

function permissionsIn(area: (typeof areas)[number], { grants, perm }: Known): readonly authpb.Permission[] {
  if (area === 'coordination') return perm;
  return grants.flatMap((grant) => (grant.area === grantAreas[area] ? (grant.permission ?? []) : []));
}

type Known = Pick<etcdserverpb.AuthRoleGetResponse, 'grants' | 'perm'>;

function isSame(left: GrantedKeys, right: GrantedKeys): boolean {
  return Buffer.compare(left.key, right.key) === 0 && Buffer.compare(left.rangeEnd, right.rangeEnd) === 0;
}

function keyRightsOf({ permType }: authpb.Permission): readonly KeyRight[] {
  if (permType === PermissionType.READWRITE) return ['read', 'write'];
  return [permType === PermissionType.READ ? 'read' : 'write'];
}

function permTypeOf(wanted: ReadonlySet<KeyRight>): authpb.PermissionType {
  if (wanted.size === 2) return PermissionType.READWRITE;
  return wanted.has('write') ? PermissionType.WRITE : PermissionType.READ;
}

/** One line of `role list`. */
interface ListedRight {
  readonly right: string;
  readonly area?: string;
  readonly collection?: string;
  readonly keys?: string;
}

/** A role's rights, one for each line of output. */
function rightsOf(known: Known): ListedRight[] {
  const without = known.grants.flatMap(({ area }) => {
    if (area === GrantArea.ADMIN) return { right: 'admin' };
    return area === GrantArea.MONITOR ? { right: 'monitor' } : [];
  });
  const withKeys = areas.flatMap((area) =>
    permissionsIn(area, known).map((permission) => {
      return { right: keyRightsOf(permission).join(', '), area, ...shownKeys(area, permission) };
    }),
  );
  return [...without, ...withKeys];
}

/** A granted range as users wrote it, with its collection if it has one. */
function shownKeys(
  area: RightArguments['area'],
  keys: GrantedKeys,
): { readonly collection?: string; readonly keys: string } {
  const inside = area === 'collection' ? splitGrantedEntries(keys) : undefined;
  return inside === undefined ? { keys: keysText(keys) } : { collection: inside.name, keys: keysText(inside.keys) };
}

function describeRight(args: RightArguments): string {
  const { area = 'raw', right } = args;
  if (right === 'monitor') return 'monitor the cluster';
  if (right === 'admin') return 'do everything';
  const { collection, keys } = shownKeys(area, keysOf(args));
  return `${right} ${keys} of ${collection === undefined ? area : `${area} ${collection}`}`;
}
