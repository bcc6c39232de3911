import { connect as connectInClear } from 'node:net';
import { connect } from 'node:tls';
import { hostOf, onceAborted, portOf, type Runtime } from '@flotilla/runtime';
import { secureContextOf } from './secure-context.ts';
import { wrongNameError } from './server-name.ts';

/** The longest that a look takes. */
const patienceMs = 2_000;
/** The preface of HTTP/2, and settings that change nothing. */
const http2Greeting = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0';

/**
 * Why a port of the cluster cannot be used with this process's certificates, with what to do about it; `undefined` when certificates are not
 * the reason. gRPC tells of such failures in the words of OpenSSL, and late. `signal` ends the look without a result.
 */
export function explainFailure(
  address: string,
  { certificates, timers }: Pick<Runtime, 'certificates' | 'timers'>,
  signal?: AbortSignal,
): Promise<string | undefined> {
  if (certificates === undefined || signal?.aborted === true) return Promise.resolve(undefined);
  const host = hostOf(address);
  const port = portOf(address);
  return new Promise((resolve) => {
    const socket = connect({
      ...{ host, port, secureContext: secureContextOf(certificates) },
      // Nothing is sent: whoever answers is only looked at.
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined,
    });
    const end = (reason?: string): void => {
      timer.cancel();
      signal?.removeEventListener('abort', giveUp);
      socket.destroy();
      resolve(reason);
    };
    const giveUp = (): void => end();
    const timer = timers.after(patienceMs, giveUp);
    onceAborted(signal, giveUp);
    let isReached = false;
    socket.on('connect', () => {
      isReached = true;
    });
    socket.on('error', ({ code = '' }: NodeJS.ErrnoException) => {
      if (!isReached) end();
      else if (/ALERT_(PROTOCOL_VERSION|HANDSHAKE_FAILURE)/.test(code))
        end(`${address} allows none of this process's versions or cipher suites of TLS`);
      else
        void answersInClear(host, port, signal).then((isInClear) => end(isInClear ? clearServer(address) : undefined));
    });
    socket.on('secureConnect', () => {
      const certificate = socket.getPeerCertificate();
      if (!socket.authorized) end(reasonFor(address, String(socket.authorizationError), certificate.valid_to));
      else end(wrongNameError(host, certificate, certificates)?.message);
    });
  });
}

function clearServer(address: string): string {
  return `${address} does not use TLS: start it with --certs, or leave --certs out here`;
}

/** Whether a port that ends TLS connections greets HTTP/2 without. */
function answersInClear(host: string, port: number, signal: AbortSignal | undefined): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connectInClear({ host, port, ...(signal && { signal }) });
    const end = (isInClear: boolean): void => {
      socket.destroy();
      resolve(isInClear);
    };
    socket.setTimeout(patienceMs, () => end(false));
    socket.on('error', () => end(false));
    socket.on('close', () => end(false));
    socket.on('data', () => end(true));
    socket.write(http2Greeting);
  });
}

function reasonFor(address: string, code: string, validTo: string): string {
  if (code === 'CERT_HAS_EXPIRED') {
    return `the certificate of ${address} expired on ${validTo}: \`flotilla cert node --renew\` makes another`;
  }
  return `the certificate of ${address} is not signed by the authority in your ca.crt (${code}): take ca.crt from that cluster`;
}
