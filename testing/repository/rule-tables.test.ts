/**
 * Only tests and exercises can replace rules. The services load no wrong rule, no code between a `main.ts` and a state
 * machine chooses one, and the production tables are frozen.
 */
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path/posix';
import { SESSION_RULES } from '../../services/client/core/session.js';
import { productionRules } from '../../core/kv/index.js';
import { NODE_RULES } from '../../services/node/core/replica.js';
import { ROUTER_RULES } from '../../services/proxy/core/router.js';
import { RULES } from '../../core/raft/index.js';
import { RULES as STORAGE_RULES } from '../../core/storage/index.js';
import { repositoryFiles, textOf } from './tree.js';

const require = createRequire(import.meta.url);
const pureFiles = require('../../scripts/pure-files.cjs') as {
  readonly isPure: string;
  readonly isNotPure: string;
};

const files = new Set(repositoryFiles());
const mains = [...files].filter((file) => /^services\/\w+\/main\.ts$/.test(file));

function loadedFrom(start: readonly string[]): Set<string> {
  const loaded = new Set(start);
  for (const file of loaded) {
    for (const [, name = ''] of textOf(file).matchAll(/(?:from|import)\s*\(?'(\.[^']+)'/g)) {
      const source = join(dirname(file), name).replace(/\.js$/, '.ts');
      if (files.has(source)) loaded.add(source);
    }
  }
  return loaded;
}

/** Ignore re-exports and comments. */
function mentionsRules(text: string): boolean {
  const code = text
    .replace(/\/\*[^]*?\*\//g, '')
    .replace(/\/\/.*/g, '')
    .replace(/export (type )?\{[^}]*\} from '[^']*';/g, '')
    .replace(/'(?:[^'\\\n]|\\.)*'/g, "''");
  return /rules\b/i.test(code);
}

/** The exercises have their own entry point. This code only passes its argument on. */
const PASSING_ON: Readonly<Record<string, RegExp>> = {
  'services/proxy/process/run.ts': /type \{ RouterRules \}|rules\?: RouterRules|, rules\);/g,
  'services/proxy/process/start.ts': /type RouterRules|rules\?: RouterRules|, rules\);/g,
  'services/node/process/environment.ts': /type \{ ReplicaRules \}|rules\?: ReplicaRules/g,
  'services/node/process/start.ts': /rules = \{\} \} = environment|program, rules \},/g,
};

const loaded = loadedFrom(mains);
const isPure = (file: string): boolean =>
  new RegExp(pureFiles.isPure).test(file) && !new RegExp(pureFiles.isNotPure).test(file);

test('the services load no code of the simulator, the tools or the tests', () => {
  expect(mains).toHaveLength(4);
  expect(loaded.size).toBeGreaterThan(150);
  expect(loaded).toContain('core/raft/rules.ts');
  const foreign = [...loaded].filter((file) =>
    /^(simulator|tools|testing)\/|\/testing\/|\.test\.ts$/.test(file),
  );
  expect(foreign).toEqual([]);
});

test('code that creates a state machine of a service does not replace its rules', () => {
  const drivers = [...loaded].filter((file) => !isPure(file) && !file.includes('/generated/'));
  expect(drivers).toEqual(
    expect.arrayContaining([
      'services/node/process/start.ts',
      'services/proxy/process/start.ts',
      'services/client/library/calls.ts',
    ]),
  );
  const ownCode = (file: string): string => textOf(file).replace(PASSING_ON[file] ?? '', '');
  expect(drivers.filter((file) => mentionsRules(ownCode(file)))).toEqual([]);
  expect(textOf('services/proxy/main.ts')).toContain('runProxy(process.argv.slice(2));');
});

test('a rule that is passed in would be noticed', () => {
  expect(mentionsRules('new Replica({ ...config, rules }, recovered, ports);')).toBe(true);
  expect(mentionsRules('const { ROUTER_RULES } = table;')).toBe(true);
  expect(mentionsRules("// its rules\nexport { RULES } from './rules.js';")).toBe(false);
});

test('the tables that production uses are frozen', () => {
  const tables = [RULES, STORAGE_RULES, productionRules, NODE_RULES, ROUTER_RULES, SESSION_RULES];
  for (const table of tables) {
    expect(Object.keys(table).length).toBeGreaterThan(3);
    expect(Object.isFrozen(table)).toBe(true);
  }
});
