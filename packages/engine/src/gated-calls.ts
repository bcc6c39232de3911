// The calls of classic-level that the termination of their thread turns into a crash of the process. In its `binding.cc`, each of them reads
// options or an array without looking whether Node-API has refused that, and so uses an uninitialized handle. `iterator_init` and
// `snapshot_init` also leak what they have opened when they cannot return it. LevelDB then aborts at its close, and until then the leaked
// snapshot breaks the rule of `snapshot-epochs.ts`.
//
// All other calls, such as `getSync`, a page of an iterator or a put into a batch, check each step or use only what Node-API never refuses.
// So do the completions of asynchronous calls.
import { mkdir } from 'node:fs/promises';
import { callAddon } from '@flotilla/runtime';

type Method = (...args: unknown[]) => unknown;

/** Each of these calls the addon before it awaits anything. */
const gatedMethods = ['_batch', '_clear', '_del', '_getMany', '_iterator', '_put', '_snapshot'] as const;

/** The methods that abstract-level specifies for implementors. */
interface Implementation extends Record<(typeof gatedMethods)[number], Method> {
  readonly location: string;
  _open(options: { readonly createIfMissing: boolean }): Promise<void>;
  _chainedBatch(): { _write: Method };
}

/** Leads those calls of a database that is not open yet through the addon gate. */
export function gateCalls(database: { readonly location: string }): void {
  const level = database as Implementation;
  for (const name of gatedMethods) gate(level, name);
  const { _chainedBatch: chainedBatch, _open: open } = level;
  level._chainedBatch = () => gate(chainedBatch.call(level), '_write');
  level._open = async (options) => {
    if (options.createIfMissing) await mkdir(level.location, { recursive: true, mode: 0o700 });
    return callAddon(() => open.call(level, withoutMkdir(options)));
  };
}

function gate<Name extends string, Owner extends Record<Name, Method>>(owner: Owner, name: Name): Owner {
  const method = owner[name];
  return Object.assign(owner, { [name]: (...args: unknown[]) => callAddon(() => method.apply(owner, args)) });
}

/**
 * With `createIfMissing`, `_open` awaits a `mkdir` of its own, and would call the addon after it has left the gate. So the option is false
 * at its first reading, which is that of `_open`, and has its value when the addon reads it.
 */
function withoutMkdir<Options extends { readonly createIfMissing: boolean }>(options: Options): Options {
  return {
    ...options,
    get createIfMissing(): boolean {
      Object.defineProperty(this, 'createIfMissing', { value: options.createIfMissing });
      return false;
    },
  };
}
