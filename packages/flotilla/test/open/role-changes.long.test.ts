import { authpb, etcdserverpb } from '@flotilla/protocol';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { AccountsClient } from '../../../../apps/cli/src/account/accounts-client.ts';
import { addRole, grantRight, revokeRight } from '../../../../apps/cli/src/account/role-commands.ts';
import { withRolesLocked } from '../../../../apps/cli/src/account/role-lock.ts';
import type { CommandContext } from '../../../../apps/cli/src/command-context.ts';
import { MemoryTerminal } from '../../../../apps/cli/test/memory-terminal.ts';
import { startNode } from '../databases.ts';

const { AlarmRequestAlarmAction: AlarmAction, AlarmType, Auth, Lease, Maintenance } = etcdserverpb;
const runtime = createSystemRuntime({ logger: silentLogger });
const rights = (['read', 'write'] as const).map((right) => ({
  role: 'shop',
  right,
  area: 'raw' as const,
  prefix: 'a',
}));

/** A node with the role `shop`. Commands in one process go in step, so that both would read before either writes. */
async function start() {
  const context = {
    ...{
      runtime,
      secured: async () => runtime,
      linked: async () => runtime,
      terminal: new MemoryTerminal(),
      interrupt: new AbortController().signal,
    },
    options: { scheduler: (await startNode()).addresses.scheduler, timeoutMs: 60_000 },
  } as unknown as CommandContext;
  await addRole(context, { role: 'shop' });
  const accounts = await AccountsClient.connect(context);
  const granted = async () => {
    const { grants } = await accounts.call(Auth.roleGet, { role: 'shop' });
    return grants.map(({ permission }) => permission?.permType);
  };
  return { accounts, context, granted };
}

test('grants and revocations that run side by side all take effect', async () => {
  const { accounts, context, granted } = await start();
  for (let round = 0; round < 3; round += 1) {
    await Promise.all(rights.map((right) => grantRight(context, right)));
    expect(await granted()).toEqual([authpb.PermissionType.READWRITE]);
    await Promise.all(rights.map((right) => revokeRight(context, right)));
    expect(await granted()).toEqual([]);
  }
  expect((await accounts.call(Lease.leaseLeases, {})).leases).toEqual([]);
});

test('under an alarm a right can be revoked, and a change that meets another fails', async () => {
  const { accounts, context, granted } = await start();
  for (const right of rights) await grantRight(context, right);
  await accounts.call(Maintenance.alarm, { action: AlarmAction.ACTIVATE, alarm: AlarmType.NOSPACE });
  const overtaken = withRolesLocked(context, accounts, async () => {
    for (const right of rights) await revokeRight(context, right);
  });
  await expect(overtaken).rejects.toThrow('one change may have undone another');
  expect(await granted()).toEqual([]);
});
