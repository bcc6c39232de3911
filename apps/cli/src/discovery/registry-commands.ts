import {
  createDiscoveryClient,
  type Instance,
  instanceStatus,
  PeerClient,
  RegistryOperator,
} from '@flotilla/discovery/client';
import { firstAborted } from '@flotilla/runtime';
import { type Command, type CommandContext, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { describeFailure } from '../failure.ts';
import { TextTable } from '../text-table.ts';

/** Selects the registry and the scope within it. */
export interface RegistryArguments {
  readonly registry: readonly string[];
  readonly env: string;
  readonly zone: string;
}

/** Which apps to show. */
export interface AppsArguments extends RegistryArguments {
  readonly allEnvs?: boolean | undefined;
}

/** `discovery apps`: the apps, with how many instances they have. */
export const apps: Command<AppsArguments> = (context, args) =>
  withOperator(context, args, async (operator) => {
    const shown = (await operator.instances()).filter(({ env }) => args.allEnvs === true || env === args.env);
    const found = Map.groupBy(shown, ({ env, appid }) => JSON.stringify([env, appid]));
    const rows = [...found.values()].map((list) => ({
      env: list[0]?.env ?? '',
      app: list[0]?.appid ?? '',
      ready: list.filter(({ status }) => status === instanceStatus.ready).length,
      instances: list.length,
      zones: [...new Set(list.map(({ zone }) => zone))].sort(),
    }));
    rows.sort((left, right) => (`${left.env} ${left.app}` < `${right.env} ${right.app}` ? -1 : 1));
    await print(context, ['env', 'app', 'ready', 'instances', 'zones'], rows);
    return exitCode.ok;
  });

/** Whose instances to show. */
export interface InstancesArguments extends RegistryArguments {
  readonly app: string;
}

/** `discovery instances APP`: the instances of an app. */
export const instances: Command<InstancesArguments> = (context, args) =>
  withOperator(context, args, async (operator) => {
    const all = await operator.instances();
    const found = all.filter(({ env, appid }) => env === args.env && appid === args.app);
    const rows = found.map((instance) => ({
      zone: instance.zone,
      hostname: instance.hostname,
      status: statusText(instance),
      addresses: instance.addrs,
      renewed: new Date(Number(instance.renewTimestamp / 1_000_000n)).toISOString(),
      version: instance.version,
      metadata: instance.metadata,
    }));
    rows.sort((left, right) => (`${left.zone} ${left.hostname}` < `${right.zone} ${right.hostname}` ? -1 : 1));
    await print(context, ['zone', 'hostname', 'status', 'addresses', 'renewed', 'version', 'metadata'], rows);
    return rows.length === 0 ? exitCode.notFound : exitCode.ok;
  });

/** `discovery nodes`: the nodes of the registry. */
export const nodes: Command<RegistryArguments> = (context, args) =>
  withOperator(context, args, async (operator) => {
    const rows = (await operator.nodes()).map(({ isLost, ...node }) => ({
      ...node,
      state: isLost === undefined ? 'in another zone' : isLost ? 'does not answer' : 'answers',
    }));
    rows.sort((left, right) => (`${left.zone} ${left.address}` < `${right.zone} ${right.address}` ? -1 : 1));
    await print(context, ['zone', 'address', 'hostname', 'state'], rows);
    return exitCode.ok;
  });

/** An instance to register. */
export interface RegisterArguments extends RegistryArguments {
  readonly app: string;
  readonly hostname: string;
  readonly addrs: readonly string[];
  readonly metadata: Readonly<Record<string, string>>;
}

/** `discovery register APP HOSTNAME ADDRESS`: registers an instance and keeps it registered until Ctrl-C. */
export const register: Command<RegisterArguments> = async (context, args) => {
  const { interrupt: signal, terminal, options, secured } = context;
  const { registry, env, zone, app, hostname, metadata } = args;
  const addrs = args.addrs.map((addr) => (addr.includes('://') ? addr : `grpc://${addr}`));
  const client = createDiscoveryClient({ nodes: registry, env, zone, runtime: await secured() });
  try {
    const instance = { name: app, instanceId: hostname, address: args.addrs[0] ?? '', addrs, metadata };
    const { info } = await client.register(instance, { signal }).catch((error) => refuse(error, registry));
    await terminal.write(options.json ? `${JSON.stringify(info)}\n` : `registered ${app}/${hostname} in ${zone}\n`);
    await firstAborted(signal);
  } finally {
    // Taken out here, so that whoever watches hears of it before this program has ended.
    await client.close();
  }
  signal.throwIfAborted();
  return exitCode.ok;
};

/** An instance to take out. */
export interface CancelArguments extends RegistryArguments {
  readonly app: string;
  readonly hostname: string;
}

/** `discovery cancel APP HOSTNAME`: takes an instance out. */
export const cancel: Command<CancelArguments> = (context, args) =>
  withOperator(context, args, async (operator) => {
    await operator.cancel({ ...args, appid: args.app });
    return exitCode.ok;
  });

/** The changes to an instance. */
export interface SetArguments extends CancelArguments {
  readonly status?: 'ready' | 'waiting' | 'own' | undefined;
  readonly lasting?: boolean | undefined;
  readonly metadata: Readonly<Record<string, string>>;
}

/** `discovery set APP HOSTNAME`: changes status or metadata of an instance. */
export const set: Command<SetArguments> = (context, args) =>
  withOperator(context, args, async (operator) => {
    const id = { ...args, appid: args.app };
    const metadata = Object.keys(args.metadata).length === 0 ? undefined : args.metadata;
    const status = args.status === undefined || args.status === 'own' ? undefined : instanceStatus[args.status];
    if (args.status === undefined && metadata === undefined) {
      throw new CommandError('nothing to set: give --status or --metadata', exitCode.usage);
    }
    const isWord = args.status === 'own' || args.lasting === true;
    if (isWord && args.status !== undefined) await operator.override(id, status);
    const change = { status: isWord ? undefined : status, metadata };
    if (change.status !== undefined || metadata !== undefined) await operator.set(id, change);
    return exitCode.ok;
  });

async function withOperator(
  { secured, options, interrupt }: CommandContext,
  { registry }: RegistryArguments,
  work: (operator: RegistryOperator) => Promise<number>,
): Promise<number> {
  const runtime = await secured();
  const network = new PeerClient(runtime);
  const { timeoutMs } = options;
  try {
    return await work(new RegistryOperator({ nodes: registry, network, runtime, timeoutMs, signal: interrupt }));
  } catch (error) {
    return refuse(error, registry);
  } finally {
    network.close();
  }
}

/** Rethrows a failure. If no node answers, the hint points to the registry's nodes rather than to stores. */
function refuse(error: unknown, registry: readonly string[]): never {
  const { message, exitCode: code } = describeFailure(error);
  if (code !== exitCode.unavailable) throw error;
  const hint = `is flotilla-discovery running at ${registry.join(' or ')}? --registry HOST:PORT says where its nodes are`;
  throw new CommandError(message, code, { cause: error, hint });
}

function statusText({ status, override }: Instance): string {
  const text = status === instanceStatus.ready ? 'ready' : 'waiting';
  return override?.status === undefined ? text : `${text}, by an operator`;
}

async function print<Row extends object>(
  { terminal, options }: CommandContext,
  names: readonly (keyof Row & string)[],
  rows: readonly Row[],
): Promise<void> {
  if (options.json) {
    for (const row of rows) await terminal.write(`${JSON.stringify(row)}\n`);
    return;
  }
  const table = new TextTable(terminal, names, { freeText: ['metadata'] });
  for (const row of rows) table.push(...names.map((name) => cellOf(row[name])));
  await terminal.write(table.toString());
}

function cellOf(value: unknown): string {
  if (Array.isArray(value)) return value.map(plain).join(' ');
  if (typeof value !== 'object' || value === null) return plain(value);
  return Object.entries(value)
    .map(([key, text]) => `${plain(key)}=${plain(text)}`)
    .join(' ');
}

/** Formats registered data as plain text that cannot control the terminal. */
function plain(value: unknown): string {
  return String(value).replace(/\p{Cc}/gu, ' ');
}
