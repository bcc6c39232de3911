// @ts-check
// What the parts need of the machine. Each function returns what is missing, with the way to get it.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';

/**
 * Whether one folder of the `PATH` has all these programs.
 * @param {readonly string[]} names
 */
function isOnPath(...names) {
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  return folders.some((folder) => names.every((name) => existsSync(join(folder, name))));
}

/**
 * @param {string} packages
 * @param {readonly string[]} names
 */
export function fromDebian(packages, ...names) {
  return names.every((name) => isOnPath(name)) ? [] : [`${names.join(', ')}: apt-get install ${packages}`];
}

/**
 * @param {string} name
 * @param {readonly string[]} programs
 */
export function fromCondaForge(name, ...programs) {
  if (isOnPath(...programs)) return [];
  return [`${programs.join(', ')}: micromamba create -p DIR -c conda-forge ${name}, and add DIR/bin to the PATH`];
}

export function helm() {
  return fromCondaForge('kubernetes-helm', 'helm');
}

export function kubernetes() {
  return fromCondaForge('kubernetes-server', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler');
}

export function browser() {
  const isThere =
    existsSync(process.env['CHROMIUM'] ?? '') || isOnPath('chromium-browser') || isOnPath('google-chrome');
  return isThere ? [] : fromDebian('chromium', 'chromium');
}

/** What it takes to mount file systems of one's own, and to stop them. */
export function ownFileSystems() {
  if (process.platform !== 'linux') return ['Linux'];
  const programs = [...fromDebian('e2fsprogs', 'mkfs.ext4'), ...fromDebian('gcc libc6-dev', 'gcc')];
  if (process.getuid?.() !== 0) return ['root, to mount file systems: run the command as root', ...programs];
  const hasNamespaces = spawnSync('unshare', ['--net', '--mount', '--pid', '--fork', 'true']).status === 0;
  return [
    ...(hasNamespaces ? [] : ['the right to make namespaces with unshare: use a privileged container']),
    ...programs,
  ];
}
