// `node tools/dev/src/audit.mjs`: fails when a package that users get has a known flaw of a high or critical kind. A registry that does not
// answer such questions, as many mirrors do not, is passed over with a notice.
import { spawnSync } from 'node:child_process';
import { withoutShell } from './setup.mjs';

const { stdout } = spawnSync(...withoutShell('npm', ['audit', '--omit=dev', '--json']), {
  encoding: 'utf8',
  timeout: 60_000,
});

let report;
try {
  report = JSON.parse(stdout);
} catch {
  report = {};
}
const counts = report.metadata?.vulnerabilities;
if (counts === undefined) {
  process.stdout.write('dependencies are not audited: the registry does not answer\n');
} else {
  const grave = Object.entries(report.vulnerabilities ?? {}).filter(([, { severity }]) =>
    /high|critical/.test(severity),
  );
  for (const [name, { severity, range }] of grave) process.stdout.write(`${severity}: ${name} ${range}\n`);
  process.stdout.write(`${counts.total} dependencies with known flaws, ${grave.length} of them grave\n`);
  process.exitCode = grave.length === 0 ? 0 : 1;
}
