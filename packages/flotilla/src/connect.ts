import { namingCaller, resolveRawClientConfig } from '@flotilla/client';
import { createSystemRuntime, type Milliseconds, optionCheck, type Runtime, silentLogger } from '@flotilla/runtime';
import { defaultGrpcSchedulerClientConfig, GrpcSchedulerClient, refuseOlderCluster } from '@flotilla/scheduler-client';
import { CertificateFiles, findUser } from '@flotilla/security';
import { checkName, type NameOption } from './client-name.ts';
import type { Database } from './database.ts';
import { databaseOver, type WaitOption } from './database-over.ts';
import { checkObserveOptions, type ObserveOptions, observeOptions } from './observe-options.ts';
import { retryableIfUnreached } from './unreached-scheduler.ts';

/** How a cluster is reached. */
export interface ConnectOptions extends NameOption, ObserveOptions, WaitOption {
  /** Directory of the user's certificates, for a cluster with TLS: `ca.crt`, and `root.crt` and `root.key`, or those of another user. */
  readonly certs?: string | undefined;
  /** Whose certificate of that directory is used. Unless given, that of root, or the only one that is there. */
  readonly user?: string | undefined;
  /** The timeout for connecting, and the default timeout of calls. Defaults to 10,000 ms. */
  readonly timeoutMs?: Milliseconds | undefined;
  /** Gives up connecting. */
  readonly signal?: AbortSignal | undefined;
}

const defaultAddress = '127.0.0.1:7400';
const checkOptions = optionCheck<ConnectOptions>('connect', {
  name: true,
  certs: true,
  user: true,
  maxWaitMs: true,
  timeoutMs: true,
  signal: true,
  ...observeOptions,
});

/**
 * Connects to a cluster by the address of its scheduler, `host:port`, or by several of them. Without an argument that is `127.0.0.1:7400`.
 *
 * @throws {SchedulerError} with code `unavailable` when none of them answers in time, `denied` when one of the two does not know the other.
 * @throws {TypeError} for an address that is `undefined`, and for an unknown option.
 * @throws {CertificateError} when the certificates cannot be used.
 */
export async function connect(
  ...args: [] | [address: string | readonly string[], options?: ConnectOptions | undefined]
): Promise<Database> {
  const [address, given = {}] = args.length === 0 ? [defaultAddress] : args;
  if (typeof address !== 'string' && !Array.isArray(address)) {
    throw new TypeError(
      `the address must be a string or an array, as in connect('${defaultAddress}', options); got ${typeof address}`,
    );
  }
  const options = checkOptions(given);
  checkName(options);
  const { certs, maxWaitMs, user } = options;
  checkObserveOptions(options);
  resolveRawClientConfig({ maxWaitMs });
  const endpoints = typeof address === 'string' ? address.split(',').map((each) => each.trim()) : [...address];
  const world = createSystemRuntime({ logger: silentLogger, clientName: options.name });
  const certificates =
    certs === undefined
      ? undefined
      : await CertificateFiles.open({ directory: certs, name: user ?? (await findUser(certs)) }, world);
  return connectOver(endpoints, { ...world, certificates }, options, () => certificates?.close());
}

/** Connects with checked options. `release` frees what the runtime holds, after a failure or when the database closes. */
export async function connectOver(
  endpoints: readonly string[],
  runtime: Runtime,
  options: ConnectOptions,
  release: () => void,
): Promise<Database> {
  const { maxWaitMs, timeoutMs = 10_000, signal } = options;
  const connecting = GrpcSchedulerClient.connect({
    endpoints,
    runtime,
    config: {
      connectTimeoutMs: timeoutMs,
      // One attempt at a member that hangs must leave the call time to ask another member.
      requestTimeoutMs: Math.min(timeoutMs, defaultGrpcSchedulerClientConfig.requestTimeoutMs),
    },
    ...(signal === undefined ? {} : { signal }),
  }).catch((error: unknown) => {
    release();
    throw retryableIfUnreached(error);
  });
  const schedulerClient = await namingCaller(connecting);
  const close = async (): Promise<void> => {
    release();
    await schedulerClient.close();
  };
  await refuseOlderCluster(schedulerClient, signal).catch(async (error: unknown) => {
    await close();
    throw error;
  });
  return databaseOver(
    { runtime, schedulerClient },
    { maxWaitMs, timeoutMs, observe: options, schedulers: endpoints, close },
  );
}
