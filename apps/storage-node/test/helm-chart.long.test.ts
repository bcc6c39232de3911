import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { parse, parseAllDocuments, stringify } from 'yaml';

const chart = fileURLToPath(new URL('../../deploy/chart', import.meta.url));
const manual = readFileSync(new URL('../../../packages/flotilla/docs/helm.md', import.meta.url), 'utf8');
/** conda-forge has Helm as kubernetes-helm. */
const withHelm = test.skipIf(spawnSync('helm', ['version']).status !== 0);

/** The chart's objects by their kinds, and the pod. Rendering reaches no cluster. */
function render(values: object, folder = chart) {
  const input = stringify({
    image: { repository: 'flotilla.invalid/flotilla' },
    certificateSecret: 'certs',
    ...values,
  });
  const args = ['template', 'shop', folder, '--namespace', 'shop', '--values', '-'];
  const { status, stderr, stdout } = spawnSync('helm', args, { input, encoding: 'utf8' });
  if (status !== 0) throw new Error(stderr);
  const objects = Object.fromEntries(
    parseAllDocuments(stdout).map((document) => [document.get('kind'), document.toJS()]),
  );
  const pod = objects['StatefulSet'].spec.template.spec;
  return { objects, pod, container: pod.containers[0] };
}

withHelm("the manual's values give the nodes secrets, a key file, a volume and a service account", () => {
  const examples = [...manual.matchAll(/```yaml\n([^`]+)```/g)].map(([, text = '']) => parse(text));
  const { container, objects, pod } = render(Object.assign({}, ...examples));
  expect(container.envFrom).toEqual([{ secretRef: { name: 'flotilla-s3' } }]);
  expect(container.env).toContainEqual({ name: 'AWS_REGION', value: 'eu-west-1' });
  expect(container.volumeMounts.slice(-2)).toEqual([
    { name: 'archive-key', mountPath: '/archive-key', readOnly: true },
    { name: 'archive', mountPath: '/archive' },
  ]);
  const items = [{ key: 'archive.key', path: 'archive.key' }];
  expect(pod.volumes.slice(-2)).toEqual([
    { name: 'archive-key', secret: { secretName: 'flotilla-archive-key', defaultMode: 0o440, items } },
    { name: 'archive', persistentVolumeClaim: { claimName: 'flotilla-archive' } },
  ]);
  expect(pod).toMatchObject({ serviceAccountName: 'shop-flotilla', automountServiceAccountToken: false });
  expect(objects['ServiceAccount'].metadata).toMatchObject({
    name: 'shop-flotilla',
    namespace: 'shop',
    annotations: { 'eks.amazonaws.com/role-arn': expect.stringMatching(/^arn:/) },
  });
});

withHelm('a variable is a plain value or comes from a secret', () => {
  const valueFrom = { secretKeyRef: { name: 's3', key: 'secret' } };
  const { container } = render({ env: { A: 200_000_000, B: false, C: { valueFrom } } });
  expect(container.env.slice(-3)).toEqual([
    { name: 'A', value: '200000000' },
    { name: 'B', value: 'false' },
    { name: 'C', valueFrom },
  ]);
});

withHelm('a named service account is made only on request', () => {
  const { objects, pod } = render({ serviceAccount: { name: 'backups' } });
  expect([pod.serviceAccountName, objects['ServiceAccount']]).toEqual(['backups', undefined]);
  const made = render({ serviceAccount: { name: 'backups', create: true } });
  expect(made.objects['ServiceAccount'].metadata.name).toBe('backups');
});

withHelm('values without the keys for an archive, as --reuse-values gives them, leave the pod as it is', () => {
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-chart-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  cpSync(chart, folder, { recursive: true });
  const defaults = parse(readFileSync(join(chart, 'values.yaml'), 'utf8'));
  for (const key of ['envFrom', 'archiveKeySecret', 'extraVolumes', 'extraVolumeMounts', 'serviceAccount'])
    delete defaults[key];
  writeFileSync(join(folder, 'values.yaml'), stringify(defaults));
  const { objects } = render({}, folder);
  expect(objects).toEqual(render({}).objects);
  expect(JSON.stringify(objects)).not.toMatch(/envFrom|archive|serviceAccountName/);
});

withHelm.each([
  [{ serviceAccount: { annotations: { a: 'b' } } }, /needs serviceAccount.create=true/],
  [{ env: { A: { secretKeyRef: { name: 's3' } } } }, /valueFrom/],
  [{ extraVolumeMounts: [{ name: 'archive' }] }, /mountPath/],
])('the values %j are refused with their cause', (values, cause) => {
  expect(() => render(values)).toThrow(cause);
});
