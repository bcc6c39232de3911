import { rm } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { compileExamples, docExamples } from '../src/doc-examples.ts';

// Every example of code in the manual or a README is a whole program, or a module of one, that compiles as it is pasted into a project.

const examples = docExamples();

test('examples import nothing that only the checkout has', () => {
  expect([...examples].filter(([, code]) => code.includes('@flotilla/')).map(([name]) => name)).toEqual([]);
});

test('examples compile as they are pasted', async () => {
  expect(examples.size).toBeGreaterThan(20);
  const { complaints, project } = await compileExamples(examples);
  await rm(project, { recursive: true, force: true });
  expect(complaints).toBe('');
});
