import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { onTestFinished } from 'vitest';
import { CrashEvidence } from '../../../packages/test-harness/src/processes/crash-evidence.ts';
import { findFreePorts } from '../../../packages/test-harness/src/processes/free-ports.ts';

const bin = fileURLToPath(new URL('../bin/flotilla-discovery.js', import.meta.url));

/** How a process ended. */
export interface Ended {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** A node in a process of its own, killed at the test's end if it still runs. */
export interface NodeProcess {
  readonly child: ChildProcess;
  readonly ended: Promise<Ended>;
  /** Resolves with its address once it answers reads; rejects when it ends before. */
  readonly serving: Promise<string>;
}

/** Starts the real command with JSON logs. */
export function startProcess(args: readonly string[], env: Readonly<Record<string, string>> = {}): NodeProcess {
  const child = spawn(process.execPath, [bin, ...args], {
    env: { PATH: process.env['PATH'], ...env },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  new CrashEvidence('the node', child, { env });
  onTestFinished(() => {
    child.kill('SIGKILL');
  });
  let stdout = '';
  let stderr = '';
  child.stderr.on('data', (chunk: Buffer) => {
    stderr += chunk.toString();
  });
  const ended = new Promise<Ended>((resolve, reject) => {
    child.on('error', reject);
    child.on('close', (code) => resolve({ code, stdout, stderr }));
  });
  const serving = new Promise<string>((resolve, reject) => {
    let address = '';
    createInterface({ input: child.stdout }).on('line', (line) => {
      stdout += `${line}\n`;
      const fields = line.startsWith('{"level"') ? JSON.parse(line) : {};
      address ||= fields.address ?? '';
      if (line.includes('the node answers reads')) resolve(address);
    });
    ended.then(
      ({ code }) => reject(new Error(`ended with ${code ?? child.signalCode} before it served: ${stderr}`)),
      reject,
    );
  });
  // A test that expects a refusal does not wait for this.
  serving.catch(() => {});
  return { child, ended, serving };
}

/** Addresses on this machine that nothing listens on. */
export async function freeAddresses(count: number): Promise<string[]> {
  return (await findFreePorts(count)).map((port) => `127.0.0.1:${port}`);
}
