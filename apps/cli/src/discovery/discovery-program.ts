import { type Command, InvalidArgumentError, Option } from 'commander';
import { type Run, runs } from '../command-action.ts';
import { metadataOption } from '../metadata-option.ts';

/** Adds `discovery apps|instances|nodes|register|cancel|set`. */
export function addDiscoveryCommands(program: Command, run: Run): void {
  const discovery = program
    .command('discovery')
    .description('show and change the contents of the highly available service registry')
    .addOption(
      new Option('--registry <addresses>', 'addresses of registry nodes, separated by commas')
        .env('FLOTILLA_REGISTRY')
        .default(['127.0.0.1:7171'], '127.0.0.1:7171')
        .argParser(addresses),
    )
    .addOption(new Option('--env <name>', 'the namespace').env('DEPLOY_ENV').default('dev'))
    .addOption(new Option('--zone <name>', 'the zone of an instance that is named').env('ZONE').default('zone01'));
  addLooks(discovery, run);
  addChanges(discovery, run);
}

function addLooks(discovery: Command, run: Run): void {
  discovery
    .command('apps')
    .description('print the apps of the namespace, with their instances')
    .option('--all-envs', 'those of all namespaces')
    .action(runs(run, async () => (await import('./registry-commands.ts')).apps));
  discovery
    .command('instances')
    .description('print the instances of an app, in all zones; exits with 1 when there is none')
    .argument('<app>')
    .action(runs(run, async () => (await import('./registry-commands.ts')).instances, 'app'));
  discovery
    .command('nodes')
    .description('print the nodes of the registry')
    .action(runs(run, async () => (await import('./registry-commands.ts')).nodes));
}

function addChanges(discovery: Command, run: Run): void {
  discovery
    .command('register')
    .description('register an instance and keep it registered until Ctrl-C')
    .argument('<app>')
    .argument('<hostname>', 'the name of the instance')
    .argument('<addresses...>', 'scheme://host:port; host:port is for gRPC')
    .addOption(metadataOption('may be given several times'))
    .action(runs(run, async () => (await import('./registry-commands.ts')).register, 'app', 'hostname', 'addrs'));
  discovery
    .command('cancel')
    .description('take an instance out; its process, if it lives, registers it again within 30 s')
    .argument('<app>')
    .argument('<hostname>')
    .action(runs(run, async () => (await import('./registry-commands.ts')).cancel, 'app', 'hostname'));
  discovery
    .command('set')
    .description('change the status or metadata of an instance')
    .argument('<app>')
    .argument('<hostname>')
    .addOption(
      new Option('--status <status>', 'own: use the status that the instance reports').choices([
        'ready',
        'waiting',
        'own',
      ]),
    )
    .option('--lasting', 'override the reported status, also after a restart, until --status own is set')
    .addOption(metadataOption('may be given several times'))
    .action(runs(run, async () => (await import('./registry-commands.ts')).set, 'app', 'hostname'));
}

function addresses(text: string): readonly string[] {
  const all = text.split(',').map((each) => each.trim());
  if (!all.every((each) => /^[^\s:/]+:\d{1,5}$|^\[[0-9a-fA-F:]+\]:\d{1,5}$/.test(each))) {
    throw new InvalidArgumentError('Expected host:port, or several with commas between them.');
  }
  return all;
}
