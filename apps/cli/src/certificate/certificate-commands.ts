import { X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { type Identity, userNamePattern } from '@flotilla/security';
import { type Command, type CommandContext, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { CertificateDirectory } from './certificate-directory.ts';
import { createAuthority, issueCertificate } from './issue-certificate.ts';

/** Arguments shared by all commands that issue a certificate. */
interface ValidityArguments {
  /** For how long the certificate is valid. */
  readonly days: number;
  /** Makes another in the place of one that is there. */
  readonly renew?: boolean | undefined;
}

/** The options of `cert node`. */
export interface NodeCertificateArguments extends ValidityArguments {
  /** Names and addresses by which the node is reached; those of before when it is renewed. */
  readonly host?: readonly string[] | undefined;
  /** A directory for the node's files, instead of the authority's own. */
  readonly to?: string | undefined;
}

const dayMs = 86_400_000;
/** Certificates are backdated by this much, so that machines with slow clocks accept them. */
const clockSlackMs = 3_600_000;
/** By these, a node is reached from its own machine. */
const ownHosts = ['localhost', '127.0.0.1', '::1'];
/** How `::1` is shown in a certificate. */
const longLoopback = '0:0:0:0:0:0:0:1';

/** `cert init`: an authority, and a client certificate for root. */
export const initCertificates: Command<ValidityArguments> = async (context, { days, renew }) => {
  const directory = directoryOf(context);
  const former = await directory.read('ca');
  if (former !== undefined && renew !== true) {
    throw new CommandError(`${directory.path} has an authority already`, exitCode.usage, {
      hint: '--renew adds another, which signs from now on; certificates of the former one stay good',
    });
  }
  const authority = await createAuthority(...validity(context, days));
  // Both are trusted until the last certificate of the former one has been exchanged.
  const latest = former?.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----\n?/)?.[0] ?? '';
  await directory.write(
    'ca',
    { ...authority, certificate: `${authority.certificate.trimEnd()}\n${latest}` },
    renew === true,
  );
  await issue(
    context,
    directory,
    { type: 'user', name: 'root' },
    { days: Math.min(days, clientDays), renew: true },
    [],
  );
  const files = ['ca.crt', 'ca.key', 'root.crt', 'root.key'].map((file) => `  ${join(directory.path, file)}\n`);
  await context.terminal.write(
    `${files.join('')}Keep ca.key to yourself: whoever has it can make certificates of this cluster.\n` +
      (former === undefined ? '' : 'Copy ca.crt to every machine first, then make new certificates.\n') +
      `Next, for each node: flotilla cert node ${former === undefined ? '--host NAME,ADDRESS' : '--renew'}\n`,
  );
  return exitCode.ok;
};

/** For how many days certificates of clients and nodes are valid, unless told. */
export const clientDays = 365;

/** `cert node`: the certificate of one node. */
export const createNodeCertificate: Command<NodeCertificateArguments> = async (context, { days, host, renew, to }) => {
  const home = directoryOf(context);
  const target = to === undefined ? home : new CertificateDirectory(to);
  const former = await target.read('node');
  if (former !== undefined && renew !== true) {
    const hosts = hostsOf(former);
    throw new CommandError(
      `${join(target.path, 'node.crt')} is there, for ${hosts.join(', ') || 'this machine'}`,
      exitCode.usage,
      {
        hint: '--renew replaces the certificate; --to DIR makes the files of another machine, ready to be copied there',
      },
    );
  }
  const hosts = host ?? (former === undefined ? [] : hostsOf(former));
  if (hosts.length === 0 && former === undefined)
    throw new CommandError('--host is required: the names and addresses by which the node is reached', exitCode.usage);
  await issue(context, home, { type: 'node' }, { days, renew }, [...new Set([...hosts, ...ownHosts])], target);
  const program = `flotilla-node --certs ${target.path} …`;
  await context.terminal.write(
    `  ${join(target.path, 'node.crt')}\n  ${join(target.path, 'node.key')}\nNext: ${program}\n`,
  );
  return exitCode.ok;
};

/** The options of `cert client`. */
export interface ClientCertificateArguments extends ValidityArguments {
  readonly user: string;
  /** A directory for the user's files, instead of the authority's own. */
  readonly to?: string | undefined;
}

/** `cert client`: the certificate of a user. */
export const createClientCertificate: Command<ClientCertificateArguments> = async (
  context,
  { days, renew, to, user },
) => {
  if (!userNamePattern.test(user) || user === 'ca' || user === 'node') {
    throw new CommandError(`a certificate cannot be of a user ${JSON.stringify(user)}`, exitCode.usage);
  }
  const home = directoryOf(context);
  const target = to === undefined ? home : new CertificateDirectory(to);
  const path = join(target.path, `${user}.crt`);
  if (renew !== true && (await target.read(user)) !== undefined) {
    const hint = '--renew replaces the certificate';
    throw new CommandError(`${path} is there`, exitCode.usage, { hint });
  }
  await issue(context, home, { type: 'user', name: user }, { days, renew }, [], target);
  const next = `Next: flotilla user add ${user} --no-password, and flotilla user grant ${user} ROLE\n`;
  await context.terminal.write(`  ${path}\n  ${join(target.path, `${user}.key`)}\n${user === 'root' ? '' : next}`);
  return exitCode.ok;
};

function directoryOf({ options }: CommandContext): CertificateDirectory {
  return new CertificateDirectory(options.certs ?? './certs');
}

function validity({ runtime }: CommandContext, days: number): [notBefore: Date, notAfter: Date] {
  const nowMs = runtime.clock.wallMs();
  return [new Date(nowMs - clockSlackMs), new Date(nowMs + days * dayMs)];
}

async function issue(
  context: CommandContext,
  home: CertificateDirectory,
  identity: Identity,
  { days, renew }: ValidityArguments,
  hosts: readonly string[],
  target = home,
): Promise<void> {
  const authority = await home.readAuthority();
  if (target !== home) await target.writeTrust(authority.certificate);
  const [notBefore, notAfter] = validity(context, days);
  const certificate = await issueCertificate(authority, { identity, hosts, notBefore, notAfter });
  await target.write(identity.type === 'node' ? 'node' : identity.name, certificate, renew === true);
}

/** The hosts that a node's certificate was made for. */
function hostsOf(certificate: string): string[] {
  const names = new X509Certificate(certificate).subjectAltName?.split(', ') ?? [];
  const hosts = names.filter((name) => !name.startsWith('URI:')).map((name) => name.replace(/^(DNS|IP Address):/, ''));
  return hosts.filter((host) => host !== longLoopback && !ownHosts.includes(host));
}
