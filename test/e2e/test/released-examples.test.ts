import { readFile, rm } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { CommandCluster } from '../src/command-cluster.ts';
import { compileExamples, docExamples, hasCommit, runExample } from '../src/doc-examples.ts';
import { explainedChanges } from './explained-changes.ts';
import outputs from './released-outputs.json' with { type: 'json' };

// The examples of the 0.9 manual compile against the packed package, and print what they printed then. test/compat/README.md says what to
// do when one fails.

const commit = '9b064480';
const isInHistory = hasCommit(commit);
if (!isInHistory) process.stderr.write(`skipped: the history of this checkout does not have the commit ${commit}\n`);

describe.runIf(isInHistory)('the examples of the 0.9 manual', { timeout: 600_000 }, () => {
  let examples: Map<string, string>;
  let cluster: CommandCluster;
  beforeAll(async () => {
    examples = docExamples(commit);
    cluster = await CommandCluster.start(1);
  });
  afterAll(() => cluster?.close());

  async function compiled(programs: Iterable<readonly [string, string]>) {
    const result = await compileExamples(programs);
    onTestFinished(() => rm(result.project, { recursive: true, force: true }));
    return result;
  }

  test('compile and run, after the steps that the changelog gives', async () => {
    const upgraded = new Map(examples);
    for (const { example, edits } of explainedChanges) {
      for (const [before, after] of edits) {
        expect(upgraded.get(example)).toContain(before);
        upgraded.set(example, upgraded.get(example)!.split(before).join(after));
      }
    }
    const { complaints, project } = await compiled(upgraded);
    expect(complaints).toBe('');
    const printed: Record<string, string> = {};
    for (const name of Object.keys(outputs)) printed[name] = await runExample(project, name, cluster.schedulerAddress);
    expect(printed).toEqual(outputs);
  });

  for (const { example, inChangelog, warning } of explainedChanges) {
    test(`${example} fails loudly without its step, which the changelog explains`, async () => {
      expect(await readFile(new URL('../../../CHANGELOG.md', import.meta.url), 'utf8')).toContain(inChangelog);
      const { complaints, project } = await compiled([[example, examples.get(example)!]]);
      if (complaints !== '') return;
      const errors = runExample(project, example, cluster.schedulerAddress, 'stderr');
      if (warning === undefined) await expect(errors).rejects.toThrow();
      else expect(await errors).toContain(warning);
    });
  }
});
