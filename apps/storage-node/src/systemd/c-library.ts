// Calls of the C library for which Node has no function, through the prebuilt addon ffi-rs.
import { createRequire } from 'node:module';

/** The kinds of parameters that are used: `int`, `size_t`, and a pointer to bytes. */
export type ParameterKind = 'int' | 'size' | 'bytes';

/** Calls a function that returns an `int`. @throws {Error} if the library lacks the function, or if its result is negative. */
export type CLibrary = (name: string, kinds: readonly ParameterKind[], values: readonly unknown[]) => number;

/** The part of ffi-rs that is used. */
interface ForeignFunctions {
  readonly DataType: Readonly<Record<'I32' | 'U64' | 'U8Array', number>>;
  open(options: { library: string; path: string }): void;
  load(call: object): { readonly value: number; readonly errnoMessage: string };
}

/**
 * The C library of this process; `undefined` where the addon cannot be loaded. Call this before the node starts: the addon's loader makes
 * a diagnostic report of Node, which looks up the name of every connected address and waits for each worker thread.
 */
export function loadCLibrary(): CLibrary | undefined {
  let ffi: ForeignFunctions;
  try {
    ffi = createRequire(import.meta.url)('ffi-rs') as ForeignFunctions;
    // An empty path stands for the running program and its libraries.
    ffi.open({ library: 'self', path: '' });
  } catch {
    return undefined;
  }
  const { I32, U64, U8Array } = ffi.DataType;
  const types = { int: I32, size: process.arch === 'arm' ? I32 : U64, bytes: U8Array };
  return (funcName, kinds, paramsValue) => {
    const paramsType = kinds.map((kind) => types[kind]);
    const call = { library: 'self', funcName, retType: I32, paramsType, paramsValue, errno: true };
    const { errnoMessage, value } = ffi.load(call);
    if (value < 0) throw new Error(`${funcName}: ${errnoMessage}`);
    return value;
  };
}
