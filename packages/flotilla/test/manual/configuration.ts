import type { ProgramDescription, ProgramOption } from '@flotilla/program';
import { formatSetting, settingTable } from '@flotilla/scheduler';
import { createDiscoveryProgram } from '../../../../apps/discovery/src/discovery-program.ts';
import { schedulerProgram } from '../../../../apps/scheduler/src/scheduler-program.ts';
import { storageNodeProgram } from '../../../../apps/storage-node/src/storage-node-program.ts';
import { code, plain, table } from './markdown.ts';

/** The generated parts of `configuration.md`, from the tables that the programs parse their options by. */
export function configurationParts(): Record<string, string> {
  return {
    node: optionsOf(storageNodeProgram),
    scheduler: optionsOf(schedulerProgram),
    discovery: optionsOf(createDiscoveryProgram({ environment: {}, machineName: '' })),
    settings: table(
      ['setting', 'default', 'meaning'],
      settingTable.map((entry) => [code(entry.name), code(formatSetting(entry.default)), plain(entry.description)]),
    ),
  };
}

function optionsOf<Config extends object>({ options, defaults, fileVariable }: ProgramDescription<Config>): string {
  const rowOf = ({ key, flag, argument, environment, description }: ProgramOption<keyof Config & string>) => {
    return [code(`${flag} ${argument}`.trim()), code(environment), code(defaults[key]), plain(description)];
  };
  const groups = [...new Set(options.map(({ group }) => group))].map((group) => {
    const rows = options.filter((option) => option.group === group).map(rowOf);
    return `${group === undefined ? '' : `### ${group}\n\n`}${table(['flag', 'variable', 'default', 'meaning'], rows)}`;
  });
  return [`\`--config\` or ${code(fileVariable)} names the file.`, ...groups].join('\n\n');
}
