// etcd's `--config-file`. Its keys are the names of the flags, except for those of TLS, which stand in two sections
// (`configYAML` in etcd's `server/embed/config.go`).
import { OptionsError, readConfigText } from '@flotilla/program';
import { type Document, isAlias, isScalar, parseDocument, Scalar, visit } from 'yaml';
import { etcdFlags } from './etcd-flags.ts';
import { judgeOtherFlag } from './other-flags.ts';
import { etcdScalarOf } from './yaml-scalar.ts';

/** One option, from any source, with its value as the flag would have it. */
export interface Setting {
  /** The name of the flag, without dashes. */
  readonly name: string;
  readonly value: string;
  /** Where it was given, in words for the user. */
  readonly origin: string;
}

const sharedKeys = [
  'cert-file',
  'key-file',
  'trusted-ca-file',
  'client-cert-auth',
  'auto-tls',
  'client-cert-file',
  'client-key-file',
  'ca-file',
];

/** Parts of the names of keys that protect a port. */
const securityWords = /cert|tls|cipher|trusted|allowed|transport|secur|verif|auth|(^|[-_])(ca|crl)([-_]|$)/;

/** The keys of names, paths and words. etcd turns `name: no` into the name `false`, which nobody means. */
const textKeys = /(^name|^proxy|-dir|-file|-cn|-hostname|-token)$/i;

/** For each section, the flag of each of its keys. */
const sections = new Map<string, ReadonlyMap<string, string>>([
  [
    'client-transport-security',
    new Map([
      ...sharedKeys.map((key) => [key, key] as const),
      ['allowed-cn', 'client-cert-allowed-cn'],
      ['allowed-hostname', 'client-cert-allowed-hostname'],
    ]),
  ],
  [
    'peer-transport-security',
    new Map([
      ...[...sharedKeys, 'skip-client-san-verification'].map((key) => [key, `peer-${key}`] as const),
      ['allowed-cn', 'peer-cert-allowed-cn'],
      ['allowed-hostname', 'peer-cert-allowed-hostname'],
      // The name in the sample file of earlier versions.
      ['peer-client-cert-auth', 'peer-client-cert-auth'],
    ]),
  ],
]);

/**
 * The settings of a file, without those that are empty. etcd passes over a key of TLS that is misspelt or misplaced; here that is one of the
 * `faults`, since the port would be less protected than the file says.
 *
 * @throws {OptionsError} when the file cannot be read, or is no YAML mapping.
 */
export function readConfigFile(path: string): { readonly settings: Setting[]; readonly faults: string[] } {
  const settings: Setting[] = [];
  const faults: string[] = [];
  const refuse = (origin: string, value: unknown, reason: string): void => {
    if (textOf(value) !== '' && value !== false) faults.push(`${origin}: ${reason}`);
  };
  const take = (name: string, value: unknown, origin: string): void => {
    if (textOf(value) !== '') settings.push({ name, value: flagValueOf(name, value), origin });
  };
  for (const [key, value] of entriesOf(parse(path))) {
    const section = sections.get(key);
    const home = [...sections].find(([, flags]) => [...flags.values()].includes(key))?.[0];
    const isUnknown = section === undefined && !etcdFlags.some(({ flag }) => flag === `--${key}`);
    if (home !== undefined) refuse(`${key} in ${path}`, value, `belongs into the section ${home}`);
    else if (isUnknown && securityWords.test(key) && judgeOtherFlag(key, '').type === 'unknown')
      refuse(
        `${key} in ${path}`,
        value,
        'there is no such key here, and to ignore it could leave a port less protected',
      );
    else if (section === undefined) take(key, value, `${key} in ${path}`);
    else if (!isMapping(value)) refuse(`${key} in ${path}`, value, 'expected a section with keys such as cert-file');
    else {
      for (const [inner, innerValue] of entriesOf(value)) {
        const [name, origin] = [section.get(inner), `${key}.${inner} in ${path}`];
        if (name === undefined) refuse(origin, innerValue, 'there is no such key');
        else take(name, innerValue, origin);
      }
    }
  }
  return { settings, faults };
}

function parse(path: string): object {
  const text = readConfigText(path, '--config-file');
  let content: unknown;
  try {
    // As in etcd, the last of two equal keys counts, and so does only the first document.
    const document = parseDocument(text, { merge: true, uniqueKeys: false });
    const [error] = document.errors.filter(({ code }) => code !== 'MULTIPLE_DOCS');
    if (error !== undefined) throw error;
    resolveAsEtcd(document);
    content = document.toJS() ?? {};
  } catch (error) {
    const [reason = ''] = (error as Error).message.split('\n');
    throw new OptionsError([`${path}: ${reason.replace(/:$/, '')}`]);
  }
  if (!isMapping(content)) throw new OptionsError([`${path}: expected YAML with lines such as "name: default"`]);
  return content;
}

/** Gives the values of a document the meaning that they have in YAML 1.1. */
function resolveAsEtcd(document: Document): void {
  visit(document, {
    Pair(_, pair) {
      const node = isAlias(pair.value) ? pair.value.resolve(document) : pair.value;
      if (!isScalar(node) || node.type !== Scalar.PLAIN || node.tag !== undefined) return;
      const value = textKeys.test(String(pair.key)) ? undefined : etcdScalarOf(node.source ?? '');
      if (value === undefined) return;
      if (node === pair.value) node.value = value;
      else pair.value = new Scalar(value);
    },
  });
}

/** A duration is a number of nanoseconds in the file, and a switch may have the words of YAML 1.1 also in quotes. */
function flagValueOf(name: string, value: unknown): string {
  const text = textOf(value);
  if (typeof value === 'number' && name.endsWith('watch-progress-notify-interval')) return `${text}ns`;
  if (!etcdFlags.some(({ key, type }) => key === name && type === 'flag')) return text;
  return text.replace(/^(y|yes|on)$/i, 'true').replace(/^(n|no|off)$/i, 'false');
}

/** etcd matches keys whatever their case. */
function entriesOf(mapping: object): [string, unknown][] {
  return Object.entries(mapping).map(([key, value]) => [key.toLowerCase(), value]);
}

function isMapping(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function textOf(value: unknown): string {
  if (Array.isArray(value)) return value.map(textOf).join(',');
  return isMapping(value) ? JSON.stringify(value) : String(value ?? '').trim();
}
