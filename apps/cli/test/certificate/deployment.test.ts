import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const read = (path: string): string =>
  readFileSync(new URL(`../../../../${path}`, import.meta.url), 'utf8').replaceAll('\r', '');

test("the systemd unit's user is made beforehand, and owns the key", () => {
  const unit = read('apps/deploy/flotilla-node.service');
  const [user, certs] = [/^User=(.+)/m.exec(unit)?.[1], /FLOTILLA_CERTS=(.+)/.exec(unit)?.[1]];
  expect(unit).toMatch(new RegExp(`useradd .* ${user}\n`));
  expect(unit).toMatch(new RegExp(`install -d -o ${user} .* ${certs}\n`));
  expect(unit).toMatch(new RegExp(`install -o ${user} .* node.key .*${certs}\n`));
});

test.each([
  ['.gitignore', ['certs/', '*.key']],
  ['.dockerignore', ['**/certs', '**/*.key']],
])('%s leaves out what `flotilla cert` writes into a checkout', (file, patterns) => {
  expect(read(file).split('\n')).toEqual(expect.arrayContaining(patterns));
});
