// The browser of this machine, if it has one.
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { chromium } from 'playwright-core';

const names = ['chromium', 'chromium-browser', 'google-chrome'];
const folders = (process.env.PATH ?? '').split(delimiter).filter((folder) => folder !== '');
const candidates = folders.flatMap((folder) => names.map((name) => join(folder, name)));

/** Where it is: what `CHROMIUM` says, or on the `PATH`; undefined when there is none. */
export const browserPath = process.env.CHROMIUM || candidates.find((path) => existsSync(path));

const disabledFeatures = [
  // Each window would load two pages for its address bar, which takes a second of CPU time.
  ...['WebUIOmniboxPopup', 'WebUIOmniboxAimPopup', 'WebUIOmniboxFullPopup'],
  // Chromium heeds only the last list, so this one repeats Playwright's.
  ...['AimEnabled', 'AvoidCorsURLLoaderRestartOnRedirect', 'AvoidUnnecessaryBeforeUnloadCheckSync'],
  ...['DestroyProfileOnBrowserClose', 'HttpsFirstBalancedModeAutoEnable', 'HttpsUpgrades', 'LensOverlay'],
  ...['MediaRouter', 'NetworkTimeServiceQuerying', 'OptimizationHints', 'PaintHolding', 'PreconnectToSearch'],
  ...['SuppressFullscreenFromUnfocusedView', 'TcpPortRandomizationWin', 'ThirdPartyStoragePartitioning'],
];

/** Opens the browser without a window. It finds nobody but this machine. */
export function openBrowser() {
  const args = ['--disable-gpu', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'];
  args.push(`--disable-features=${disabledFeatures.join(',')}`);
  // Chromium refuses to run as root with its sandbox.
  if (process.getuid?.() === 0) args.push('--no-sandbox');
  return chromium.launch({ executablePath: browserPath, args });
}
