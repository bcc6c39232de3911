import { isIP } from 'node:net';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { type Run, runs } from '../command-action.ts';
import { wholeNumber } from '../option-number.ts';

const certificateHelp = `
Certificates are kept in ./certs, or where --certs says. A node needs ca.crt,
node.crt and node.key of them; this command needs ca.crt, root.crt and root.key,
or those of the user that --user names. Programs take up new files while they
run.

Examples:
  flotilla cert init
  flotilla cert node --host db1,10.0.0.1,lb.internal
  flotilla cert node --host db2 --to ./for-db2
  flotilla cert node --renew
  flotilla cert client alice --to ./for-alice`;

/** Adds `cert …`: makes the certificates by which nodes and clients of a cluster know each other. */
export function addCertificateCommands(program: Command, run: Run): void {
  const certificate = program
    .command('cert')
    .description('create TLS certificates for the nodes and clients of a cluster')
    .addHelpText('after', certificateHelp);
  const days = (standard: number) => {
    return new Option('--days <days>', 'validity of the certificate')
      .default(standard)
      .argParser(wholeNumber(1, 36_500));
  };
  certificate
    .command('init')
    .description('create a certificate authority, and a client certificate for root')
    .addOption(days(3_650))
    .option('--renew', 'add a new authority beside the existing one')
    .action(runs(run, async () => (await import('./certificate-commands.ts')).initCertificates));
  certificate
    .command('node')
    .description('make the certificate of one node')
    .option('--host <hosts>', 'host names and IP addresses of the node, separated by commas', hosts)
    .option('--to <path>', 'directory for the files of another machine')
    .addOption(days(365))
    .option('--renew', 'replace the existing certificate')
    .action(runs(run, async () => (await import('./certificate-commands.ts')).createNodeCertificate));
  certificate
    .command('client')
    .description('make the client certificate of a user')
    .argument('[name]', 'user name', 'root')
    .option('--to <path>', 'directory for the files of another machine')
    .addOption(days(365))
    .option('--renew', 'replace the existing certificate')
    .action(runs(run, async () => (await import('./certificate-commands.ts')).createClientCertificate, 'user'));
}

function hosts(text: string): readonly string[] {
  return text.split(',').map((each) => {
    const host = each.trim().replace(/^\[|\]$/g, '');
    const isName = /^(\*\.)?[a-z0-9_]([a-z0-9_-]*[a-z0-9_])?(\.[a-z0-9_]([a-z0-9_-]*[a-z0-9_])?)*$/i.test(host);
    if (isIP(host) !== 0 || isName) return host;
    throw new InvalidArgumentError(
      `${JSON.stringify(each)} is neither a name nor an address; ports do not belong here.`,
    );
  });
}
