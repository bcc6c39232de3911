import { type VersionStatus, versionBlockersText } from '@flotilla/scheduler-client';

/** One line for the version, and one for each cause that holds it back. */
export function renderVersion(status: VersionStatus): string {
  const lines = versionBlockersText(status).map((cause) => `  held back by ${cause}\n`);
  return `cluster version ${status.version} (release ${status.release})\n${lines.join('')}`;
}
