import { archiveUsage } from './archive/suite.ts';
import { clusterUsage, UsageError } from './cluster/options.ts';
import { embeddedUsage } from './embedded/suite.ts';
import { idleUsage } from './idle/options.ts';
import { indexesUsage } from './indexes/suite.ts';
import { latencyUsage } from './latency/suite.ts';
import { machinesUsage } from './machines/suite.ts';
import { ordersUsage } from './orders/options.ts';
import { outagesUsage } from './outages/options.ts';
import { overloadUsage } from './overload/options.ts';
import { queueUsage } from './queue/suite.ts';
import { listsUsage } from './rows/lists-suite.ts';
import { rowsUsage } from './rows/suite.ts';
import { startUsage } from './start/suite.ts';
import { suites } from './suites.ts';

const args = process.argv.slice(2);
const isNamed = args[0] !== undefined && !args[0].startsWith('-');
const suite = suites.get(isNamed ? (args[0] ?? '') : 'cluster');
const usage = `usage: npm run bench -- [SUITE] [options]\nsuites: ${[...suites.keys()].join(', ')}\n\n${archiveUsage}\n\n${clusterUsage}\n\n${embeddedUsage}\n\n${idleUsage}\n\n${indexesUsage}\n\n${latencyUsage}\n\n${listsUsage}\n\n${machinesUsage}\n\n${ordersUsage}\n\n${outagesUsage}\n\n${overloadUsage}\n\n${queueUsage}\n\n${rowsUsage}\n\n${startUsage}\n`;

if (args.includes('--help')) process.stdout.write(usage);
else if (suite === undefined) refuse(usage);
else {
  try {
    await suite((line) => process.stdout.write(`${line}\n`), isNamed ? args.slice(1) : args);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    refuse(`${error.message}\n(npm run bench -- --help lists the options)\n`);
  }
}

function refuse(text: string): void {
  process.stderr.write(text);
  process.exitCode = 64;
}
