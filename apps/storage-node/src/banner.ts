import { styleText } from 'node:util';
import { defaultStorageNodeConfig, type StorageNodeConfig } from './config.ts';
import { certificatePlaceOf } from './etcd/peer-options.ts';
import type { StorageNode } from './storage-node.ts';

/** The banner printed once the node is up: its addresses, and commands to try next. */
export function bannerOf(node: StorageNode, config: StorageNodeConfig, version: string, showsColour: boolean): string {
  const style = (format: Parameters<typeof styleText>[0], text: string): string =>
    showsColour ? styleText(format, text, { validateStream: false }) : text;
  const { addresses } = node;
  const where = node.hasScheduler ? 'inside this process' : 'another process';
  const place = certificatePlaceOf(config);
  const scheme = place === undefined ? 'http' : 'https';
  const rows = [
    ['data', config.dataDir, `cluster ${node.clusterId}, store ${node.storeId}`],
    ['clients', addresses.grpc, config.coordination === 'on' ? 'gRPC, and etcd’s clients' : 'gRPC'],
    ...(addresses.etcd ?? []).map((url) => ['etcd', url, 'etcd’s clients']),
    ...(config.console === 'off' ? [] : [['console', `${scheme}://${addresses.http}/`, 'the cluster in a browser']]),
    ['http', addresses.http, '/livez /readyz /metrics /status'],
    ['scheduler', addresses.scheduler, where],
  ];
  const width = Math.max(...rows.map((row) => row[1]!.length));
  const isDefault = addresses.scheduler === defaultStorageNodeConfig.schedulerListen;
  const certs = place === undefined ? '' : ` --certs ${place.directory}`;
  const flag = `${certs}${isDefault ? '' : ` --scheduler ${addresses.scheduler}`}`;
  return [
    '',
    `${style('bold', `Flotilla storage node ${version}`)} ${style('green', 'is ready.')}`,
    '',
    ...rows.map(
      ([name, value, note]) => `  ${style('dim', name!.padEnd(11))}${value!.padEnd(width + 3)}${style('dim', note!)}`,
    ),
    '',
    'Try in another terminal:',
    `  npx flotilla${flag} put hello world`,
    `  npx flotilla${flag} get hello`,
    `  npx flotilla${flag} status`,
    '',
    'Ctrl-C stops the node; the data stays.',
    '',
    '',
  ].join('\n');
}
