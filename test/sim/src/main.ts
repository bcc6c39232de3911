import { exploreCommand, simCommand } from './command.ts';

const args = process.argv.slice(2);
process.exitCode = await (args[0] === 'explore' ? exploreCommand(args.slice(1)) : simCommand(args));
