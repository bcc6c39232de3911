import { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { chown, readdir, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { hasCode, makeDirectoryDurably, readIfThere, replaceFileDurably } from '@flotilla/runtime';
import { CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import type { CertificateWithKey } from './issue-certificate.ts';

/** The files of a cluster's certificates: for each name a certificate `NAME.crt` and a key `NAME.key`. */
export class CertificateDirectory {
  readonly path: string;

  constructor(path: string) {
    this.path = path;
  }

  /** The certificates of a name, the latest first; `undefined` when there is none. @throws {CommandError} when the file is no certificate. */
  async read(name: string): Promise<string | undefined> {
    const file = join(this.path, `${name}.crt`);
    const text = await readText(file);
    if (text === undefined) return undefined;
    try {
      new X509Certificate(text);
      return text;
    } catch (cause) {
      throw new CommandError(`${file} is not a certificate in PEM form`, exitCode.badData, { cause });
    }
  }

  /** The cluster's authority, with its key. @throws {CommandError} when it is not here. */
  async readAuthority(): Promise<CertificateWithKey> {
    const [certificate, key] = [await this.read('ca'), await readText(join(this.path, 'ca.key'))];
    if (certificate !== undefined && key !== undefined) return { certificate, key };
    const what = certificate === undefined ? 'no authority' : 'no ca.key, by which certificates are signed,';
    throw new CommandError(`there is ${what} in ${this.path}`, exitCode.usage, {
      hint: 'flotilla cert init makes an authority; --certs DIR says where it is',
    });
  }

  /**
   * Writes a certificate and its key, which only the owner may read. The certificate comes last, as programs load a set once it is
   * complete. Without `mayReplace`, only one of several commands gets to write the name.
   */
  async write(name: string, { certificate, key }: CertificateWithKey, mayReplace = true): Promise<void> {
    await this.#put(`${name}.key`, key, 0o600, mayReplace);
    await this.#put(`${name}.crt`, certificate, 0o644);
  }

  /** Writes the CA certificate without its key. Other machines need nothing else of the CA. */
  async writeTrust(certificate: string): Promise<void> {
    await this.#put('ca.crt', certificate, 0o644);
  }

  async #put(file: string, text: string, mode: number, mayReplace = true): Promise<void> {
    const path = join(this.path, file);
    try {
      await makeDirectoryDurably(this.path);
      await this.#checkCase(file);
      if (!mayReplace) await writeFile(path, '', { flag: 'wx', mode });
      const former = existsSync(path) ? await stat(path) : undefined;
      await replaceFileDurably(path, text, mode);
      // A node that runs as a user of its own has to read what root renews.
      if (former !== undefined && former.uid !== 0 && process.getuid?.() === 0)
        await chown(path, former.uid, former.gid);
    } catch (cause) {
      if (!mayReplace && hasCode(cause, 'EEXIST') && existsSync(path)) {
        throw new CommandError(`${path} is there`, exitCode.usage, { hint: '--renew replaces the key' });
      }
      throw new CommandError(`cannot write ${path}: ${(cause as Error).message}`, exitCode.outputFailed, { cause });
    }
  }

  /** Windows and macOS ignore case in file names, so that the key of a user "CA" would replace the key of the authority. */
  async #checkCase(file: string): Promise<void> {
    // The names are listed second, so that they include a file which another command has just made.
    if (!existsSync(join(this.path, file))) return;
    const names = await readdir(this.path);
    const other = names.find((name) => name.toLowerCase() === file.toLowerCase());
    if (other === undefined || names.includes(file)) return;
    throw new Error(`this file system ignores case, so the file would replace ${other}`);
  }
}

async function readText(path: string): Promise<string | undefined> {
  try {
    return (await readIfThere(path))?.toString();
  } catch (cause) {
    throw new CommandError(`cannot read ${path}: ${(cause as Error).message}`, exitCode.badData, { cause });
  }
}
