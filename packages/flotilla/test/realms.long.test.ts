import { execFile } from 'node:child_process';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { findFreePorts } from '../../test-harness/src/processes/free-ports.ts';
import { callsAcrossRealms } from './realm-program.ts';

// The real runners are in `install/frameworks.soak.test.ts`. This program changes its globals as their jsdom environments do.
const environment = `
const other = process.getBuiltinModule('node:vm').runInNewContext('({ Uint8Array, ArrayBuffer, Date, Error, RangeError, TypeError })');
Object.assign(globalThis, other);
globalThis.EventTarget = class {};
`;

test("a database works where Node's bytes and errors are no instances of the global classes", async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'flotilla-realm-'));
  const [port] = await findFreePorts(1);
  const program = environment + callsAcrossRealms('await import', folder.path, port as number);
  const options = { cwd: import.meta.dirname };
  const { stderr } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program], options);
  expect(stderr).toBe('');
});
