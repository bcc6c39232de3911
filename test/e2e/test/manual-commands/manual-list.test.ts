import { expect, test } from 'vitest';
import { plan } from './plan.ts';
import { commandsOf, shownCommands } from './shown-commands.ts';

const advice =
  'In test/manual-commands/sessions.ts, give each new command a step in a session, or list it in notRun with the reason why no test can run it. ' +
  "A command's name in the text needs neither, but must be in the reference: correct it, or run `npm run manual`";

test('every command of the manual is run, or listed with a reason', () => {
  expect(plan(shownCommands()).faults, advice).toEqual([]);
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
