/** Turns the keys of some prefixes into the bytes of a file for a program. Such a file has no prefixes in its names. */
import {
  quoteKey,
  mergeLayers,
  toLayers,
  type Layer,
  type Snapshot,
} from '#library/settings/layers.js';
import { toTree } from '#library/settings/tree.js';
import { toVariables, type Naming } from '#library/settings/variables.js';
import { PreconditionFailed } from '../exit-code.js';
import { formatDocker } from '../formats/docker.js';
import { formatEnv } from '../formats/env-writer.js';
import { formatJson } from '../formats/json-writer.js';
import { parseJson } from '../formats/json.js';
import { formatShell, NAMES_OF_BASH } from '../formats/shell.js';
import { nestAnyNames, toTypedTree } from '../formats/typed-value.js';
import { checkSize, invalid, KEYS_MAX, SIZE_LIMITS, TOO_MANY_KEYS } from '../input-limits.js';

export const SETTINGS_FORMATS = ['env', 'docker', 'shell', 'json', 'nested-json', 'yaml'] as const;
export type SettingsFormat = (typeof SETTINGS_FORMATS)[number];

export const namesVariables = (format: string): boolean =>
  format === 'shell' || format === 'docker';

/** Begins an error about a limit. The text format has far higher limits. */
const REFUSAL = 'import would refuse this export, so use --format text';

export interface Style extends Naming {
  readonly format: SettingsFormat;
  readonly needsAscii: boolean;
  readonly isTerminal: boolean;
}

export interface Content {
  readonly bytes: Buffer;
  /** What other programs will read differently. */
  readonly warnings: readonly string[];
}

/** Throws an expected error if the format can't hold a setting, or if an import would refuse the result. */
export async function formatSettings(
  snapshot: Pick<Snapshot, 'parts'>,
  style: Style,
): Promise<Content> {
  const warnings: string[] = [];
  const layers = toLayers(snapshot);
  const settings = namesVariables(style.format) ? toVariables(layers, style) : mergeLayers(layers);
  checkAmount(style.format, 0, settings.size);
  const text = await WRITERS[style.format](settings, {
    ...style,
    isLayered: layers.length > 1,
    warn: (warning) => warnings.push(warning),
  });
  checkAmount(style.format, Buffer.byteLength(text), 0);
  return { bytes: Buffer.from(text), warnings };
}

/** Throws a PreconditionFailed if an import would refuse this many bytes or keys. */
export function checkAmount(format: SettingsFormat, bytes: number, keys: number): void {
  const limits = { ...SIZE_LIMITS, 'nested-json': SIZE_LIMITS.json, docker: SIZE_LIMITS.env };
  checkSize(bytes, limits[format], REFUSAL);
  if (keys > KEYS_MAX) throw invalid(REFUSAL, TOO_MANY_KEYS);
}

interface Context extends Style {
  readonly isLayered: boolean;
  warn(warning: string): void;
}

type Writer = (settings: Layer, context: Context) => string | Promise<string>;

const WRITERS: Readonly<Record<SettingsFormat, Writer>> = {
  env: (settings, context) =>
    formatEnv(valuesOf(settings), context.needsAscii, (name, readers) =>
      context.warn(
        `${quoteKey(settings.get(name)?.key ?? name)} is right for dotenv, but ${readers.join(' and ')} will misread it. No spelling suits all readers of .env; use --format json or shell.`,
      ),
    ),
  docker(settings, context) {
    refuseUnprintable(settings, context);
    return formatDocker(settings);
  },
  shell(settings, context) {
    for (const [name, { key }] of settings) {
      if (NAMES_OF_BASH.has(name))
        context.warn(
          `${quoteKey(key)} sets ${name}, which bash ignores or refuses, also if it runs as sh. Rename it.`,
        );
    }
    refuseUnprintable(settings, context);
    return formatShell(valuesOf(settings));
  },
  json: (settings, { needsAscii }) => formatJson(valuesOf(settings), needsAscii),
  'nested-json'(settings, { needsAscii }) {
    const text = formatJson(toTypedTree(toTree(settings)), needsAscii);
    parseJson(text, REFUSAL);
    return text;
  },
  async yaml(settings, context) {
    // Other commands start faster without the YAML package.
    const { formatYaml } = await import('../formats/yaml-writer.js');
    const { parseYaml } = await import('../formats/yaml.js');
    // The YAML of one prefix is also a copy of its keys, so it must hold any names.
    const root = context.isLayered
      ? toTypedTree(toTree(settings))
      : nestAnyNames(valuesOf(settings), (name) =>
          context.warn(
            `${quoteKey(settings.get(name)?.key ?? name)} has a value, so the names below it keep their slashes. To nest them, delete it.`,
          ),
        );
    const text = formatYaml(root, context.needsAscii);
    checkAmount('yaml', Buffer.byteLength(text), 0);
    parseYaml(text, REFUSAL);
    return text;
  },
};

/** For the formats that have no escapes. */
function refuseUnprintable(settings: Layer, { needsAscii, isTerminal }: Style): void {
  const unprintable = needsAscii ? /[^ -~\t\n]/ : /[^\P{Cc}\t\n]/u;
  for (const { key, value } of needsAscii || isTerminal ? settings.values() : []) {
    if (unprintable.test(value))
      throw new PreconditionFailed(
        `${quoteKey(key)} has a character that this output would change; use --to FILE`,
      );
  }
}

const valuesOf = (settings: Layer): Map<string, string> =>
  new Map(Array.from(settings, ([name, { value }]) => [name, value]));
