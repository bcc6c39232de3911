// @ts-check
// What the release check needs, since without it tests would skip themselves.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { root } from '../setup.mjs';

const debian = {
  'etcd-server etcd-client': ['etcd', 'etcdctl'],
  chromium: ['chromium'],
  'iproute2 nftables': ['ip', 'nft'],
  'openssl jq': ['openssl', 'jq'],
  'e2fsprogs gcc libc6-dev': ['mkfs.ext4', 'gcc'],
};
const condaForge = {
  seaweedfs: ['weed'],
  'kubernetes-helm': ['helm'],
  'kubernetes-server': ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'],
};

/**
 * @param {Record<string, string[]>} programsByPackages
 * @param {(packages: string) => string} adviceFor
 */
function lacking(programsByPackages, adviceFor) {
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  return Object.entries(programsByPackages)
    .filter(([, names]) => !names.every((name) => folders.some((folder) => existsSync(join(folder, name)))))
    .map(([packages, names]) => `${names.join(', ')}: ${adviceFor(packages)}`);
}

/** What is missing, each with the way to get it. */
export function lacksForRelease() {
  const isClean = spawnSync('git', ['status', '--porcelain'], { cwd: root, encoding: 'utf8' }).stdout === '';
  const hasNamespaces = spawnSync('unshare', ['--net', '--mount', '--pid', '--fork', 'true']).status === 0;
  return [
    ...(isClean ? [] : ['a checkout without changes']),
    ...(hasNamespaces ? [] : ['Linux, root, and the right to make namespaces with unshare']),
    ...lacking(debian, (packages) => `apt-get install ${packages}`),
    ...lacking(condaForge, (name) => `micromamba create -p DIR -c conda-forge ${name}, and add DIR/bin to the PATH`),
  ];
}
