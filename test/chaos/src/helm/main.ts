// `npm run soak:helm`.
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { parseArgs } from 'node:util';
import { components } from '../kubernetes/control-plane.ts';
import { ChartTrial } from './chart-trial.ts';

const usage = `usage: npm run soak:helm

Installs the Helm chart into a control plane of Kubernetes on loopback, and runs its pods as processes. The release is updated while a node
is down, grows, and is uninstalled. The last line is "N passed, M failed". Needs Linux, and on the PATH helm and, in one directory,
${components.join(', ')} of Kubernetes 1.33 or later.

Exit codes: 0 everything held · 1 something failed · 64 invalid options, or a program is missing · 130 interrupted
`;

const steps = ['checkValues', 'install', 'updateWhileOneIsDown', 'grow', 'checkWrites', 'uninstall'] as const;

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

function directoryOf(names: readonly string[]): string {
  const places = (process.env['PATH'] ?? '').split(delimiter);
  const found = places.find((place) => names.every((name) => existsSync(join(place, name))));
  if (found === undefined) throw new Error(`needs ${names.join(', ')} on the PATH`);
  return found;
}

function findPrograms() {
  try {
    if (parseArgs({ options: { help: { type: 'boolean' } } }).values.help === true) return undefined;
    return { helm: join(directoryOf(['helm']), 'helm'), binDirectory: directoryOf(components) };
  } catch (error) {
    process.stderr.write(`soak:helm: ${(error as Error).message} (--help tells more)\n`);
    return process.exit(64);
  }
}

const found = findPrograms();
if (found === undefined) process.stdout.write(usage);
else {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-helm-'));
  // The exit kills every process that is left.
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130));
  say(`== the Helm chart; logs are in ${directory} until all has passed`);
  let passed = 0;
  try {
    const trial = await ChartTrial.start({ ...found, directory });
    for (const step of steps) {
      say(`ok   ${await trial[step]()}`);
      passed += 1;
    }
    process.once('exit', () => rmSync(directory, { recursive: true, force: true, maxRetries: 3 }));
  } catch (error) {
    const { cause, message } = error as Error;
    say(`FAIL ${message}${cause instanceof Error ? `: ${cause.message}` : ''}`);
  }
  const failed = passed === steps.length ? 0 : 1;
  say(`${passed} passed, ${failed} failed`);
  process.exit(failed);
}
