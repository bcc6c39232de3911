import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { describe, expect, test } from 'vitest';
import { type Cut, planCuts } from '../src/power-cut/cut-plan.ts';
import { playSeries } from '../src/power-cut/cut-series.ts';
import { absent, journalLine, Ledger } from '../src/power-cut/ledger.ts';

const randomOf = (seed: number) => createSystemRuntime({ logger: silentLogger, seed }).random;

describe('the ledger', () => {
  const done = (key: string, state: string) =>
    journalLine('begun', key, state) + journalLine('acknowledged', key, state);
  const audit = (journal: string, found: Record<string, string>) => {
    const ledger = new Ledger();
    ledger.record(journal);
    return ledger.audit(new Map(Object.entries(found)));
  };

  test('complains of a lost write, an older value, a deleted key that is back, and a key that nobody wrote', () => {
    const journal = done('lost', '1') + done('old', '1') + done('old', '2') + done('back', '1') + done('back', absent);
    expect(audit(journal, { old: '1', back: '1', invented: '1' })).toEqual([
      'lost is absent, but 1 was acknowledged',
      'old is 1, but 2 was acknowledged',
      'back is 1, but absent was acknowledged',
      'invented is 1, but absent was acknowledged',
    ]);
  });

  test('allows a write whose acknowledgement did not come, or came in part, to be there or not', () => {
    const journal = `${done('key', '1')}${journalLine('begun', 'key', '22')}acknowledged key 2`;
    expect(audit(journal, { key: '1' })).toEqual([]);
    expect(audit(journal, { key: '22' })).toEqual([]);
    expect(audit(journal, { key: 'damaged' })).toHaveLength(1);
  });

  test('holds the next cut to what was read after this one', () => {
    const ledger = new Ledger();
    ledger.record(done('key', '1') + journalLine('begun', 'key', '2'));
    expect(ledger.audit(new Map([['key', '2']]))).toEqual([]);
    expect(ledger.audit(new Map([['key', '1']]))).toEqual(['key is 1, but 2 was acknowledged']);
  });
});

describe('the plan', () => {
  const survey = {
    onNewDisks: new Map([
      ['rename to marker', 1],
      ['sync log', 100],
    ]),
    onUsedDisks: new Map([
      ['sync log', 50],
      ['create log (a log switch)', 2],
    ]),
  };
  const nameOf = ({ isOnNewDisks, moment }: Cut) =>
    typeof moment === 'number' ? 'random' : `${moment.side} ${moment.step}${isOnNewDisks ? ', new' : ''}`;

  test('cuts before and after every step, on new disks where only those have the step', () => {
    expect(planCuts(survey, undefined, randomOf(1)).map(nameOf).sort()).toEqual([
      'after create log (a log switch)',
      'after create log (a log switch)',
      'after rename to marker, new',
      'after sync log',
      'before create log (a log switch)',
      'before create log (a log switch)',
      'before rename to marker, new',
      'before sync log',
      'random',
    ]);
  });

  test('begins at a log switch, and fills a longer series with random moments', () => {
    expect(planCuts(survey, 1, randomOf(2)).map(nameOf)).toEqual(['after create log (a log switch)']);
    const names = planCuts(survey, 20, randomOf(2)).map(nameOf);
    expect(names.filter((name) => name === 'random')).toHaveLength(12);
  });
});

test('a series ends at the first cut that fails, and prints why', async () => {
  const complaints = [[], [], [], ['key is absent, but 1 was acknowledged']];
  const play = async () => {
    return {
      isReached: true,
      acknowledged: 7,
      steps: new Map([['sync log', 1]]),
      complaints: complaints.shift() ?? [],
    };
  };
  const lines: string[] = [];
  expect(await playSeries({ play }, 10, randomOf(1), (line) => lines.push(line))).toMatchObject({
    passed: 3,
    failed: 1,
  });
  expect(lines.join('\n')).toMatch(/^not ok 4: \w+ sync log #1; 7 writes acknowledged\n +key is absent, but 1 was/m);
});

describe('the command', () => {
  const main = fileURLToPath(new URL('../dist/power-cut/main.js', import.meta.url));
  const run = (...args: string[]) => spawnSync(process.execPath, args, { encoding: 'utf8' });

  test('names an option that is wrong', () => {
    expect(run(main, '--cuts', 'many')).toMatchObject({
      status: 64,
      stderr: 'power-cut: --cuts must be a whole number, 2 or more (--help lists the options)\n',
    });
  });

  test.runIf(process.platform === 'linux')('says that it needs root', () => {
    expect(run('--import', 'data:text/javascript,process.getuid = () => 1000', main)).toMatchObject({
      status: 69,
      stderr: 'power-cut: this command needs root, because it mounts file systems on loop devices\n',
    });
  });
});
