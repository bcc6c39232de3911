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

test('the instances of the systemd template are confined as the unit is, and share neither a port nor a directory', () => {
  const settingsOf = (file: string): string[] => {
    const lines = read(`apps/deploy/${file}`).replaceAll('\\\n', '').split('\n');
    return lines.filter((line) => /^\w+=/.test(line));
  };
  const template = settingsOf('flotilla-node@.service');
  const own = /^(Description|ExecStart|Environment|EnvironmentFile|StateDirectory)=/;
  expect(template.filter((line) => !own.test(line))).toEqual(
    settingsOf('flotilla-node.service').filter((line) => !own.test(line)),
  );
  const directory = /^StateDirectory=(.*%i)$/m.exec(template.join('\n'))?.[1];
  expect(template).toContain(`Environment=FLOTILLA_DATA_DIR=/var/lib/${directory}`);
  expect(template.find((line) => line.startsWith('ExecStart='))).toMatch(/--listen=\S+:%i .*--http=\S+:1%i/);
});

test('every stage of the image has the one exact version of Node that the README names', () => {
  const dockerfile = read('apps/deploy/Dockerfile');
  const version = /^ARG NODE_VERSION=(\d+\.\d+\.\d+)$/m.exec(dockerfile)?.[1];
  expect(read('apps/deploy/README.md')).toContain(`Node ${version},`);
  for (const [, tag] of dockerfile.matchAll(/^FROM node:(\S+)/gm)) expect(tag).toMatch(/^\$\{NODE_VERSION\}-slim$/);
});
