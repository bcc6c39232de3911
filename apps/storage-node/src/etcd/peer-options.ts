import { dirname } from 'node:path';
import { addressList, type OptionViolation, type Protection } from '@flotilla/program';
import type { CertificatePlace } from '@flotilla/runtime';
import * as z from 'zod';

const path = z.string().min(1, { error: 'expected a path' });
const namesError = { error: 'expected names with commas between them' };
const names = z.string(namesError).refine((text) => !addressList(text).includes(''), namesError);

/** The schema of the options by which nodes know each other as the members of an etcd do. */
export const etcdPeerSchema = {
  etcdPeerCertFile: path.optional(),
  etcdPeerKeyFile: path.optional(),
  etcdPeerTrustedCaFile: path.optional(),
  etcdPeerAllowedCn: names.optional(),
  etcdPeerAllowedHostname: names.optional(),
  etcdPeerAnyAddress: z.boolean({ error: 'expected true or false' }).optional(),
};

type PeerOptions = z.infer<z.ZodObject<typeof etcdPeerSchema>> & Protection;

const files = ['etcdPeerCertFile', 'etcdPeerKeyFile', 'etcdPeerTrustedCaFile'] as const;

/** Whether any file of a peer certificate is given. */
export function hasPeerFiles(config: { readonly [Key in (typeof files)[number]]?: unknown }): boolean {
  return files.some((option) => config[option] !== undefined);
}

/** Finds those of the options that are incomplete, or would be without effect. */
export function etcdPeerViolations(config: PeerOptions): OptionViolation[] {
  const violations: OptionViolation[] = [];
  const refuseIf = (isWrong: boolean, option: keyof PeerOptions, reason: string): void => {
    if (isWrong) violations.push({ option, value: config[option], reason });
  };
  const hasFiles = hasPeerFiles(config);
  for (const option of files) {
    refuseIf(
      hasFiles && config[option] === undefined,
      option,
      'is needed: peers have a certificate, its key and an authority',
    );
  }
  for (const option of ['etcdPeerAllowedCn', 'etcdPeerAllowedHostname'] as const) {
    refuseIf(!hasFiles && config[option] !== undefined, option, 'is not used: there is no peer certificate');
  }
  refuseIf(hasFiles && config.certs !== undefined, 'certs', 'contradicts the peer certificate: leave out one of them');
  const hasBoth = config.etcdPeerAllowedCn !== undefined && config.etcdPeerAllowedHostname !== undefined;
  refuseIf(hasBoth, 'etcdPeerAllowedHostname', 'contradicts the allowed common names: leave out one of them');
  return violations;
}

/** Where the node's certificates are, if it has any. */
export function certificatePlaceOf(config: PeerOptions): CertificatePlace | undefined {
  const { certs, etcdPeerCertFile: certFile, etcdPeerKeyFile: keyFile, etcdPeerTrustedCaFile: trustedCaFile } = config;
  if (certFile === undefined || keyFile === undefined || trustedCaFile === undefined) {
    return certs === undefined ? undefined : { directory: certs, name: 'node' };
  }
  const peer = {
    certFile,
    keyFile,
    trustedCaFile,
    allowedCommonNames: addressList(config.etcdPeerAllowedCn),
    allowedHosts: addressList(config.etcdPeerAllowedHostname),
    allowsAnyAddress: config.etcdPeerAnyAddress === true,
  };
  return { directory: dirname(certFile), name: 'node', peer };
}
