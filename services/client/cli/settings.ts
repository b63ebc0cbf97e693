/**
 * Declares the global options, which every command has, and loads the settings from them. A flag overrides the
 * environment, which overrides `.env` and the defaults.
 */
import { InvalidArgumentError, Option, type Command as Parser } from 'commander';
import { DEFAULT_PORT, loadClientConfig, type ClientConfig } from '#runtime/config/index.js';
import { normalizeEndpoint } from '#runtime/text/addresses.js';
import { parseRequestId } from '#library/index.js';
import type { CliEnvironment } from './environment.js';

export const OUTPUT_FORMATS = ['table', 'json', 'ndjson', 'raw'] as const;
export type OutputFormat = (typeof OUTPUT_FORMATS)[number];

/** The options as commander has parsed them. */
export type Options = Readonly<Record<string, unknown>>;

export interface Settings extends ClientConfig {
  readonly format: OutputFormat;
  /** The id of a write with an unknown outcome that the user retries, or null for a new write. */
  readonly requestId: string | null;
  readonly keysAreBase64: boolean;
  readonly valuesAreBase64: boolean;
  /**
   * The given flags that lead to this cluster, for commands that are printed. `--user` is left out: it has a password.
   */
  readonly connectionFlags: readonly string[];
}

/** The options that `loadClientConfig` checks, and the flag of each option there. */
const CONFIG_FLAGS = {
  endpoints: '--endpoints',
  timeout: '--timeout',
  consistency: '--consistency',
  user: '--user',
  tlsDir: '--tls-dir',
  cacert: '--cacert',
  cert: '--cert',
  key: '--key',
  plaintext: '--plaintext',
  archiveInterval: '--archive-interval',
  archiveDays: '--archive-days',
} as const;

export function addGlobalOptions(parser: Parser, format: OutputFormat = 'table'): Parser {
  return parser
    .option(
      '--endpoints <list>',
      "proxies as host[:port],... (RELEVO_ENDPOINTS; default: this directory's cluster, or 127.0.0.1:2379)",
    )
    .option(
      '--node <node>',
      'connect to a node instead of a proxy; give its port, host or host:port. A port as the first argument means the same',
    )
    .option('--via <name>', 'like --node, but find the address of the node by its name')
    .option('--proxy-only', 'do not turn to the nodes while no proxy answers (RELEVO_PROXY_ONLY)')
    .option(
      '--timeout <time>',
      'time limit of each call, such as 500ms (RELEVO_TIMEOUT; default: 30s)',
    )
    .option(
      '--consistency <level>',
      'how to read: linearizable or stale (RELEVO_CONSISTENCY; default: linearizable)',
    )
    .option(
      '--user <name[:password]>',
      'log in as this user; asks for a missing password (RELEVO_USER=name:password; default: no login)',
    )
    .option(
      '--tls-dir <path>',
      'directory with the certificate of this client (TLS_DIR; default: no TLS)',
    )
    .option('--cacert <file>', 'use TLS, and trust these authorities (RELEVO_CACERT)')
    .option('--cert <file>', 'the certificate of this client (RELEVO_CERT)')
    .option('--key <file>', 'the private key of that certificate (RELEVO_KEY)')
    .option(
      '--plaintext <where>',
      'where connections without TLS are allowed (PLAINTEXT; default: loopback)',
    )
    .addOption(
      new Option('-o, --output <format>', 'output format').choices(OUTPUT_FORMATS).default(format),
    )
    .option(
      '--request-id <id>',
      'retry a write whose outcome is unknown; it is applied at most once',
      checkRequestId,
    )
    .option('--key64', 'keys and prefixes in the command are base64')
    .option('--value64', 'values in the command are base64');
}

/** Combines the parsed options with the environment. Throws a ConfigError that names all mistakes. */
export function loadSettings(options: Options, cli: CliEnvironment): Settings {
  const { node, output, requestId: id } = options;
  const endpoints =
    typeof node === 'string'
      ? (normalizeEndpoint(node, DEFAULT_PORT) ?? node)
      : options['endpoints'];
  const argv = toArgv({ ...options, endpoints }, CONFIG_FLAGS);
  if (options['proxyOnly'] === true) argv.push('--proxy-only');
  return {
    ...loadClientConfig(argv, cli.environment, cli.directory, cli.userDirectory),
    ...(typeof node === 'string' && { proxyOnly: true }),
    format: output as OutputFormat,
    requestId: typeof id === 'string' ? id : null,
    keysAreBase64: options['key64'] === true,
    valuesAreBase64: options['value64'] === true,
    connectionFlags: argv.filter((flag) => !/^--(user|timeout|consistency)=/.test(flag)),
  };
}

/** Turns parsed options back into arguments for a loader of `runtime/config`. `flags` has the flag of each option. */
export function toArgv(options: Options, flags: Readonly<Record<string, string>>): string[] {
  return Object.entries(flags).flatMap(([name, flag]) => {
    const value = options[name];
    return typeof value === 'string' ? [`${flag}=${value}`] : [];
  });
}

function checkRequestId(text: string): string {
  try {
    parseRequestId(text);
    return text;
  } catch {
    throw new InvalidArgumentError(
      'Expected the request id from the output of the first attempt, such as 42:7.',
    );
  }
}

/** Returns the default settings with these endpoints, for a program that opens a prompt without a command line. */
export function settingsForEndpoints(
  endpoints: readonly string[],
  cli: CliEnvironment,
  tlsDirectory?: string,
): Settings {
  return loadSettings(
    { endpoints: endpoints.join(','), tlsDir: tlsDirectory, output: 'table' },
    cli,
  );
}
