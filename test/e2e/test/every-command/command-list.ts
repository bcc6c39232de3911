import { execFileSync } from 'node:child_process';
import { programs } from '../../src/programs.ts';
import { accountCases } from './account-cases.ts';
import { archiveCases } from './archive-cases.ts';
import { clusterCases } from './cluster-cases.ts';
import { coordinationCases } from './coordination-cases.ts';
import { dataCases } from './data-cases.ts';
import { discoveryCases } from './discovery-cases.ts';

/** The words of each command, from the completion script, which the program makes by walking its own table of commands. */
export const commands = Array.from(
  execFileSync(process.execPath, [programs.flotilla, 'completion', 'bash'], { encoding: 'utf8' }).matchAll(
    /^ *'flotilla ([^']+)'\) words=/gm,
  ),
  ([, name = '']) => name,
);
/** The commands that have commands of their own. */
export const groups = commands.filter((name) => commands.some((other) => other.startsWith(`${name} `)));
/** The commands that have a case. */
export const covered = new Set(
  [dataCases, coordinationCases, discoveryCases, accountCases, clusterCases, archiveCases].flatMap(Object.keys),
);
