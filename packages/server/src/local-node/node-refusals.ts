// Why the directory of a storage node may not be opened without a socket, as a cluster of one.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type DirectoryMarker, EngineError, nodeFormats } from '@flotilla/engine';

const asNode = 'open it with the option listen, or start flotilla-node on it';

/** The refusal of a directory whose cluster has other stores, or a scheduler elsewhere. */
export function partOfCluster(path: string): EngineError {
  return refusal(path, `this is the directory of one node of a larger cluster, and cannot serve alone; ${asNode}`);
}

/** @throws {EngineError} `formatVersionMismatch` for a storage node's directory that its marker and its names show to be unfit. */
export function checkNodeMarker(path: string, { fields, format }: DirectoryMarker): void {
  if (fields['retirement'] !== undefined) {
    const advice = 'flotilla backup --data-dir saves its data';
    throw refusal(path, `this directory was given up in favour of another cluster, and must not serve; ${advice}`);
  }
  if (fields['isEmbedded'] === true) return;
  if (format < nodeFormats.firstChecked || fields['hasFormerLog'] === true) {
    throw refusal(path, `a storage node of an earlier version wrote this directory; to bring it up to date, ${asNode}`);
  }
  if (fields['storeId'] === undefined) {
    throw refusal(path, `the storage node of this directory has not finished joining or founding a cluster; ${asNode}`);
  }
  if (!existsSync(join(path, 'scheduler'))) throw partOfCluster(path);
}

function refusal(path: string, message: string): EngineError {
  return new EngineError('formatVersionMismatch', message, path);
}
