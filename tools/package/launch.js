// Starts a service for the commands `relevo-node` and `relevo-proxy`. A `#!` line can't pass a flag to Node on every
// system, so the process replaces itself, and keeps its id. runtime/lifecycle/young-generation.ts explains the flag.
import process from 'node:process';

export async function launch(bundle) {
  if (process.versions.pnp !== undefined) {
    const { leavePlugAndPlay } = await import('./plug-and-play.js');
    await leavePlugAndPlay({ passesHooksOn: false });
  }
  const { execPath, execArgv, argv, env, platform, channel, permission } = process;
  const hasFlag = /semi.space/.test(`${execArgv.join(' ')} ${env.NODE_OPTIONS}`);
  // execve closes inherited descriptors: the IPC channel of a process manager, or a key that is given as /dev/fd/5.
  const usesDescriptors =
    channel !== undefined || [...argv, ...Object.values(env)].some((text) => text.includes('/fd/'));
  // Windows and Node 20 have no execve, and Node's permission model forbids it.
  if (!hasFlag && !usesDescriptors && platform !== 'win32' && permission === undefined) {
    process.execve?.(
      execPath,
      [execPath, '--max-semi-space-size=16', ...execArgv, ...argv.slice(1)],
      env,
    );
  }
  await import(bundle);
}
