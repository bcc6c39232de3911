import { openSharedDirectory } from '@flotilla/embedded/shared';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import type { NameOption } from './client-name.ts';
import type { Database } from './database.ts';
import type { DatabaseArchive } from './database-archive.ts';
import { databaseOver, type WaitOption } from './database-over.ts';
import type { MachinesOption } from './machines-option.ts';
import type { WaitLimits } from './node-wait.ts';
import type { ObserveOptions } from './observe-options.ts';
import { refuseUnsetArchive } from './unset-archive.ts';
import { applyLifetime, type LifetimeOption } from './version-lifetime.ts';

/** A process that has waited this long for a holder gets a warning. */
const warnAfterMs = 10_000;

/** Opens a directory that other processes may have open too. `timeoutMs` is the default timeout of calls. */
export async function openShared(
  path: string,
  options: MachinesOption &
    NameOption &
    WaitLimits &
    WaitOption &
    ObserveOptions &
    LifetimeOption & { readonly hold?: boolean | undefined },
  timeoutMs: number,
  archive?: DatabaseArchive,
): Promise<Database> {
  const { hold = true, signal } = options;
  const runtime = createSystemRuntime({ logger: silentLogger, clientName: options.name });
  const warning = hold ? undefined : runtime.timers.after(warnAfterMs, () => warnOfWait(path));
  const directory = await openSharedDirectory(path, {
    role: hold ? 'peer' : 'client',
    runtime,
    archive,
    signal,
    machines: options.machines,
    versionLifetimeMs: options.versionLifetimeMs,
    timeoutMs,
    openTimeoutMs: hold ? timeoutMs : (options.timeoutMs ?? Number.POSITIVE_INFINITY),
  }).finally(() => warning?.cancel());
  await refuseUnsetArchive(options, directory.reach, directory.close);
  await applyLifetime(options, directory.reach.schedulerClient, directory.close);
  await archive?.checkHolder(directory.reach);
  const close = archive?.completedBefore(directory.reach, directory.close) ?? directory.close;
  return databaseOver(directory.reach, {
    timeoutMs,
    maxWaitMs: options.maxWaitMs,
    observe: options,
    storeMetrics: directory.metrics,
    close,
  });
}

function warnOfWait(path: string): void {
  const text = `open waits for a process that holds ${path}, since hold: false keeps this one from holding it`;
  process.emitWarning(text, { type: 'FlotillaWarning', code: 'FLOTILLA_HOLDER_WAITING' });
}
