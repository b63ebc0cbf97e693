/** Tells the format of a file for `relevo import` from its name and its first bytes. */
import { basename } from 'node:path';
import { stripComments } from 'jsonc-parser';
import { invalid } from '../input-limits.js';
import { EXPORT_HEADER, hasOwnHeader } from './key-text.js';

/** Backups and snapshots are always recognized, so they need no name. */
export const IMPORT_FORMATS = [
  'env',
  'json',
  'yaml',
  'toml',
  'properties',
  'shell',
  'consul',
  'etcdctl',
  'text',
] as const;
export type ImportFormat = (typeof IMPORT_FORMATS)[number];

const FORMAT_BY_EXTENSION = new Map<string, ImportFormat>([
  ['env', 'env'],
  ['json', 'json'],
  ['jsonc', 'json'],
  ['yaml', 'yaml'],
  ['yml', 'yaml'],
  ['toml', 'toml'],
  ['properties', 'properties'],
  ['sh', 'shell'],
]);

/** Many lines of these formats look like `KEY = VALUE`, but have their own quotes, escapes and comments. */
const FOREIGN_EXTENSIONS = new Set(
  `ini cfg cnf conf config hocon hcl tf tfvars nomad xcconfig editorconfig npmrc envrc prefs props service gradle
  dotenv flaskenv gitconfig yarnrc desktop reg json5 hjson jsonnet cue pkl dhall kdl ron edn nix xml plist csv tsv
  js mjs cjs ts py rb php lua pl go kts groovy exs bash zsh fish ps1 psd1 bat cmd mk`.split(/\s+/),
);

/**
 * How the JSON of `etcdctl get` begins, also with its fields in another order.
 * Settings may have a "header" or a "count" too.
 */
const ETCDCTL_START =
  /^\{("count":\d+(\}|,"(header|kvs)")|"kvs":\[|"header":\{(\}|"(cluster_id|member_id|revision)"))/;

/**
 * Only a name tells most formats from our own text: a line such as `a = "1"` would have another value in each. Throws a
 * PreconditionFailed for a format that import does not read.
 */
export function detectFormat(name: string, head: string): ImportFormat {
  if (head.startsWith(EXPORT_HEADER)) return 'text';
  const extension = findExtension(name);
  const named = FORMAT_BY_EXTENSION.get(extension ?? '');
  if (named !== undefined && named !== 'json') return named;
  const format = detectJson(name, head) ?? named;
  if (format !== undefined) return format;
  if (extension === undefined || hasOwnHeader(head)) return 'text';
  throw invalid(
    name,
    `import does not read .${extension} files. Convert it to JSON, YAML or TOML. If only its name is misleading, add --format`,
  );
}

/** Returns the format that a name suggests, or the extension of another format, or undefined. */
export function formatOfName(name: string): string | undefined {
  const extension = findExtension(name);
  return FORMAT_BY_EXTENSION.get(extension ?? '') ?? extension;
}

/** The extension need not come last, as in `.env.production` and `app.yml.gz`. */
function findExtension(name: string): string | undefined {
  const extensions = basename(name).toLowerCase().split('.').slice(1);
  return extensions.findLast(
    (each) => FORMAT_BY_EXTENSION.has(each) || FOREIGN_EXTENSIONS.has(each),
  );
}

function detectJson(name: string, head: string): ImportFormat | undefined {
  const start = stripComments(head).replace(/\s/g, '');
  if (ETCDCTL_START.test(start)) return 'etcdctl';
  if (start === '[]') return 'consul';
  if (!start.startsWith('[{')) return /^\{["}]/.test(start) ? 'json' : undefined;
  if (/"[fF]lags":/.test(start)) return 'consul';
  // The values of some other list may only look like base64.
  throw invalid(
    name,
    'it is a list. If it has the format of consul kv export, add --format consul',
  );
}
