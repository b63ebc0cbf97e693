/**
 * The entry point of `npm start`. It starts a cluster on this host and opens a prompt for it, or runs the smoke test
 * with `--smoke`.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CommanderError } from 'commander';
import { escapeLines } from '#core/text/safe-text.js';
import {
  DATA_ROOT,
  registerProxies,
  settingsDirectory,
  invocationDirectory,
} from '#runtime/config/index.js';
import { loadCommands, ExitCode, Prompt, terminalEnvironment } from '#services/client/cli/index.js';
import { bannerLines, startLines } from './banner.js';
import { Cluster, type ClusterOptions } from './cluster.js';
import { ControlSocket } from './control-socket.js';
import type { Control } from './control.js';
import { ClusterError, explainFileError } from './error.js';
import { checkExercises, exerciseWarning } from './exercise.js';
import { parseStartOptions, type StartOptions } from './options.js';
import { createLauncher, promptSettings } from './prompt/launcher.js';
import { smoke } from './smoke/smoke.js';
import { wrapLines } from './wrap.js';
import { handleHangup, onSignals } from '#runtime/lifecycle/signals.js';

const SLOW_START_MS_MAX = 300_000;

// npm runs this in the package's directory, but paths are relative to the user's directory.
const workingDirectory = settingsDirectory(process.env, process.cwd());
process.chdir(invocationDirectory(process.env, process.cwd()));

const printLine = (text: string): void => {
  process.stdout.write(`${text}\n`);
};

const printWrapped = (lines: readonly string[]): void => {
  const columns = process.stdout.isTTY ? process.stdout.columns || Infinity : Infinity;
  for (const line of lines.flatMap((each) => wrapLines(each, columns))) printLine(line);
};

handleHangup(process.stdout.isTTY);
// If the terminal or the reader of the output is gone, the cluster must still run, or stop in order.
process.stdout.on('error', () => undefined);
process.exit(await main());

async function main(): Promise<number> {
  let dataDirectory = join(process.cwd(), 'data');
  try {
    const options = parseStartOptions(process.argv.slice(2), process.cwd(), (text) => {
      process.stderr.write(escapeLines(text));
    });
    if (options.exercises !== undefined) return await runExercise(options, options.exercises);
    if (options.smoke) return await runSmoke(options);
    dataDirectory = options.dataDirectory ?? dataDirectory;
    return await runCluster({
      ...options,
      dataDirectory,
      environment: process.env,
      workingDirectory,
    });
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? ExitCode.ok : ExitCode.usage;
    const expected = error instanceof ClusterError ? error : explainFileError(error, dataDirectory);
    if (expected === null) throw error;
    process.stderr.write(`relevo: ${escapeLines(expected.message)}\n`);
    return expected.isUsage ? ExitCode.usage : ExitCode.negative;
  }
}

/** This cluster shares nothing with an ordinary cluster: no data, no name, no ports and no settings. */
function runExercise(options: StartOptions, exercises: readonly string[]): Promise<number> {
  checkExercises(exercises);
  const dataDirectory = mkdtempSync(join(tmpdir(), 'relevo-exercise-'));
  process.on('exit', () => rmSync(dataDirectory, { recursive: true, force: true, maxRetries: 3 }));
  return runCluster({ ...options, dataDirectory, clusterName: 'exercise', ports: 'random' });
}

async function runCluster(options: ClusterOptions): Promise<number> {
  const control = new ControlSocket();
  try {
    const cluster = await Cluster.create({ ...options, control });
    await control.serve(cluster);
    return await runUntilShutdown(cluster, control);
  } finally {
    control.close();
  }
}

/** Lets the commands in this directory find the cluster, wherever its data is. */
function register(cluster: Cluster): void {
  process.on(
    'exit',
    registerProxies(join(process.cwd(), DATA_ROOT), {
      processId: process.pid,
      clusterId: cluster.name,
      endpoints: cluster.endpoints,
      nodes: cluster.nodeAddresses,
      tlsDirectory: cluster.tlsDirectory ?? null,
    }),
  );
}

async function runUntilShutdown(cluster: Cluster, control: Control): Promise<number> {
  const shutdown = listenForShutdown();
  const { exercises } = cluster;
  if (exercises === undefined) register(cluster);
  printWrapped(exercises === undefined ? startLines(cluster) : exerciseWarning(exercises));
  try {
    await cluster.startAll();
    await Promise.race([waitForStart(cluster), shutdown.requested]);
    if (!shutdown.signal.aborted) {
      printWrapped(bannerLines(cluster, await cluster.leader(cluster.failoverTimeoutMs), control));
      await runPrompt(cluster, shutdown);
    }
  } finally {
    printLine('stopping the proxy, the followers and the leader');
    await cluster.stopAll();
  }
  if (exercises === undefined) printLine(`stopped; the data is still in ${cluster.dataDirectory}`);
  return ExitCode.ok;
}

/** Waits longer while all processes run, because the host may only be slow. */
async function waitForStart(cluster: Cluster): Promise<void> {
  try {
    await cluster.waitUntilReady();
  } catch (error) {
    if (!(error instanceof ClusterError && error.code === 'not-ready')) throw error;
    if (cluster.exercises) {
      // A wrong rule may prevent every election. The student needs the prompt to see why.
      printWrapped([error.message, 'Your rule may be the cause; type: logs']);
      return;
    }
    printWrapped([error.message, 'Still waiting, because this host may be slow. Ctrl+C stops.']);
    await cluster.waitUntilReady(SLOW_START_MS_MAX);
  }
}

/** Runs until the prompt ends or a signal arrives. Without a terminal there is no prompt. */
async function runPrompt(cluster: Cluster, shutdown: Shutdown): Promise<void> {
  if (!process.stdin.isTTY || !process.stdout.isTTY) {
    printLine(
      'no terminal, so no prompt: standard input is not read; send commands with the client',
    );
    const stopWatching = cluster.onDeath(printLine);
    await shutdown.requested;
    stopWatching();
    return;
  }
  const terminal = terminalEnvironment();
  const cli = { ...terminal, environment: { ...terminal.environment, ...cluster.environment } };
  const prompt = new Prompt({
    ...(cluster.exercises && { label: 'EXERCISE' }),
    cli,
    settings: promptSettings(cluster, cli),
    commands: await loadCommands(),
    launcher: createLauncher(cluster),
    historyFile: join(cluster.dataDirectory, '.prompt-history'),
    input: process.stdin,
    output: process.stdout,
  });
  terminal.stdout.whenClosed?.(() => prompt.close());
  const stopWatching = cluster.onDeath((text) => prompt.note(text));
  void shutdown.requested.then(() => prompt.close());
  await prompt.run();
  stopWatching();
}

async function runSmoke(options: StartOptions): Promise<number> {
  const isTemporary = options.dataDirectory === null;
  const dataDirectory = options.dataDirectory ?? mkdtempSync(join(tmpdir(), 'relevo-smoke-'));
  const startedMs = performance.now();
  const shutdown = listenForShutdown();
  const run = smoke(
    { ...options, dataDirectory, ports: isTemporary ? 'random' : 'standard' },
    (text) => {
      printLine(`${((performance.now() - startedMs) / 1_000).toFixed(1).padStart(6)} s  ${text}`);
    },
  );
  const reasons = await Promise.race([run, shutdown.requested]);
  // The child processes end with this process (ClusterProcess).
  if (reasons === undefined) return ExitCode.interrupted;
  for (const reason of reasons) printLine(`smoke: FAILED: ${reason}`);
  const passed = reasons.length === 0;
  if (passed) printLine('smoke: passed');
  if (isTemporary && passed) rmSync(dataDirectory, { recursive: true, force: true });
  else printLine(`data and logs: ${dataDirectory}`);
  return passed ? ExitCode.ok : ExitCode.negative;
}

interface Shutdown {
  readonly signal: AbortSignal;
  readonly requested: Promise<undefined>;
}

/** The first signal requests a clean stop. A second signal ends the process at once. */
function listenForShutdown(): Shutdown {
  const controller = new AbortController();
  const { signal } = controller;
  onSignals(['SIGINT', 'SIGTERM'], () => {
    if (signal.aborted) process.exit(ExitCode.interrupted);
    controller.abort();
  });
  const requested = new Promise<undefined>((resolve) => {
    signal.addEventListener('abort', () => resolve(undefined));
  });
  return { signal, requested };
}
