// Where credentials come from, in this order: the variables with keys, the shared credentials file, and a web identity. Unlike in Amazon's
// SDK for JavaScript, keys in the variables count also when AWS_PROFILE is set. No metadata address and no container's endpoint is asked.
//
// Invariant: once the server has accepted credentials, a failure to get others is `archiveUnavailable`. The settings are known to be right
// then, and whoever renews the credentials is late or half done. Before that, such a failure is most likely a mistake, and is not retried.
import type { Runtime } from '@flotilla/runtime';
import type { Environment } from '../archive-settings.ts';
import { BackupError, isBackupError } from '../backup-error.ts';
import { areSame, type Credentials, credentialsFrom } from './s3-access.ts';
import { readProfile } from './s3-profile.ts';
import { WebIdentity } from './s3-web-identity.ts';

/** The time that a program gets to finish writing the credentials file, when there are no earlier credentials to go on with. */
const rewriteMs = 500;
const noCredentials =
  'an archive in S3 needs credentials: the variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, a credentials file, or ' +
  'AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN; no metadata address is asked';

/** Gives each request its credentials. The variables and the credentials file are read anew each time. */
export class CredentialSource {
  readonly #environment: Environment;
  readonly #runtime: Runtime;
  readonly #webIdentity: WebIdentity;
  #usesVariables = false;
  #lastOfFile: Credentials | undefined;
  #wasAccepted = false;

  constructor(environment: Environment, runtime: Runtime) {
    this.#environment = environment;
    this.#runtime = runtime;
    this.#webIdentity = new WebIdentity(environment, runtime);
  }

  /** Whether better credentials can be expected after a refusal, because earlier ones have worked and their source is renewed from outside. */
  get expectsRenewal(): boolean {
    return this.#wasAccepted && !this.#usesVariables;
  }

  /** @throws {BackupError}; the reason of the signal. */
  async credentials(signal: AbortSignal): Promise<Credentials> {
    try {
      return this.#ofVariables() ?? (await this.#ofFiles(signal));
    } catch (error) {
      if (!this.#wasAccepted || !isBackupError(error, 'invalidSetting', 'archiveDenied')) throw error;
      throw new BackupError('archiveUnavailable', error.message);
    }
  }

  noteAccepted(): void {
    this.#wasAccepted = true;
  }

  /** Refused credentials are used again only if their source gives them again. */
  noteRefused(credentials: Credentials): void {
    this.#webIdentity.drop(credentials);
    if (this.#lastOfFile !== undefined && areSame(this.#lastOfFile, credentials)) this.#lastOfFile = undefined;
  }

  #ofVariables(): Credentials | undefined {
    const id = this.#environment['AWS_ACCESS_KEY_ID']?.trim();
    const secret = this.#environment['AWS_SECRET_ACCESS_KEY']?.trim();
    this.#usesVariables = Boolean(id || secret);
    if (!this.#usesVariables) return undefined;
    const credentials = credentialsFrom(id, secret, this.#environment['AWS_SESSION_TOKEN']);
    if (credentials !== undefined) return credentials;
    throw new BackupError(
      'invalidSetting',
      id && secret
        ? 'AWS_ACCESS_KEY_ID or AWS_SESSION_TOKEN has a space, or a character that is not ASCII'
        : 'an archive in S3 needs the variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and only one is set',
    );
  }

  async #ofFiles(signal: AbortSignal): Promise<Credentials> {
    const hasWebIdentity = Boolean(this.#environment['AWS_WEB_IDENTITY_TOKEN_FILE']);
    let reading = await readProfile(this.#environment);
    const hasNoOther = this.#lastOfFile === undefined && !hasWebIdentity;
    if (reading.credentials === undefined && reading.cause === 'incomplete' && hasNoOther) {
      await this.#runtime.timers.sleep(rewriteMs, signal);
      reading = await readProfile(this.#environment);
    }
    if (reading.credentials !== undefined) {
      this.#lastOfFile = reading.credentials;
      return reading.credentials;
    }
    // A file that is being replaced is empty, cut off or absent for a moment.
    if (this.#lastOfFile !== undefined) return this.#lastOfFile;
    if (reading.cause === 'unsupported') throw new BackupError('invalidSetting', reading.problem);
    if (hasWebIdentity) return this.#webIdentity.credentials(signal);
    if (reading.cause === 'unused') throw new BackupError('invalidSetting', noCredentials);
    throw new BackupError('archiveDenied', reading.problem);
  }
}
