/** Checks the arguments and options of `relevo export`, before it connects. */
import type { Source } from '#library/settings/layers.js';
import { refuseExisting } from '../command.js';
import { UsageError } from '../exit-code.js';
import { formatOfName } from '../formats/detect-format.js';
import type { Invocation } from '../invocation.js';
import type { Moment } from '../moment.js';
import { parseSources, type PrefixOptions } from '../prefix-options.js';
import { followLinks } from '../symbolic-links.js';
import { namesVariables, SETTINGS_FORMATS } from './settings-file.js';

export const EXPORT_FORMATS = ['text', ...SETTINGS_FORMATS, 'nginx'] as const;
type ExportFormat = (typeof EXPORT_FORMATS)[number];

export const RELOAD_TIMEOUT_SECONDS = 30;

/** Such a prefix is optional, because the true list is empty when the last service has gone. */
const SERVICES = { isOptional: true, followsExpiring: true, trustsExpiring: true } as const;

const DESCRIPTOR = /^\/(dev\/std(in|out|err)|(dev|proc\/\w+)\/fd\/\d+)$/;

export interface ExportOptions extends PrefixOptions {
  readonly format?: ExportFormat;
  readonly expiring?: true;
  readonly rev?: Moment;
  readonly to?: string;
  readonly watch?: true;
  /** In seconds. */
  readonly reloadTimeout?: number;
}

export interface ExportRequest {
  readonly format: ExportFormat;
  /** Text has exactly one. */
  readonly sources: readonly [Source, ...Source[]];
  /** Whether keys that expire count like the others. */
  readonly hasExpiring: boolean;
  /** Null means standard output. */
  readonly path: string | null;
  readonly command: readonly string[];
  readonly reloadTimeoutMs: number;
}

/** The two lists are the arguments before and after `--`. Throws a UsageError for options that do not fit together. */
export function parseRequest(
  invocation: Invocation,
  [before, after]: readonly [string[], string[]],
  options: ExportOptions,
): ExportRequest {
  const path = options.to === undefined || options.to === '-' ? null : options.to;
  // As in other commands, `--` also marks a prefix that begins with a dash.
  const isPrefixAfter = path === null && before.length === 0 && after.length === 1;
  const [prefixes, command] = isPrefixAfter ? [after, []] : [before, after];
  const format = options.format ?? chooseFormat(path);
  const refuse = (isWrong: boolean, problem: string): void => {
    if (isWrong) throw new UsageError(problem);
  };
  refuse(invocation.print.isJson && !format.endsWith('json'), 'for JSON, use --format json');
  refuse(path === '', 'the file name of --to is empty');
  refuse(options.watch === true && path === null, '--watch needs --to FILE');
  refuse(command.length > 0 && !options.watch, 'a command after -- needs --to FILE and --watch');
  refuse(
    options.reloadTimeout !== undefined && command.length === 0,
    '--reload-timeout needs a command after --',
  );
  refuse(
    !namesVariables(format) && (options.keepCase === true || options.allow.length > 0),
    '--keep-case and --allow are only for --format shell and docker',
  );
  refuse(
    format === 'text' && (prefixes.length > 1 || options.optional.length > 0),
    'several prefixes and --optional need a --format other than text; if a prefix has spaces, put quotes around it',
  );
  // It may be an unset variable, which would add all keys of the cluster.
  refuse(prefixes.length > 1 && prefixes.includes(''), 'one of the prefixes is empty');
  // Such a name is a link to the file that the shell has opened, which may be a log.
  refuse(DESCRIPTOR.test(path ?? ''), `${path} can't be replaced; to print, leave out --to`);
  if (path !== null) refuseExisting(followLinks(path), /* force */ true);
  const [first = '', ...others] = prefixes;
  const [source = { prefix: invocation.key(first), isOptional: true }, ...later] =
    format === 'text' ? [] : parseSources(invocation, [first, ...others], options);
  const reloadTimeoutMs = Math.round(1_000 * (options.reloadTimeout ?? RELOAD_TIMEOUT_SECONDS));
  const hasExpiring = options.expiring === true || format === 'nginx';
  const mode = hasExpiring ? SERVICES : {};
  const sources = [{ ...source, ...mode }, ...later.map((each) => ({ ...each, ...mode }))] as const;
  return { format, sources, hasExpiring, path, command, reloadTimeoutMs };
}

function chooseFormat(path: string | null): ExportFormat {
  const named = path === null ? undefined : formatOfName(path);
  const format = EXPORT_FORMATS.find((each) => each === (named ?? 'text'));
  if (format !== undefined) return format;
  throw new UsageError(`export does not write the format of ${path}; choose one with --format`);
}
