import { addressList, type OptionViolation } from '@flotilla/program';
import type { TlsLimits } from '@flotilla/runtime';
import * as z from 'zod';

const version = z.enum(['TLS1.2', 'TLS1.3'], { error: 'expected TLS1.2 or TLS1.3' });

/** The schema of the options that restrict TLS on all ports of a node, and on the connections that it makes. */
export const tlsLimitSchema = {
  tlsMinVersion: version.optional(),
  tlsMaxVersion: version.optional(),
  tlsCipherSuites: z.string({ error: 'expected names with commas between them' }).optional(),
};

type LimitOptions = Readonly<z.infer<z.ZodObject<typeof tlsLimitSchema>>>;

const versions = { 'TLS1.2': 'TLSv1.2', 'TLS1.3': 'TLSv1.3' } as const;
const suitesOfTls13 = ['TLS_AES_128_GCM_SHA256', 'TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256'];
/** The suites of TLS 1.2 that Go has: a key exchange and a cipher. */
const suiteOfTls12 =
  /^TLS_(?:RSA|(ECDHE)_(RSA|ECDSA))_WITH_(AES_(?:128|256)_CBC_SHA|AES_128_(?:CBC|GCM)_SHA256|AES_256_GCM_SHA384|CHACHA20_POLY1305(?:_SHA256)?)$/;
/** Go has these too, but Node's OpenSSL does not. A list may name them, and they are never offered. */
const brokenSuite = /^TLS_(RSA|ECDHE_RSA|ECDHE_ECDSA)_WITH_(RC4_128|3DES_EDE_CBC)_SHA$/;

/** The options as Node's TLS takes them. */
export function tlsLimitsOf({ tlsCipherSuites, tlsMaxVersion, tlsMinVersion }: LimitOptions): TlsLimits {
  const ciphers = addressList(tlsCipherSuites).flatMap((name) => opensslNameOf(name) ?? []);
  return {
    minVersion: tlsMinVersion && versions[tlsMinVersion],
    maxVersion: tlsMaxVersion && versions[tlsMaxVersion],
    ciphers: ciphers.join(':') || undefined,
  };
}

/** Finds unknown suites, and limits that no connection could meet. */
export function tlsLimitViolations(options: LimitOptions): OptionViolation[] {
  const { tlsCipherSuites, tlsMaxVersion, tlsMinVersion } = options;
  const violation = (option: keyof LimitOptions, reason: string) => [{ option, value: options[option], reason }];
  if (tlsMinVersion === 'TLS1.3' && tlsMaxVersion === 'TLS1.2')
    return violation('tlsMaxVersion', 'is below the least version');
  if (tlsCipherSuites === undefined) return [];
  const names = addressList(tlsCipherSuites).filter((name) => !brokenSuite.test(name));
  const unknown = names.find((name) => opensslNameOf(name) === undefined);
  if (unknown !== undefined) {
    return violation(
      'tlsCipherSuites',
      `${unknown} is no cipher suite; expected names such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`,
    );
  }
  const usable = names.filter((name) => tlsMaxVersion !== 'TLS1.2' || !suitesOfTls13.includes(name));
  return usable.length > 0 ? [] : violation('tlsCipherSuites', 'has no suite that can be used');
}

/** OpenSSL's name of a suite that is given by its name in the standard, which is also Go's. */
function opensslNameOf(name: string): string | undefined {
  if (suitesOfTls13.includes(name)) return name;
  const [, exchange, signature, cipher] = suiteOfTls12.exec(name) ?? [];
  if (cipher === undefined || (exchange === undefined && cipher.startsWith('CHACHA20'))) return undefined;
  const short = cipher.replace('AES_', 'AES').replace('_CBC', '').replace('POLY1305_SHA256', 'POLY1305');
  return [exchange, signature, ...short.split('_')].filter(Boolean).join('-');
}
