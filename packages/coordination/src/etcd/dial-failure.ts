import { hasCode } from '@flotilla/runtime';

/** What to check, by the code of Node's error. */
const adviceByCode: readonly (readonly [RegExp, string])[] = [
  [/SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)/, "give the authority of the server's certificate as tls.ca"],
  [/^ERR_TLS_CERT_ALTNAME_INVALID$/, "give a name from the server's certificate as tls.serverName"],
  [
    /ALERT_(CERTIFICATE_REQUIRED|BAD_CERTIFICATE|UNKNOWN_CA)$/,
    'the server wants a client certificate that it trusts, as tls.cert and tls.key',
  ],
  [/^ERR_SSL_(WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG)$/, 'the server does not speak TLS'],
];

/** Why a connection could not be made, in words that tell a user what to check. */
export function dialFailureText(error: unknown, isEncrypted: boolean): string {
  const { code = '', message, reason = message } = error as NodeJS.ErrnoException & { readonly reason?: string };
  const advice = adviceByCode.find(([pattern]) => pattern.test(code))?.[1];
  if (advice !== undefined) return `TLS has failed: ${reason.trim()} (${code}); ${advice}`;
  if (isEncrypted && /CERT|SSL|TLS/.test(code)) return `TLS has failed: ${reason.trim()} (${code})`;
  // etcd answers a client that is wrong about TLS by hanging up, in either direction.
  if (!hasCode(error, 'ECONNRESET', 'EPIPE')) return message;
  return isEncrypted
    ? `${message}; check that the server speaks TLS, and whether it wants a client certificate`
    : `${message}; if the server expects TLS, begin the endpoint with https://`;
}
