import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The paths of the main modules of the package's commands, each to be run with Node. */
export interface InstalledPrograms {
  readonly flotilla: string;
  readonly node: string;
  readonly scheduler: string;
  readonly discovery: string;
}

/**
 * The programs of the package `flotilla` that is installed in a project, as its manifest names them.
 *
 * @throws when the project does not have the package.
 */
export function installedPrograms(projectDirectory: string): InstalledPrograms {
  const home = join(projectDirectory, 'node_modules', 'flotilla');
  const commands = readCommands(home);
  const pathOf = (command: string): string => {
    const path = commands[command];
    if (path === undefined) throw new Error(`the package in ${home} has no command ${command}`);
    return join(home, path);
  };
  return {
    flotilla: pathOf('flotilla'),
    node: pathOf('flotilla-node'),
    scheduler: pathOf('flotilla-scheduler'),
    discovery: pathOf('flotilla-discovery'),
  };
}

function readCommands(home: string): Readonly<Record<string, string>> {
  try {
    return JSON.parse(readFileSync(join(home, 'package.json'), 'utf8')).bin ?? {};
  } catch (cause) {
    throw new Error(`the package flotilla is not installed in ${home}`, { cause });
  }
}
