// The shared credentials file of Amazon's tools: sections such as `[default]` with lines of `name = value`. A comment begins with `#` or
// `;`, at the start of a line or behind a space.
import { homedir } from 'node:os';
import { join } from 'node:path';
import type { Environment } from '../archive-settings.ts';
import { type Credentials, credentialsFrom } from './s3-access.ts';
import { readSecretFile } from './s3-secret-file.ts';

/** The keys of a profile, or why there are none. A problem repeats nothing of the file. */
export type ProfileReading =
  | { readonly credentials: Credentials }
  | {
      readonly credentials?: undefined;
      readonly problem: string;
      /** `unused`: there is no file, and no variable asks for one. `incomplete`: the file may be half written. */
      readonly cause: 'unused' | 'unreadable' | 'incomplete' | 'unsupported';
    };

/** With these settings, Amazon's tools would act as somebody else than the profile's own keys do. */
const roleSettings = ['source_profile', 'credential_source'];
const keylessSettings = ['credential_process', 'web_identity_token_file', 'sso_session', 'sso_start_url'];

/** Reads the profile that the variables name from the file that they name. */
export async function readProfile(environment: Environment): Promise<ProfileReading> {
  const namedPath = environment['AWS_SHARED_CREDENTIALS_FILE'];
  const namedProfile = environment['AWS_PROFILE']?.trim();
  const path = expanded(namedPath || '~/.aws/credentials', environment);
  const file = await readSecretFile('credentials file', path);
  if (file.text === undefined) {
    return { problem: file.problem, cause: file.isAbsent && !namedPath && !namedProfile ? 'unused' : 'unreadable' };
  }
  const name = namedProfile || 'default';
  const profile = `profile ${JSON.stringify(name)}`;
  const settings = settingsOf(file.text, name);
  if (settings === undefined) return { problem: `the credentials file ${path} has no ${profile}`, cause: 'incomplete' };
  const credentials = credentialsFrom(
    settings.get('aws_access_key_id'),
    settings.get('aws_secret_access_key'),
    settings.get('aws_session_token'),
  );
  const unsupported = [...(settings.has('role_arn') ? roleSettings : []), ...(credentials ? [] : keylessSettings)].find(
    (setting) => settings.has(setting),
  );
  if (unsupported !== undefined) {
    const problem = `the ${profile} in ${path} has ${unsupported}, but only a profile with its own keys can be used`;
    return { problem, cause: 'unsupported' };
  }
  if (credentials !== undefined) return { credentials };
  const problem = `the ${profile} in ${path} needs aws_access_key_id and aws_secret_access_key, in ASCII and without spaces`;
  return { problem, cause: 'incomplete' };
}

function settingsOf(text: string, profile: string): Map<string, string> | undefined {
  let settings: Map<string, string> | undefined;
  let isWithin = false;
  for (const whole of text.split(/[\r\n]+/)) {
    const line = whole.replace(/(^|\s|(?<=\]))[#;].*/, '').trim();
    const equals = line.indexOf('=');
    if (line.startsWith('[')) {
      isWithin = line.endsWith(']') && line.slice(1, -1).trim() === profile;
      if (isWithin) settings ??= new Map();
    } else if (isWithin && equals > 0) {
      settings?.set(line.slice(0, equals).trim().toLowerCase(), line.slice(equals + 1));
    }
  }
  return settings;
}

function expanded(path: string, environment: Environment): string {
  if (!path.startsWith('~/')) return path;
  try {
    return join(environment['HOME'] || environment['USERPROFILE'] || homedir(), path.slice(2));
  } catch {
    // The user of a container need not have a home.
    return path;
  }
}
