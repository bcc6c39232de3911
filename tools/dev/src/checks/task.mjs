// @ts-check
// `task.mjs NAME [argument ...]`: runs one check of the tier `FLOTILLA_TIER`, and writes its result.
/** @import { Tier } from './list.mjs' */
import { spawnSync } from 'node:child_process';
import { closeSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { root } from '../setup.mjs';
import { checksOf } from './list.mjs';
import { countsOf, reportsFolder, resultOf } from './results.mjs';
import { lowerOwnSession } from './session-priority.mjs';

const [name, ...moreArgs] = process.argv.slice(2);
const tier = /** @type {Tier} */ (process.env['FLOTILLA_TIER']);
const check = checksOf(tier).find((each) => each.name === name);
if (check === undefined) throw new Error(`the tier ${tier} has no check ${name}; run checks through npm test`);

if (check.lane === 'background') await lowerOwnSession();

// Tests start nx themselves, and compare output without colours.
const inherited = Object.entries(process.env).filter(([variable]) => !/^(NX_|FORCE_COLOR$)/.test(variable));
const isSoak = tier === 'soak' || tier === 'release';
const env = {
  ...Object.fromEntries(inherited),
  ...check.environment,
  FLOTILLA_THOROUGH: tier === 'quick' ? '0' : '1',
  FLOTILLA_SOAK: isSoak ? '1' : '0',
  // Node starts more slowly with further certificate authorities, and of the thousands of processes only npm needs them.
  ...(isSoak ? {} : { FLOTILLA_NPM_CA_CERTS: process.env['NODE_EXTRA_CA_CERTS'], NODE_EXTRA_CA_CERTS: undefined }),
};

mkdirSync(join(root, reportsFolder), { recursive: true });
const logFile = join(reportsFolder, `${name}.log`);
process.stdout.write(`began ${name}, which writes ${logFile}\n`);
// Unlike a pipe, a file is not held open by a process that a test has left behind.
const log = openSync(join(root, logFile), 'w');
const args = [...check.args, ...moreArgs];
const { status, signal } = spawnSync(process.execPath, args, { cwd: root, env, stdio: ['ignore', log, log] });
closeSync(log);

const output = stripVTControlCharacters(readFileSync(join(root, logFile), 'utf8'));
const result = resultOf(output, status ?? signal, { seconds: process.uptime(), maySkip: tier !== 'release' });
writeFileSync(join(root, reportsFolder, `${name}.json`), JSON.stringify(result));
process.stdout.write(`${output}ended ${name}: ${countsOf([result])}\n`);
process.exitCode = result.failed === 0 ? 0 : 1;
