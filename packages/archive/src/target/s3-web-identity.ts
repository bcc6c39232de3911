// STS's call AssumeRoleWithWebIdentity, which exchanges a token from a file for credentials that expire. The call has no signature.
import { type Runtime, retry, untilAborted } from '@flotilla/runtime';
import type { Environment } from '../archive-settings.ts';
import { BackupError } from '../backup-error.ts';
import { areSame, type Credentials, credentialsFrom, tokenServiceOf } from './s3-access.ts';
import { type Answer, elementsOf, errorCodeOf, exchange, serverTimeOf, summaryOf } from './s3-exchange.ts';
import { readSecretFile } from './s3-secret-file.ts';

/** Credentials with their times, on the monotonic clock. */
interface Grant {
  readonly credentials: Credentials;
  readonly expiresMs: number;
  renewsMs: number;
}

/** Credentials are renewed so long before they expire, or after half of their life if that is later. */
const renewalLeadMs = 5 * 60_000;
/** The least time between two renewals that nobody waits for. */
const renewalPauseMs = 10_000;
const passingCodes = ['IDPCommunicationError', 'Throttling', 'ThrottlingException', 'RequestLimitExceeded'];
/**
 * STS answers `InvalidIdentityToken` for a wrong token, but also when it could not reach the token's issuer. As in Amazon's SDK for Go, the
 * request is made three times. The pauses are short, since a wrong token has to be named soon.
 */
const invalidToken = { attempts: 3, policy: { backoffInitialMs: 400, backoffMaxMs: 800 } };

class InvalidTokenError extends BackupError {}

/** The credentials of the role that the variables name. At most one request to STS is under way. */
export class WebIdentity {
  readonly #environment: Environment;
  readonly #runtime: Runtime;
  #grant: Grant | undefined;
  #renewal: Promise<Credentials> | undefined;

  constructor(environment: Environment, runtime: Runtime) {
    this.#environment = environment;
    this.#runtime = runtime;
  }

  /** Waits for STS only if there are no valid credentials. @throws {BackupError}; the reason of the signal. */
  async credentials(signal: AbortSignal): Promise<Credentials> {
    const grant = this.#grant;
    const nowMs = this.#runtime.clock.monotonicMs();
    if (grant === undefined || nowMs >= grant.expiresMs) return untilAborted(this.#renew(signal), signal);
    if (nowMs >= grant.renewsMs) {
      grant.renewsMs = nowMs + renewalPauseMs;
      this.#renew(signal).catch((error: unknown) => {
        if (!signal.aborted) this.#runtime.logger.warn("the archive's credentials could not be renewed yet", { error });
      });
    }
    return grant.credentials;
  }

  /** Forgets credentials that S3 has refused, unless they were renewed meanwhile. */
  drop(refused: Credentials): void {
    if (this.#grant !== undefined && areSame(this.#grant.credentials, refused)) this.#grant = undefined;
  }

  #renew(signal: AbortSignal): Promise<Credentials> {
    const mayRetry = (error: unknown, failures: number): boolean =>
      error instanceof InvalidTokenError && failures < invalidToken.attempts;
    this.#renewal ??= retry(this.#runtime, { policy: invalidToken.policy, signal, mayRetry }, () =>
      this.#assumeRole(signal),
    )
      .catch((error: unknown) => {
        // Other callers may wait too, and this signal is not theirs.
        throw signal.aborted
          ? new BackupError('archiveUnavailable', 'the request for credentials was given up')
          : error;
      })
      .finally(() => {
        this.#renewal = undefined;
      });
    return this.#renewal;
  }

  async #assumeRole(signal: AbortSignal): Promise<Credentials> {
    const { clock, timers } = this.#runtime;
    const url = tokenServiceOf(this.#environment);
    const body = Buffer.from(String(await this.#form()));
    const headers = new Headers({ 'content-type': 'application/x-www-form-urlencoded' });
    const answer = await exchange({ method: 'POST', url, headers, body, server: 'STS' }, timers, signal);
    const field = (name: string): string | undefined => elementsOf(answer.body.toString(), name)[0]?.trim();
    const credentials = credentialsFrom(field('AccessKeyId'), field('SecretAccessKey'), field('SessionToken'));
    // Both times are the server's, so this machine's clock may be wrong. The time of the answer is up to a second too early.
    const lifeMs = Date.parse(field('Expiration') ?? '') - (serverTimeOf(answer) ?? clock.wallMs()) - 1_000;
    if (answer.status !== 200 || credentials === undefined || Number.isNaN(lifeMs)) throw refusalOf(answer, url);
    const expiresMs = clock.monotonicMs() + lifeMs;
    this.#grant = { credentials, expiresMs, renewsMs: expiresMs - Math.min(renewalLeadMs, lifeMs / 2) };
    return credentials;
  }

  /** The token is read each time, because the platform replaces it. */
  async #form(): Promise<URLSearchParams> {
    const role = this.#environment['AWS_ROLE_ARN']?.trim();
    const session =
      this.#environment['AWS_ROLE_SESSION_NAME']?.trim() || `flotilla-${Math.floor(this.#runtime.clock.wallMs())}`;
    if (!role) throw new BackupError('invalidSetting', 'AWS_WEB_IDENTITY_TOKEN_FILE needs AWS_ROLE_ARN beside it');
    if (!/^[\w+=,.@-]{2,64}$/.test(session)) {
      throw new BackupError('invalidSetting', 'AWS_ROLE_SESSION_NAME must have 2 to 64 letters, digits and _+=,.@-');
    }
    const path = this.#environment['AWS_WEB_IDENTITY_TOKEN_FILE'] ?? '';
    const file = await readSecretFile('web identity token file', path);
    if (file.text === undefined) throw new BackupError('archiveDenied', file.problem);
    const token = file.text.trim();
    if (token === '') throw new BackupError('archiveDenied', `the web identity token file ${path} is empty`);
    return new URLSearchParams({
      Action: 'AssumeRoleWithWebIdentity',
      Version: '2011-06-15',
      RoleArn: role,
      RoleSessionName: session,
      WebIdentityToken: token,
    });
  }
}

function refusalOf(answer: Answer, url: URL): BackupError {
  const { status } = answer;
  const isPassing = status >= 500 || [200, 408, 429].includes(status) || passingCodes.includes(errorCodeOf(answer));
  const text = `cannot get credentials for the web identity: STS at ${url.origin} answers ${summaryOf(answer)}`;
  if (!isPassing && errorCodeOf(answer) === 'InvalidIdentityToken') return new InvalidTokenError('archiveDenied', text);
  return new BackupError(
    isPassing ? 'archiveUnavailable' : 'archiveDenied',
    status === 200 ? `${text} without credentials` : text,
  );
}
