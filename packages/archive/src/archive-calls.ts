// The calls by which a program or a command reaches the writer of a database's archive.
import { type CallOptions, createRawClient, resolveRawClientConfig } from '@flotilla/client';
import { type ClusterReach, createRouting, type Routing } from '@flotilla/client/routing';
import { flotillapb, type kvrpcpb, type MethodDefinition } from '@flotilla/protocol';
import { archiveRecordKey, decodeRecord, hasWritten } from './archive-record.ts';
import type { ArchiveSettings } from './archive-settings.ts';
import { BackupError, type BackupErrorCode } from './backup-error.ts';

export { type ArchiveSettings, checkedSettings, defaultKeepMs, type Environment } from './archive-settings.ts';
export { BackupError } from './backup-error.ts';

/** The codes of the process's warnings, by their kind. */
export const archiveWarningCodes = { behind: 'FLOTILLA_ARCHIVE_BEHIND', note: 'FLOTILLA_ARCHIVE_NOTE' } as const;

/** How an archive is started. */
export interface StartOptions {
  /** Whether a program starts it as it opens its database. Only an operator's command begins a new archive where one has gone. */
  readonly isUnattended?: boolean | undefined;
  /** Whether the start succeeds although the target does not answer. Only a program with a fresh directory does not allow that. */
  readonly allowsOutage?: boolean | undefined;
  /** The timeline that a refusal has named. */
  readonly takeOver?: string | undefined;
}

const { Archives } = flotillapb;
/** The writer answers when it has tried the target, which may take a while. */
const attemptTimeoutMs = 60_000;

/** Starts, stops and asks about the archive of a cluster. Calls reject with a `BackupError` or a `ClientError`. */
export class ArchiveCalls implements Disposable {
  readonly #routing: Routing;

  constructor(reach: ClusterReach) {
    const config = resolveRawClientConfig({ attemptTimeoutMs, requestTimeoutMs: attemptTimeoutMs });
    this.#routing = createRouting({ ...reach, config });
  }

  /** A setting that is left out keeps its stored value. Resolves with `undefined` for a trial copy, if the start is unattended. */
  async start(
    settings: ArchiveSettings,
    options: CallOptions & StartOptions,
  ): Promise<flotillapb.ArchiveStatus | undefined> {
    const { answersKnocks = false, intervalMs = 0, keepMs = 0, keyFile = '', url } = settings;
    const { allowsOutage = false, isUnattended = false, signal, takeOver = '', timeoutMs } = options;
    const request = { url, keepMs, keyFile, intervalMs, answersKnocks, allowsOutage, isUnattended, takeOver };
    const build = (context: kvrpcpb.Context) => ({ context, ...request });
    return this.#call('start the archive', Archives.startArchive, build, { signal, timeoutMs });
  }

  /** Resolves with the last status of the archive, if there was one. */
  stop(options: CallOptions): Promise<flotillapb.ArchiveStatus | undefined> {
    return this.#call('stop the archive', Archives.stopArchive, (context) => ({ context }), options);
  }

  /** Resolves once the archive has all writes that were acknowledged before the call. */
  flush(options: CallOptions): Promise<flotillapb.ArchiveStatus | undefined> {
    return this.#call('complete the archive', Archives.flushArchive, (context) => ({ context }), options);
  }

  status(options: CallOptions): Promise<flotillapb.ArchiveStatus | undefined> {
    return this.#call('ask about the archive', Archives.getArchive, (context) => ({ context }), options);
  }

  [Symbol.dispose](): void {
    this.#routing.close();
  }

  async #call<Request>(
    name: string,
    method: MethodDefinition<Request, flotillapb.ArchiveResponse>,
    build: (context: kvrpcpb.Context) => Request,
    options: CallOptions,
  ): Promise<flotillapb.ArchiveStatus | undefined> {
    const request = { name, key: archiveRecordKey, isWrite: false, readPreference: 'leader', method, build } as const;
    const { response } = await this.#routing.caller.call(request, options);
    if (response.errorCode !== '') throw new BackupError(response.errorCode as BackupErrorCode, response.error);
    return response.status;
  }
}

/** The URL of the archive that a database has last written, if it has written one. That of a restored copy's original does not count. */
export async function writtenArchiveOf(reach: ClusterReach, options: CallOptions): Promise<string | undefined> {
  const client = createRawClient({ ...reach, config: { keyPrefix: '' } });
  const record = decodeRecord(await client.get(archiveRecordKey, options).finally(() => client.close()));
  return record?.clusterId === reach.schedulerClient.clusterId ? record?.archives.find(hasWritten)?.url : undefined;
}

/** The answer to a call of `flotillapb.Archives` that does `work`. */
export async function answerOf(
  work: () => Promise<flotillapb.ArchiveStatus | undefined>,
): Promise<flotillapb.ArchiveResponse> {
  try {
    return flotillapb.ArchiveResponse.create({ status: await work() });
  } catch (error) {
    const errorCode: BackupErrorCode = error instanceof BackupError ? error.code : 'archiveUnavailable';
    return flotillapb.ArchiveResponse.create({ errorCode, error: (error as Error).message });
  }
}
