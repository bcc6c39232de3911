// @ts-check
/** @import { JobEnd, Program } from '../checks/terms.ts' */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { quietNx } from '../setup.mjs';

const keeper = fileURLToPath(new URL('keeper.mjs', import.meta.url));
/** So many of a program's last lines explain its failure. */
const lastLines = 12;
/** A process that the keeper could not find may hold the output open for ever. */
const drainMs = 5_000;

/**
 * Runs Node under a keeper, until the program ends or `stop` aborts. No process of the program is left then.
 * @param {Program} program
 * @param {{ root: string, nice: number, stop: AbortSignal, onLine: (line: string) => void }} options
 * @returns {Promise<JobEnd>}
 */
export async function runProgram({ args, environment }, { root, nice, stop, onLine }) {
  const env = quietNx({ ...process.env, ...environment, NO_COLOR: '1' });
  const child = spawn(process.execPath, [keeper, String(nice), ...args], { cwd: root, env, detached: true });
  const release = () => child.stdin.destroy();
  stop.addEventListener('abort', release);
  /** @type {string[]} */
  let tail = [];
  for (const input of [child.stdout, child.stderr]) {
    createInterface({ input }).on('line', (line) => {
      if (line.trim() !== '') tail = [...tail, line.slice(0, 300)].slice(-lastLines);
      onLine(line);
    });
  }
  const drained = once(child, 'exit').then(() => sleep(drainMs, undefined, { ref: false }));
  await Promise.race([once(child, 'close'), drained]);
  stop.removeEventListener('abort', release);
  for (const stream of [child.stdin, child.stdout, child.stderr]) stream.destroy();
  const description = [`the program has ended with ${child.exitCode ?? child.signalCode}`, ...tail].join('\n');
  return { status: child.exitCode, description };
}
