// Preloaded into the simulation's program, it plants the bug that `FLOTILLA_PLANTED_BUG` names in the threads that play seeds.
import { register } from 'node:module';
import { isMainThread, MessageChannel } from 'node:worker_threads';

if (!isMainThread) {
  const { findMutant } = await import('../../mutants/dist/mutants.js');
  const { port2: port } = new MessageChannel();
  const data = { edits: findMutant(process.env.FLOTILLA_PLANTED_BUG).edits, port };
  register('../../mutants/dist/load-hook.js', import.meta.url, { data, transferList: [port] });
}
