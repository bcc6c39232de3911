import { type Finding, findingText, isProblem } from '@flotilla/scheduler-client';
import type { Terminal } from './terminal.ts';

/** A line for each finding. The worst comes last, where it stays in sight below long tables. */
export function findingLines(findings: readonly Finding[], terminal: Terminal): string {
  const note = terminal.style('output', 'yellow', 'NOTE:');
  const warning = terminal.style('output', ['red', 'bold'], 'WARNING:');
  return (['note', 'warning', 'trouble'] as const)
    .flatMap((severity) => findings.filter((finding) => finding.severity === severity))
    .map((finding) => `${isProblem(finding) ? warning : note} ${findingText(finding)}\n`)
    .join('');
}
