// @ts-check
// The program of `small-parts.mjs`. It notes each check that it begins in `.orders/begun`, and does what the file `.orders/CHECK` says.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';

for (const check of process.argv.slice(2)) {
  appendFileSync('.orders/begun', `${check}\n`);
  const file = `.orders/${check.split(' ')[0]}`;
  const order = existsSync(file) ? readFileSync(file, 'utf8') : 'pass';
  if (order === 'crash') process.exit(7);
  if (order === 'edit') writeFileSync('source', 'edited');
  if (order === 'hang') {
    // Not even a child in a session of its own may be left.
    const child = spawn('sleep', ['600'], { detached: true, stdio: 'ignore' });
    writeFileSync('.orders/processes', JSON.stringify([process.pid, child.pid]));
    await once(process, 'SIGTERM');
  }
  if (order === 'wait') await new Promise(() => setInterval(() => {}, 1_000));
  if (order === 'skip') process.exit(69);
  console.log(`verdict ${JSON.stringify({ check, failure: order === 'fail' ? 'it is wrong' : undefined })}`);
}
