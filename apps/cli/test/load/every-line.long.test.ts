// Every line of a file is either stored or named as skipped, and the totals add up, however often the load stops on its way.
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { inputStart } from '../../src/load/line-reader.ts';
import { readRows } from '../../src/load/table-rows.ts';
import { CommandBench } from '../run-command.ts';

const directory = await mkdtempDisposable(join(tmpdir(), 'flotilla-every-line-'));
afterAll(() => directory.remove());

/** In these rows, `@` becomes the mark of its line, and `\n` the file's line end. */
const table = {
  heading: 'key,value\n',
  good: ['@,a', '@,"b,""c"""', '@,"d\n@\n@"', '@,\xef\xbf\xbd', ''],
  bad: ['@,"a" b', '@,"open', '"@,a', '@,12" x', '@,a,b', '@,"a\n@",b', '@', '@,\xe9', `@,${'x'.repeat(2_000)}`],
};
const json = {
  heading: '{"key":"first","value":""}\n',
  good: ['{"key":"@","value":"a"}', ''],
  bad: ['{"key":"@","value":"a}', '{"key":"@"', '{"key":"@","value":"\xe9"}', '{"key":"@",\n"value":"@"}'],
};

test.each([
  ['csv', table],
  ['tsv', table],
  ['ndjson', json],
])('every line of %s is stored or named, also across a resume', async (format, { bad, good, heading }) => {
  const file = join(directory.path, `lines.${format}`);
  const files = fc.record({
    rows: fc.array(fc.oneof(fc.constantFrom(...good), fc.constantFrom(...bad)), { minLength: 8, maxLength: 25 }),
    lineEnd: fc.constantFrom('\n', '\r\n', '\r'),
    isEnded: fc.boolean(),
    /** The runs before the last: one ends at a bad line, and the others are interrupted after so many puts. */
    stops: fc.array(fc.constantFrom('bad line' as const, 1, 2, 5), { maxLength: 3 }),
  });
  await fc.assert(
    fc.property(files, async ({ isEnded, lineEnd, rows, stops }) => {
      const text = `${heading}${rows.join('\n')}${isEnded ? '\n' : ''}`;
      const lines = text.split('\n').map((line, at) => line.replace('@', `<${at + 1}>`));
      const content = lines.join(lineEnd);
      await writeFile(file, format === 'tsv' ? content.replaceAll(',', '\t') : content, 'latin1');
      const bench = new CommandBench();
      const named = new Set<number>();
      for (const stop of [...stops, undefined]) {
        bench.clear();
        let puts = 0;
        bench.cluster.onPut = () => void (++puts === stop && bench.interrupt.abort());
        const flags = [...(format === 'tsv' ? ['--header'] : []), ...(stop === 'bad line' ? [] : ['--skip-bad'])];
        const code = await bench.run('load', file, '--json', '--concurrency', '2', ...flags);
        for (const [, first, last = first] of bench.terminal.errors.matchAll(/^lines? (\d+)(?: to (\d+))? skipped/gm)) {
          for (let line = Number(first); line <= Number(last); line += 1) named.add(line);
        }
        if (code === 0) break;
        expect(code, bench.terminal.errors).toBe(stop === 'bad line' ? 65 : stop && 130);
      }

      const stored = [...bench.cluster.pairs].join();
      const marked = lines.flatMap((line, at) => (line.includes('<') ? [at + 1] : []));
      expect(marked.filter((line) => stored.includes(`<${line}>`) === named.has(line))).toEqual([]);
      const { earlierRecords, records, skipped } = JSON.parse(bench.terminal.output);
      expect([earlierRecords + records, skipped]).toEqual([bench.cluster.pairs.size, named.size]);
      // No bad line takes a good one with it.
      const plain = marked.filter((line) => lines[line - 1] === good[0]?.replace('@', `<${line}>`));
      expect(plain.filter((line) => !bench.cluster.pairs.has(`<${line}>`))).toEqual([]);
    }),
    { numRuns: 80, seed: 135 },
  );
});

test('the rows of a table do not depend on where its chunks end', async () => {
  const rowsOf = async (text: string, size: number) => {
    const bytes = Buffer.from(text);
    async function* chunks() {
      for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
    }
    const layout = { record_delimiter: ['\r\n', '\n', '\r'], relax_column_count: true };
    const rows = await Array.fromAsync(readRows(chunks(), inputStart, layout));
    return rows.map(({ cells, ...row }) => ({ ...row, cells: Array.isArray(cells) ? cells : 'broken' }));
  };
  const texts = fc.array(fc.constantFrom('a', 'é', ',', '"', '""', '\n', '\r', '\r\n'), { maxLength: 30 });
  await fc.assert(
    fc.property(texts, fc.integer({ min: 1, max: 4 }), async (parts, size) => {
      const text = `${parts.join('')}z`;
      const rows = await rowsOf(text, 1_000);
      expect(await rowsOf(text, size)).toEqual(rows);
      expect(rows.map(({ firstLine }) => firstLine - 1)).toEqual([0, ...rows.slice(0, -1).map((row) => row.lastLine)]);
      expect(rows.at(-1)).toMatchObject({
        lastLine: text.split(/\r\n|\r|\n/).length,
        endOffset: Buffer.byteLength(text),
      });
    }),
    { numRuns: 200, seed: 135 },
  );
});

test('a document of JSON names all lines of a bad record, and stops where no next record can be found', async () => {
  const [bench, file] = [new CommandBench(), join(directory.path, 'lines.json')];
  const record = (key: string) => `{"key":"${key}","value":""}`;
  await writeFile(file, `[\n${record('a')},\n${record('b"')},\n${record('c"')},\n${record('d')}\n]\n`);
  expect(await bench.run('load', file, '--skip-bad')).toBe(0);
  expect(bench.terminal.errors).toMatch(
    /^lines 3 to 4 skipped: not valid JSON\nloaded 2 records .*, 2 lines skipped\n$/,
  );
  for (const text of [
    `[${record('a')}]\n[${record('b')}]`,
    `[${record('a')},`,
    `[${record('a')},\n${record('b"')},\n{}]`,
  ]) {
    await writeFile(file, text);
    // The second run is a resumed one.
    for (const flags of [['--restart'], []])
      expect(await bench.run('load', file, '--skip-bad', ...flags), text).toBe(65);
  }
});
