/** Parses the command line of `npm run scenario`, and defines its help text. */
import { Command, Option } from 'commander';
import { LANGUAGES, type Language } from '#simulator/scenarios/index.js';

/** A stage is where a scenario runs. */
export type StageName = 'processes' | 'simulator';

export interface ScenarioOptions {
  readonly names: readonly string[];
  readonly list: boolean;
  readonly all: boolean;
  readonly fast: boolean;
  readonly language: Language;
  /** If this is null, a scenario runs on real processes where it can, and otherwise in the simulator. */
  readonly where: StageName | null;
  readonly saveDirectory: string | null;
  readonly reportDirectory: string | null;
  /** Print one line for each scenario, and details only if it fails. */
  readonly brief: boolean;
}

/** The options as commander returns them. */
interface Flags {
  readonly list?: boolean;
  readonly all?: boolean;
  readonly fast?: boolean;
  readonly lang: Language;
  readonly in?: StageName;
  readonly save?: string;
  readonly report?: string;
  readonly brief?: boolean;
}

/** Throws commander's CommanderError after it has printed the problem. */
export function parseScenarioOptions(
  args: readonly string[],
  write: (text: string) => void,
): ScenarioOptions {
  const program = new Command('npm run scenario --')
    .description('Runs scenarios step by step, with real processes or in the simulator.')
    .argument('[names...]', 'names of scenarios; --list shows them')
    .exitOverride()
    .configureOutput({ writeErr: write })
    .addHelpText('after', '\ndocs/teaching.md explains the scenarios, and how to write one.')
    .showHelpAfterError()
    .option('--list', 'list all scenarios, and what they prove')
    .option('--all', 'run all scenarios, one after the other')
    .option('--fast', 'use shorter timeouts, if the scenario has them')
    .addOption(
      new Option('--lang <language>', 'language of the texts').choices(LANGUAGES).default('en'),
    )
    .addOption(
      new Option(
        '--in <stage>',
        'where to run (default: with processes if possible, otherwise in the simulator)',
      ).choices(['processes', 'simulator']),
    )
    .option('--save <dir>', 'save the files and logs of all nodes, before and after each restart')
    .option('--report <dir>', 'write a report as Markdown and HTML')
    .option('--brief', 'print one line for each scenario');
  program.parse([...args], { from: 'user' });
  const flags = program.opts<Flags>();
  if (program.args.length === 0 && flags.all !== true && flags.list !== true) {
    program.error('error: give the name of a scenario, --all or --list');
  }
  return {
    names: program.args,
    list: flags.list === true,
    all: flags.all === true,
    fast: flags.fast === true,
    language: flags.lang,
    where: flags.in ?? null,
    saveDirectory: flags.save ?? null,
    reportDirectory: flags.report ?? null,
    brief: flags.brief === true,
  };
}
