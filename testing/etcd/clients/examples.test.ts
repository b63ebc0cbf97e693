/** The examples in docs/etcd.md are parts of the programs that run. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY } from '../../fault-injection/repository.js';
import { SOURCES } from './clients.js';

const PROGRAMS = {
  go: 'go/client/main.go',
  js: 'javascript/client.js',
};

const withoutIndent = (text: string): string => text.replaceAll(/^[ \t]+/gm, '');

/** The parts of an example, which are separated by empty lines. */
function partsOf(language: string): string[] {
  const page = readFileSync(join(REPOSITORY, 'docs', 'etcd.md'), 'utf8');
  const section = page.split('\n## Clients\n')[1]?.split('\n## ')[0] ?? '';
  const examples = [...section.matchAll(/^```(\w+)\n(.*?)\n```$/gms)];
  return examples
    .filter((example) => example[1] === language)
    .flatMap((example) => withoutIndent(example[2] ?? '').split('\n\n'));
}

test.each(Object.entries(PROGRAMS))('the example for %s is in %s', (language, file) => {
  const program = withoutIndent(readFileSync(join(SOURCES, file), 'utf8'));
  const parts = partsOf(language);
  expect(parts.length).toBeGreaterThan(0);
  expect(parts.filter((part) => !program.includes(part))).toEqual([]);
});
