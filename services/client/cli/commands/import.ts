/** `relevo import` writes the keys of files to the running cluster. It checks all files first, and makes one plan. */
import { Option } from 'commander';
import type { Command } from '../command.js';
import { PreconditionFailed, UsageError } from '../exit-code.js';
import { mergeFiles, requireSeparator } from '../formats/entries.js';
import { IMPORT_FORMATS } from '../formats/detect-format.js';
import { readImportFile, type FileOptions } from '../formats/import-file.js';
import { invalid } from '../input-limits.js';
import type { Invocation } from '../invocation.js';
import { parsePositiveNumber } from '../option-values.js';
import { hasLease, planState, planSteps, stepsToCreate, type Entry } from '../undo/plan.js';
import { addPlanOptions, runPlan, type PlanOptions } from '../undo/run-plan.js';
import { ALL_KEYS, parseScope, type ScopeOptions } from '../undo/scope.js';
import { warnOfClashes } from '../undo/variable-clashes.js';

type ImportOptions = PlanOptions & ScopeOptions & FileOptions;

const HELP = `
Of several files, the later one wins for each key. Only that value is written:
  relevo import base.yaml staging.yaml --into staging/

Nested names are joined with /, and a list becomes one JSON value. A value keeps
its text, so 1.10, no and \${HOME} arrive unchanged. There are two exceptions:
TOML's 1_000 and 0xff become 1000 and 255, and inside a list, YAML's True, False
and ~ become JSON's words. JSON may have comments. Consul's flags are dropped.
A .env means what dotenv reads; what dotenv would drop is an error. Java's
.properties keep the dots in their names. No name may come twice in one file.
Text must be UTF-8, or UTF-16 with a byte order mark. Other formats, such as
.ini, are refused. So is --prune if the files have no keys.`;

export const importKeys: Command<[string[]], ImportOptions> = {
  name: 'import',
  usage: '<file...>',
  summary:
    'write the keys of .env, JSON, YAML, TOML or .properties files, an export or a backup; - is standard input',
  options(parser) {
    parser
      .option('--into <prefix>', 'put the keys below this prefix, such as app/')
      .addOption(
        new Option('--format <format>', "if the file's name or start does not tell it").choices(
          IMPORT_FORMATS,
        ),
      )
      .option(
        '--document <number>',
        'take this document of a YAML file; the first is 1',
        parsePositiveNumber,
      )
      .option('--prefix <prefix>', "take only the file's keys with this prefix; --into replaces it")
      .option('--all', 'take all keys; this is the default without --prune')
      .option('--prune', 'with --into, --prefix or --all: delete the keys that no file has')
      .option('--skip-hash-check', "accept etcd's file member/snap/db, which has no checksum")
      .addHelpText('after', HELP);
    addPlanOptions(parser);
  },
  async run(invocation, [files], options) {
    if (files.indexOf('-') !== files.lastIndexOf('-'))
      throw new UsageError('standard input can be read only once, so give - only once');
    const named = parseScope(invocation, options);
    const move = parseMove(invocation, options);
    const scope = move === null ? named : { prefix: move.to };
    if (options.prune && scope === null)
      throw new UsageError('--prune needs --into PREFIX, --prefix PREFIX or --all');
    const layers: Entry[][] = [];
    for (const file of files) {
      const read = await readImportFile(invocation, file, named ?? ALL_KEYS, options);
      const moved = move === null ? read : read.map((entry) => moveEntry(entry, move));
      if (moved[0]?.key.length === 0) throw invalid(file, 'an empty name needs --into PREFIX');
      layers.push(moved);
    }
    const entries = mergeFiles(layers);
    // An empty export is valid. But it may come from a wrong prefix, and --prune would then delete everything.
    const isHarmless = entries.length === 0 && !options.prune && options.prefix === undefined;
    if (entries.every(hasLease) && !isHarmless)
      throw new PreconditionFailed(explainNoKeys(entries, options));
    const plan = options.prune
      ? await planState(invocation, scope ?? ALL_KEYS, entries)
      : await planSteps(invocation, stepsToCreate(entries), /* overwrite */ true);
    const prefix = scope !== null && 'prefix' in scope ? scope.prefix : null;
    const warnings = await warnOfClashes(invocation, entries, prefix, options.prune === true);
    return runPlan(invocation, { ...plan, warnings }, options);
  },
};

function explainNoKeys(entries: readonly Entry[], { prefix }: ImportOptions): string {
  if (entries.length > 0)
    return 'all these keys have a lease or a time to live, and import leaves such keys alone';
  if (prefix === undefined)
    return 'the file has no keys, so --prune would delete all; nothing was changed';
  return 'the file has no such key. --prefix selects keys of the file, and --into says where they go';
}

/** The prefix that the keys have in the file, and the one that they get in the store. */
interface Move {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

function parseMove(invocation: Invocation, { prefix = '', into }: ImportOptions): Move | null {
  if (into === undefined) return null;
  const [from, to] = [invocation.key(prefix), invocation.key(into)];
  // It may be an unset variable, with which --prune would cover all keys.
  if (to.length === 0) throw new UsageError('the prefix of --into is empty');
  requireSeparator(from);
  requireSeparator(to);
  return { from, to };
}

function moveEntry(entry: Entry, { from, to }: Move): Entry {
  return { ...entry, key: Buffer.concat([to, entry.key.subarray(from.length)]) };
}
