/**
 * Reads and checks the options of `up` that describe the contents of a cluster.
 * Nothing here changes the cluster or its folder.
 */
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { parse } from 'dotenv';
import {
  ConfigError,
  HTTP_PROXY_VARIABLE,
  loadNodeChoices,
  loadProxyConfig,
} from '#runtime/config/index.js';
import { FILES, type Choices, type Restore } from './plan.js';
import { Failure, relevo } from './terminal.js';

/** The paths are absolute. */
export interface ChoiceOptions extends Readonly<Omit<Choices, 'restore'>> {
  readonly restore?: string;
  readonly at?: string;
  readonly keepRevisions?: true;
}

/** The texts of the user's two files. They are empty if there is no such file. */
export type UserFiles = Readonly<Record<'settings' | 'archiveEnv', string>>;

/**
 * install.sh derives these from the plan: see OWN_SETTINGS in ../instance/lib/settings.sh.
 * The ports are in the security group.
 */
const FIXED_SETTINGS =
  /^(?:RELEVO_)?(?:NODES|CLUSTER_(?:NAME|STATE)|NODE_(?:ID|NAME)|MOVED_TO|DATA_DIR|HOST|PROXY_(?:NAME|HOST|ENDPOINTS)|TLS_DIR|PLAINTEXT|(?:\w+_)?PORT)$/;

/** An option that is not given keeps its earlier value, and `off` removes it. */
export function mergeChoices(earlier: Choices, options: ChoiceOptions): Choices {
  const merge = (name: Exclude<keyof Choices, 'restore'>) =>
    options[name] === 'off' ? undefined : (options[name] ?? earlier[name]);
  return {
    from: merge('from'),
    appGroup: merge('appGroup'),
    archive: merge('archive'),
    settings: merge('settings'),
    archiveEnv: merge('archiveEnv'),
    restore: restoreOf(options) ?? earlier.restore,
  };
}

function restoreOf({ restore, at, keepRevisions }: ChoiceOptions): Restore | undefined {
  const options = [
    ...(at === undefined ? [] : ['--at', at]),
    ...(keepRevisions ? ['--keep-revisions'] : []),
  ];
  if (restore !== undefined) return { source: restore, options };
  if (options.length > 0) throw new Failure('--at and --keep-revisions need --restore.');
  return undefined;
}

/** If the user has deleted a file since, its copy in the cluster's `folder` counts. A new cluster has no folder. */
export function readUserFiles(choices: Choices, folder: string | null): UserFiles {
  const read = (name: keyof UserFiles): string => {
    const paths = [choices[name], folder === null ? undefined : join(folder, FILES[name])];
    const path = paths.find((each) => each !== undefined && existsSync(each));
    if (path === undefined) return '';
    if (!statSync(path).isFile()) throw new Failure(`${path} is not a file.`);
    return readFileSync(path, 'utf8');
  };
  return { settings: read('settings'), archiveEnv: read('archiveEnv') };
}

/** Rejects with a `Failure` if a host would refuse the settings, the credentials or the backup. */
export async function checkChoices({ archive, restore }: Choices, files: UserFiles): Promise<void> {
  const credentials = parse(files.archiveEnv);
  const usesS3 = archive !== undefined || restore?.source.startsWith('s3://') === true;
  if (usesS3 && !(credentials['AWS_ACCESS_KEY_ID'] && credentials['AWS_SECRET_ACCESS_KEY'])) {
    throw new Failure(
      'The hosts have no IAM role, so they need keys for the bucket. Add --archive-env FILE, with the lines ' +
        'AWS_REGION=..., AWS_ACCESS_KEY_ID=... and AWS_SECRET_ACCESS_KEY=... in that file.',
    );
  }
  if (archive !== undefined && process.env['RELEVO_USER'] && !credentials['RELEVO_USER']) {
    throw new Failure(
      'You use a login, so the archiver needs one too. Add the line RELEVO_USER=root:PASSWORD to the file of --archive-env.',
    );
  }
  const scratch = mkdtempSync(join(tmpdir(), 'relevo-aws-'));
  try {
    checkSettings(files.settings, scratch);
    if (restore === undefined) return;
    console.log(`Checking ${restore.source} ...`);
    const words = ['restore', restore.source, 'data', '--node-id', '6787', ...restore.options];
    // As on a host, none of this machine's settings and credentials count. But only its own HTTP proxy can work here.
    const variables = [
      ...Object.entries(credentials).filter(([name]) => !HTTP_PROXY_VARIABLE.test(name)),
      ...Object.entries(process.env).filter(([name]) => HTTP_PROXY_VARIABLE.test(name)),
    ];
    await relevo(words, {
      cwd: scratch,
      env: { PATH: process.env['PATH'], HOME: scratch, ...Object.fromEntries(variables) },
    });
  } finally {
    rmSync(scratch, { recursive: true });
  }
}

function checkSettings(text: string, scratch: string): void {
  const fixed = Object.keys(parse(text)).filter((name) => FIXED_SETTINGS.test(name));
  if (fixed.length > 0)
    throw new Failure(
      `This command chooses ${fixed.join(', ')}. Remove that from the file of --settings.`,
    );
  // install.sh gives each proxy a token, which CONTROL=true needs.
  const token = 'DASHBOARD_TOKEN' in parse(text) ? {} : { DASHBOARD_TOKEN: 'made-by-install-sh' };
  writeFileSync(join(scratch, '.env'), text);
  try {
    loadNodeChoices([], {}, scratch);
    loadProxyConfig([], token, scratch);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    throw new Failure(error.message.replaceAll(join(scratch, '.env'), 'the file of --settings'));
  }
}
