import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { obstacleOf, type PlannedCommand, runSession, type Session, type Typing } from './session.ts';
import { notRun, pagesWithOwnTests, sessions } from './sessions.ts';
import { commandsOf, isMention, type ShownCommand, shownCommands } from './shown-commands.ts';

const advice =
  'In test/manual-commands/sessions.ts, give each new command a step in a session, or list it in notRun with the reason why no test can run it. ' +
  "A command's name in the text needs neither, but must be in the reference: correct it, or run `npm run manual`";

/** Gives each step its commands, and names what does not add up. */
function plan(shown: readonly ShownCommand[]) {
  const isListed = ({ text }: ShownCommand) => Object.keys(notRun).some((start) => text.startsWith(start));
  const hasOwnTest = ({ page, place }: ShownCommand) => place === 'console' && pagesWithOwnTests.includes(page);
  const left = new Set(shown.filter((command) => !isListed(command) && !hasOwnTest(command) && !isMention(command)));
  const faults: string[] = [];
  const commandsOfSession = ({ steps }: Session): PlannedCommand[] =>
    steps.flatMap((step): PlannedCommand[] => {
      if ('own' in step) return [{ ...step, page: 'the test', text: step.own, output: '' }];
      const fitting = [...left].filter(({ page, text }) => page === step.page && text.startsWith(step.start));
      if (fitting.length === 0) faults.push(`${step.page} has no further command that begins with "${step.start}"`);
      return fitting.slice(0, step.only).flatMap((command) => {
        left.delete(command);
        const text = filled(command.text, step);
        const obstacle = obstacleOf(text);
        if (obstacle === undefined) return [{ ...step, text, output: command.output }];
        faults.push(`${command.page} shows \`${command.text}\`, which cannot run as it is: ${obstacle}`);
        return [];
      });
    });
  const planned = sessions.map((session) => ({ ...session, commands: commandsOfSession(session) }));
  for (const { page, text } of left) faults.push(`${page} shows \`${text}\`, which is neither run nor listed`);
  for (const start of Object.keys(notRun)) {
    if (!shown.some(({ text }) => text.startsWith(start))) faults.push(`notRun lists "${start}", which no page shows`);
  }
  return { planned, faults };
}

function filled(text: string, { fill = {} }: Typing): string {
  return Object.entries(fill).reduce((typed, [part, other]) => typed.replace(part, () => other), text);
}

const { faults, planned } = plan(shownCommands());

test('every command of the manual is run, or listed with a reason', () => {
  expect(faults, advice).toEqual([]);
});

test.each([
  ['new.md', '```sh\nflotilla put a b\n```', 'neither run nor listed'],
  ['new.md', 'Run `flotilla store removal ID`.', 'neither run nor listed'],
  ['new.md', 'Run `flotilla status --verbose`.', 'neither run nor listed'],
  ['indexes.md', '```console\n$ flotilla --scheduler example.org:7410 status\n```', 'it names example.org'],
])('a further command in %s is noticed: %j', (page, markdown, fault) => {
  expect(plan([...shownCommands(), ...commandsOf(page, markdown)]).faults).toContainEqual(
    expect.stringContaining(fault),
  );
});

// Only Linux has further addresses on loopback.
test.runIf(process.platform === 'linux').for(planned)(
  '$name',
  { timeout: 600_000 },
  async ({ commands, needs }, { skip }) => {
    const missing = needs.filter((program) => spawnSync('sh', ['-c', `command -v ${program}`]).status !== 0);
    skip(missing.length > 0, `${missing.join(' and ')} must be installed`);
    await runSession(commands);
  },
);
