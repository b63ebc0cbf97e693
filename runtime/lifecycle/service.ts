/**
 * Runs a node or a proxy as a program. Their entry points call `runService`, so both handle --help, invalid settings,
 * logging, systemd, signals and exit statuses in the same way.
 */
import { basename, dirname } from 'node:path';
import process from 'node:process';
import type { MemoryBudget } from '#core/memory/budget.js';
import { escapeLines } from '#core/text/safe-text.js';
import { asksForHelp, ConfigError } from '../config/index.js';
import { requestErrors } from '../rpc/request-errors.js';
import { Logger, type Log, type LoggerOptions } from '../telemetry/logger.js';
import { TlsProblem } from '../tls/index.js';
import { optimiseEarlier } from './compiler.js';
import { EXIT, StartRefused } from './exit.js';
import { collectWhenScarce, limitHeapGrowth } from './heap-growth.js';
import { DirectoryHeld } from './lock/acquire.js';
import { watchReadiness } from './readiness.js';
import { SystemdNotifier } from './systemd.js';
import { handleHangup, onSignals } from './signals.js';
import { COMMAND_NAMES } from '../text/command-names.js';

interface ServiceConfig {
  readonly name: string;
  readonly memory: MemoryBudget;
  readonly logLevel: LoggerOptions['level'];
  readonly logFormat: LoggerOptions['format'];
  /** Sentences for the log about settings that are ignored or probably wrong. */
  readonly warnings: readonly string[];
}

export interface RunningService {
  /** The name and the port, for `systemctl status`. */
  readonly label: string;
  /** Returns why the service does not accept requests, or null if it does. */
  notReady(): string | null;
  stop(): Promise<void>;
}

export interface ServiceTools {
  readonly log: Log;
  /** Logs the error and exits. For a `StartRefused`, the exit status says that a restart would not help. */
  readonly fatal: (error: unknown) => void;
}

/**
 * Starts a service, and stops it on SIGINT or SIGTERM. An invalid setting, or a port or directory that cannot be used,
 * ends the process with status 2 and a message that names the remedy.
 *
 * @param argv The arguments, without the name of the program.
 * @param usage Returns the --help text.
 * @param loadConfigs Returns several configurations if this host has several nodes. The first node whose directory is
 * free is started.
 */
export async function runService<Config extends ServiceConfig>(
  argv: readonly string[],
  usage: (program: string) => string,
  loadConfigs: () => readonly Config[],
  start: Start<Config>,
): Promise<void> {
  if (asksForHelp(argv)) {
    console.log(usage(programName()));
    return;
  }
  let configs: readonly Config[];
  try {
    configs = loadConfigs();
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    console.error(error.message);
    process.exitCode = EXIT.wrongSettings;
    return;
  }
  handleHangup(process.stdout.isTTY);
  limitHeapGrowth();
  // The configurations differ only in the node that they describe.
  if (configs[0] !== undefined) collectWhenScarce(configs[0].memory);
  const systemd = new SystemdNotifier(process.env);
  for (const config of configs) {
    if (await tryStart(config, start, systemd, configs.length > 1)) return;
  }
  const names = configs.map(({ name }) => name).sort();
  console.error(
    `All nodes of this machine are running already: ${names.join(', ')}. Stop one of them, or ${COMMAND_NAMES.start}, with Ctrl+C in its terminal.`,
  );
  process.exit(EXIT.wrongSettings);
}

type Start<Config> = (config: Config, tools: ServiceTools) => Promise<RunningService>;

/**
 * Returns false if another process holds the data directory and `hasAlternatives` is true.
 * Any other failure ends the process.
 */
async function tryStart<Config extends ServiceConfig>(
  config: Config,
  start: Start<Config>,
  systemd: SystemdNotifier,
  hasAlternatives: boolean,
): Promise<boolean> {
  const { name, logLevel: level, logFormat: format } = config;
  const logger = new Logger({ name, level, format, isLocal: hasLauncher() });
  const { log } = logger;
  process.on('exit', () => logger.flush());
  for (const why of config.warnings)
    log('warn', 'check-a-setting', { message: `check a setting: ${why}` });
  const fatal = (error: unknown): void => {
    const isSetupError = error instanceof StartRefused;
    if (isSetupError) log('error', 'cannot-continue', { message: `stopped: ${error.message}` });
    else log('error', 'unexpected-error', { message: 'unexpected error', error });
    // Lets the log write its last line before the process exits.
    setImmediate(() => process.exit(isSetupError ? EXIT.wrongSettings : EXIT.broken));
  };
  const onUncaught = (error: unknown): void => {
    // grpc-js throws this if it refuses a call at the peer port that the caller has already reset.
    // Only that call is affected.
    const isResetCall =
      (error as NodeJS.ErrnoException | null)?.code === 'ERR_HTTP2_INVALID_STREAM';
    if (isResetCall) requestErrors.add('grpc', 'a call that was reset', error);
    else fatal(error);
  };
  process.on('uncaughtException', onUncaught);
  requestErrors.logTo((report) =>
    log('error', 'request-failed', {
      message: `request failed in ${report.during}`,
      ...report,
    }),
  );
  try {
    const service = await start(config, { log, fatal });
    optimiseEarlier();
    systemd.ready(`${service.label}: started`);
    const stopWatching = watchReadiness(
      () => service.notReady(),
      (reason) => systemd.status(`${service.label}: ${reason ?? 'healthy'}`),
    );
    stopOnSignal(log, () => {
      stopWatching();
      systemd.stopping();
      return service.stop().then(() => logger.drain());
    });
    return true;
  } catch (error) {
    if (hasAlternatives && error instanceof DirectoryHeld) {
      process.off('uncaughtException', onUncaught);
      return false;
    }
    const isSetupError = error instanceof StartRefused || error instanceof TlsProblem;
    // A wrong setup is not a bug, so a stack trace would only hide its message.
    log(
      'error',
      'cannot-start',
      isSetupError
        ? { message: `cannot start: ${error.message}` }
        : { message: 'cannot start', error },
    );
    console.error(escapeLines(error instanceof Error ? error.message : String(error)));
    process.exit(isSetupError ? EXIT.wrongSettings : EXIT.failed);
  }
}

/** Whether this process belongs to a local cluster: that of `npm start`, of a lesson, or of a test. */
function hasLauncher(): boolean {
  return process.env['RELEVO_PARENT_PIPE'] === '1';
}

/** Returns the command as the user typed it: `relevo-node`, or `npm run follower --` in a clone. */
function programName(): string {
  const path = process.argv[1] ?? '';
  return basename(path) === 'main.js' ? `npm run ${basename(dirname(path))} --` : basename(path);
}

/** The first signal, or the exit of the launcher, stops the process cleanly. A second signal ends it at once. */
function stopOnSignal(log: Log, stop: () => Promise<void>): void {
  let isStopping = false;
  const requestStop = (why: string): void => {
    if (isStopping) process.exit(EXIT.failed);
    isStopping = true;
    log('info', 'stopping', { message: `is stopping (${why})`, why });
    stop().then(
      () => process.exit(EXIT.ok),
      (error: unknown) => {
        log('error', 'clean-stop-failed', { message: 'clean stop failed', error });
        process.exit(EXIT.failed);
      },
    );
  };
  onSignals(['SIGTERM', 'SIGINT'], requestStop);
  // The launcher keeps our stdin open. So the end of stdin means that the launcher has exited.
  if (hasLauncher()) {
    process.stdin.on('end', () => {
      if (!isStopping) requestStop('the parent process has ended');
    });
    process.stdin.resume();
  }
}
