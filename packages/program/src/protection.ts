import { hostOf, isLoopback } from '@flotilla/runtime';
import * as z from 'zod';
import type { OptionRow } from './option.ts';
import { isWildcard } from './option-schema.ts';
import type { OptionViolation } from './options-config-error.ts';

/** The options that protect a program from unauthorized access. */
export interface Protection {
  /** Directory of its certificates; with them all connections are encrypted, and callers have to show who they are. */
  readonly certs?: string | undefined;
  /** Whether the program serves other users and other machines without certificates. */
  readonly insecure?: boolean | undefined;
}

/** The schema of the `Protection` options, to be included in a program's schema. */
export const protectionSchema = {
  certs: z.string({ error: 'expected a path' }).min(1, { error: 'expected a path' }).optional(),
  insecure: z.boolean({ error: 'expected true or false' }).optional(),
};

/** The options of `Protection`, for a program's help. */
export const protectionRows: readonly OptionRow<keyof Protection>[] = [
  {
    key: 'certs',
    argument: '<path>',
    type: 'text',
    description: 'directory of the certificates that encrypt all connections',
  },
  {
    key: 'insecure',
    argument: '',
    type: 'flag',
    description: 'let other users and other machines connect without certificates',
  },
];

/** The warning that `--insecure` logs at each start. */
export const insecureWarning =
  '--insecure: nothing is encrypted, and whoever reaches the ports of this process can read and change everything';

/** A program's listening addresses by option, and its advertised address. */
interface Reachable {
  readonly program: string;
  readonly listeners: Readonly<Record<string, string>>;
  readonly advertise?: string | undefined;
}

/** Why a program may not listen where it should; loopback is always allowed. */
export function protectionViolations({ certs, insecure }: Protection, reachable: Reachable): OptionViolation[] {
  if (certs !== undefined) {
    return insecure ? [{ option: 'insecure', reason: 'contradicts certs: leave out one of them' }] : [];
  }
  const { advertise, listeners, program } = reachable;
  const open = Object.entries(listeners).find(([, address]) => !isLoopback(hostOf(address)));
  if (insecure || open === undefined) return [];
  const [option, value] = open;
  const host = [advertise, value].find((address) => address !== undefined && !isWildcard(address));
  const lines = [
    'other machines can reach it, which needs certificates, or --insecure. These commands make certificates:',
    'flotilla cert init',
    `flotilla cert node --host ${host === undefined ? 'HOST' : hostOf(host)}`,
    `${program} --certs ./certs …`,
  ];
  return [{ option, value, reason: lines.join('\n    ') }];
}
