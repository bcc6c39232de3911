import { obstacleOf, type PlannedCommand, type Session, type Typing } from './session.ts';
import { notRun, pagesWithOwnTests, sessions } from './sessions.ts';
import { isMention, type ShownCommand } from './shown-commands.ts';

/** Gives each step its commands, and names what does not add up. */
export function plan(shown: readonly ShownCommand[]) {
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
