/**
 * The table of all commands. The shell, the client's prompt and the prompt of `npm start` all use it.
 * A command in a shell loads only its own code, because loading takes longer than most requests.
 */
import type { Command } from '../command.js';

/** Each key has the name of a command, and then its aliases. */
const LOADERS: Readonly<Record<string, () => Promise<Command>>> = {
  'set put write': async () => (await import('./set.js')).set,
  'get read': async () => (await import('./get.js')).get,
  'del delete rm': async () => (await import('./del.js')).del,
  'ls list keys': async () => (await import('./ls.js')).ls,
  cas: async () => (await import('./cas.js')).cas,
  incr: async () => (await import('./incr.js')).incr,
  expire: async () => (await import('./expire.js')).expire,
  watch: async () => (await import('./watch.js')).watch,
  lease: async () => (await import('./lease.js')).lease,
  lock: async () => (await import('./lock.js')).lock,
  elect: async () => (await import('./lock.js')).elect,
  run: async () => (await import('./run.js')).run,
  register: async () => (await import('./register.js')).register,
  rollout: async () => (await import('./rollout.js')).rollout,
  undo: async () => (await import('./undo.js')).undo,
  history: async () => (await import('./history.js')).history,
  export: async () => (await import('./export.js')).exportKeys,
  import: async () => (await import('./import.js')).importKeys,
  'cluster status nodes ps health info': async () => (await import('./cluster.js')).cluster,
  'leader master': async () => (await import('./leader.js')).leader,
  'inspect log': async () => (await import('./inspect.js')).inspect,
  files: async () => (await import('./files.js')).files,
  'cat less more': async () => (await import('./cat.js')).cat,
  probe: async () => (await import('./probe.js')).probe,
  doctor: async () => (await import('./doctor.js')).doctor,
  transfer: async () => (await import('./transfer.js')).transfer,
  'member members': async () => (await import('./member.js')).member,
  rolling: async () => (await import('./rolling.js')).rolling,
  'read-only': async () => (await import('./read-only.js')).readOnly,
  backup: async () => (await import('./backup.js')).backup,
  archive: async () => (await import('./archive.js')).archive,
  restore: async () => (await import('./restore.js')).restore,
  recover: async () => (await import('./recover.js')).recover,
  completion: async () => (await import('./completion.js')).completionCommand(loadCommands),
  auth: async () => (await import('./auth.js')).auth,
  user: async () => (await import('./auth.js')).user,
  role: async () => (await import('./auth.js')).role,
  certs: async () => (await import('./certs.js')).certs,
  'kill crash': async () => (await import('./processes.js')).kill,
  'stop shutdown': async () => (await import('./processes.js')).stop,
  'start revive': async () => (await import('./processes.js')).start,
  'restart reboot': async () => (await import('./processes.js')).restart,
  'pause freeze suspend': async () => (await import('./processes.js')).pause,
  'resume unpause unfreeze continue': async () => (await import('./processes.js')).resume,
  'isolate partition disconnect split': async () => (await import('./processes.js')).isolate,
  cut: async () => (await import('./processes.js')).cut,
  'heal reconnect connect': async () => (await import('./processes.js')).heal,
  'campaign timeout election': async () => (await import('./processes.js')).campaign,
  'add-node': async () => (await import('./processes.js')).addNode,
  'remove-node': async () => (await import('./processes.js')).removeNode,
  'logs tail events': async () => (await import('./processes.js')).logs,
  'sleep wait': async () => (await import('./sleep.js')).sleep,
  'clear cls': async () => (await import('./sleep.js')).clear,
};

/** Loads the command with this name or alias. For any other word it loads all, as for the help or a typo. */
export async function loadCommands(word = ''): Promise<Command[]> {
  const all = Object.entries(LOADERS).map(([names, load]) => ({ names: names.split(' '), load }));
  const named = all.filter(({ names }) => names.includes(word));
  const commands: Command[] = [];
  // One at a time: on Node 20, Jest fails if two imports in progress share a module.
  for (const { names, load } of named.length > 0 ? named : all)
    commands.push({ ...(await load()), aliases: names.slice(1) });
  return commands;
}
