/** `relevo lease` grants, renews, revokes and lists leases. A lease is a time to live that several keys can share. */
import { hasCode, type LeaseId } from '#library/index.js';
import { formatBytes } from '../output/bytes.js';
import type { Invocation } from '../invocation.js';
import { ExitCode, UsageError } from '../exit-code.js';
import { bytesJson } from '#library/utf8.js';
import { parseArgument, parseLeaseId, parseWholeSeconds } from '../option-values.js';
import { withSubcommands, type Actions } from '../subcommands.js';
import { reportWritten } from '../output/results.js';
import { formatSource } from '../output/source.js';

const AUTO_ASSIGNED_ID = 0;

interface Options {
  readonly id?: LeaseId;
  readonly once?: true;
  readonly keys?: true;
}

type Action = (invocation: Invocation, argument: string, options: Options) => Promise<ExitCode>;

const ACTIONS: Actions<Action> = {
  grant: ['TIME', grant],
  revoke: ['ID', revoke],
  'keep-alive': ['ID', keepAlive],
  timetolive: ['ID', showTimeToLive],
  list: ['', listLeases],
};

export const lease = withSubcommands(
  'lease',
  'manage leases, whose keys are deleted when their time to live ends',
  ACTIONS,
  runAction,
  {
    options: (parser) =>
      parser
        .option(
          '--id <id>',
          'the id of the new lease (grant); default: the cluster chooses it',
          parseLeaseId,
        )
        .option('--once', 'renew the lease once and exit (keep-alive)')
        .option('--keys', 'show the keys of the lease (timetolive)'),
    help: `
lease grant 30s             prints the id of a new lease that lives for 30 seconds
set KEY VALUE --lease ID    attaches a key to it
lease keep-alive ID         renews it until you press Ctrl+C
lease revoke ID             ends it now, and deletes its keys
For a single key, this is enough: set KEY VALUE --ttl 30s`,
  },
);

/** If the lease has ended, that is a negative answer (exit code 1) and not a usage error. */
async function runAction(
  run: Action,
  invocation: Invocation,
  [argument = '']: string[],
  options: Options,
): Promise<ExitCode> {
  try {
    return await run(invocation, argument, options);
  } catch (error) {
    if (!hasCode(error, 'lease-not-found')) throw error;
    return reportMissingLease(invocation, parseId(argument));
  }
}

async function grant(invocation: Invocation, argument: string, { id }: Options): Promise<ExitCode> {
  const ttl = parseArgument(parseWholeSeconds, argument);
  const client = await invocation.client();
  const granted = await client.lease.grant(ttl, {
    ...invocation.writeOptions(),
    lease: id ?? AUTO_ASSIGNED_ID,
  });
  const { print } = invocation;
  const { lease: grantedId, requestId } = granted;
  if (print.isJson) print.json({ ok: true, lease: grantedId, ttl: granted.ttl, requestId });
  else if (print.isInteractive) {
    const source = await formatSource(invocation, granted);
    print.line(`lease ${grantedId}, for ${granted.ttl} s${print.colors.dim(source)}`);
  } else print.line(String(grantedId));
  return ExitCode.ok;
}

async function revoke(invocation: Invocation, argument: string): Promise<ExitCode> {
  const id = parseId(argument);
  const client = await invocation.client();
  const startedMs = invocation.cli.now();
  const result = await client.lease.revoke(id, invocation.writeOptions());
  await reportWritten(invocation, 'OK', result, startedMs);
  return ExitCode.ok;
}

async function keepAlive(
  invocation: Invocation,
  argument: string,
  options: Options,
): Promise<ExitCode> {
  const id = parseId(argument);
  const client = await invocation.client();
  const ttl = await client.lease.keepAliveOnce(id, invocation.callOptions());
  if (invocation.print.isJson) invocation.print.json({ ok: true, lease: id, ttl });
  else invocation.print.line(`lease ${id} lives for ${ttl} s`);
  if (options.once === true) return ExitCode.ok;
  const renewal = client.lease.keepAlive(id, ttl * 1_000);
  const stop = (): void => renewal.stop();
  invocation.signal.addEventListener('abort', stop, { once: true });
  if (invocation.signal.aborted) stop();
  const failure = await renewal.ended;
  invocation.signal.removeEventListener('abort', stop);
  if (failure === null) return ExitCode.interrupted;
  throw failure;
}

async function showTimeToLive(
  invocation: Invocation,
  argument: string,
  options: Options,
): Promise<ExitCode> {
  const id = parseId(argument);
  const client = await invocation.client();
  const found = await client.lease.timeToLive(id, {
    ...invocation.callOptions(),
    keys: options.keys === true,
  });
  if (found === null) return reportMissingLease(invocation, id);
  const { print } = invocation;
  const { ttl, grantedTtl, keys } = found;
  if (print.isJson) {
    const keysJson =
      options.keys === true ? { keys: keys.map((key) => bytesJson('key', key)) } : {};
    print.json({ found: true, lease: id, ttl, grantedTtl, ...keysJson });
    return ExitCode.ok;
  }
  print.line(`lease ${id}: ${ttl} of ${grantedTtl} s left`);
  for (const key of keys) print.line(formatBytes(key));
  return ExitCode.ok;
}

async function listLeases(invocation: Invocation): Promise<ExitCode> {
  const client = await invocation.client();
  const leases = await client.lease.list(invocation.callOptions());
  const rows = leases.map((each) => [String(each.lease), `${each.ttl}s`]);
  if (invocation.print.isJson) invocation.print.json({ leases });
  else invocation.print.table(['LEASE', 'TIME'], rows);
  return ExitCode.ok;
}

function reportMissingLease({ print }: Invocation, id: LeaseId): ExitCode {
  if (print.isJson) print.json({ found: false, lease: id });
  else print.note(`no such lease: ${id}; it has expired or was revoked`);
  return ExitCode.negative;
}

function parseId(argument: string): LeaseId {
  try {
    return parseLeaseId(argument);
  } catch {
    throw new UsageError(`"${argument}" is not a lease id; \`lease list\` shows the ids`);
  }
}
