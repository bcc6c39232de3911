import { isWildcard, type OptionViolation, type Protection, portOf } from '@flotilla/program';
import { hostOf, isLoopback } from '@flotilla/runtime';
import * as z from 'zod';

/** The URLs of an option that lists them with commas between, without a closing slash. */
export function urlList(text: string | undefined): string[] {
  return text?.split(',').map((url) => url.trim().replace(/\/$/, '')) ?? [];
}

/** `host:port` of a URL. */
export function addressOfUrl(url: string): string {
  return url.replace(/^https?:\/\//, '');
}

/** Whether a text is `http://host:port` or `https://host:port`. */
export function isPortUrl(url: string): boolean {
  const port = portOf(addressOfUrl(url));
  return /^https?:\/\/[^/\s]+$/.test(url) && port >= 0 && port <= 65_535;
}

const urlsError = 'expected http://host:port or https://host:port, or several with commas between them';
const urls = z.string().refine((text) => urlList(text).every(isPortUrl), { error: urlsError });
const path = z.string().min(1, { error: 'expected a path' });

/** The schema of the options that give etcd's clients ports of their own. */
export const etcdClientSchema = {
  etcdName: z.string().min(1, { error: 'expected a name' }).max(253).optional(),
  etcdListen: urls.optional(),
  etcdAdvertise: urls.optional(),
  etcdMetricsListen: urls.optional(),
  etcdCertFile: path.optional(),
  etcdKeyFile: path.optional(),
  etcdTrustedCaFile: path.optional(),
  etcdClientCertAuth: z.boolean({ error: 'expected true or false' }).optional(),
};

type ClientOptions = z.infer<z.ZodObject<typeof etcdClientSchema>> &
  Protection & { readonly coordination: 'on' | 'off' };

/** Finds those of the options that contradict each other, or would leave a port less protected than it seems. */
export function etcdClientViolations(config: ClientOptions): OptionViolation[] {
  const violations: OptionViolation[] = [];
  const refuseIf = (isWrong: boolean, option: keyof ClientOptions, reason: string): void => {
    if (isWrong) violations.push({ option, value: config[option], reason });
  };
  const { etcdTrustedCaFile } = config;
  const clientUrls = urlList(config.etcdListen);
  const isSecure = (url: string): boolean => url.startsWith('https:');
  const hasTls = [...clientUrls, ...urlList(config.etcdMetricsListen)].some(isSecure);
  for (const option of ['etcdListen', 'etcdMetricsListen'] as const) {
    refuseIf(config[option] !== undefined && config.coordination === 'off', option, 'needs coordination');
  }
  for (const option of ['etcdCertFile', 'etcdKeyFile'] as const) {
    refuseIf(hasTls && config[option] === undefined, option, 'is needed for an https:// address');
  }
  for (const option of ['etcdCertFile', 'etcdKeyFile', 'etcdTrustedCaFile'] as const) {
    refuseIf(!hasTls && config[option] !== undefined, option, "is not used: no address of etcd's clients is https://");
  }
  refuseIf(
    config.etcdClientCertAuth === true && etcdTrustedCaFile === undefined,
    'etcdTrustedCaFile',
    "is needed to verify the clients' certificates",
  );
  const isUnnamed = config.etcdAdvertise === undefined && clientUrls.map(addressOfUrl).some(isWildcard);
  refuseIf(isUnnamed, 'etcdAdvertise', 'is needed: the member list must have an address that clients can dial');
  const unguarded = clientUrls.filter((url) => !isSecure(url) || etcdTrustedCaFile === undefined);
  const cure = "use https:// with an authority for the clients' certificates";
  if (config.certs !== undefined) {
    refuseIf(unguarded.length > 0, 'etcdListen', `would let anybody into a cluster that has certificates: ${cure}`);
  } else if (config.insecure !== true) {
    const isOpen = unguarded.some((url) => !isLoopback(hostOf(addressOfUrl(url))));
    refuseIf(isOpen, 'etcdListen', `other machines can reach it without a certificate: ${cure}, or --insecure`);
  }
  return violations;
}
