import { realpathSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createRawClient } from '@flotilla/client';
import { installedPrograms, ProcessCluster } from '@flotilla/test-harness';
import { credentials } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import { installedPackage } from '../src/installed-package.ts';

const { directory, programs } = installedPackage();

test('the programs of the tests are copies outside the checkout', () => {
  const checkout = realpathSync(fileURLToPath(new URL('../../..', import.meta.url))) + sep;
  expect(Object.values(programs).filter((path) => realpathSync(path).startsWith(checkout))).toEqual([]);
});

test('the imports of the tests are the modules of the installed package', () => {
  const require = createRequire(join(directory, 'package.json'));
  expect(createRawClient).toBe(require('flotilla/client').createRawClient);
  expect(ProcessCluster).toBe(require('flotilla/test').ProcessCluster);
  expect(credentials).toBe(require('@grpc/grpc-js').credentials);
});

test('a project without the package is named', () => {
  expect(() => installedPrograms(join(directory, 'empty'))).toThrow(/flotilla is not installed in .*empty/);
});
