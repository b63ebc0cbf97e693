/** Stacks and the bucket, through CloudFormation. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { clusterStackName, dataStackName, exportName } from '../lib/plan.js';
import { ask, Complaint } from './io.js';
import type { World } from './io.js';

const POLL_MS = 5_000;
const OPERATION_MS_MAX = 3_600_000;

export interface Stack {
  readonly StackStatus: string;
  readonly EnableTerminationProtection?: boolean;
  readonly Parameters?: readonly {
    readonly ParameterKey: string;
    readonly ParameterValue: string;
  }[];
  readonly Outputs?: readonly {
    readonly OutputKey?: string;
    readonly ExportName?: string;
    readonly OutputValue: string;
  }[];
}

/** Null: there is none of this name. Rejects with a Complaint if a stack of another project has the name. */
export async function stackNamed(world: World, name: string): Promise<Stack | null> {
  try {
    const words = ['--stack-name', name, '--output', 'json', '--query', 'Stacks[0]'];
    const text = await world.aws(['cloudformation', 'describe-stacks', ...words]);
    const stack = JSON.parse(text) as Stack;
    if (isOurs(stack)) return stack;
    throw new Complaint(
      `the stack ${name} does not belong to Relevo; choose another name with --cluster`,
    );
  } catch (error) {
    if (error instanceof Complaint && error.message.includes('does not exist')) return null;
    throw error;
  }
}

/** Recognises the stack by its parameters. A stack has them in every state, unless it only has a change set. */
function isOurs(stack: Stack): boolean {
  const keys = (stack.Parameters ?? []).map(({ ParameterKey }) => ParameterKey);
  if (keys.length === 0) return /^(?:REVIEW|DELETE)_IN_PROGRESS$/.test(stack.StackStatus);
  return keys.includes('ArtefactSha256') || keys.join() === 'Zones';
}

/** Waits until no operation runs on the stack. Null: there is none of this name, or it was deleted meanwhile. */
export async function settled(world: World, name: string): Promise<Stack | null> {
  const end = world.now() + OPERATION_MS_MAX;
  let shown = '';
  for (;;) {
    const stack = await stackNamed(world, name);
    const status = stack?.StackStatus ?? '';
    // A stack in review has only a change set, and stays like that.
    if (!status.endsWith('_IN_PROGRESS') || status === 'REVIEW_IN_PROGRESS') return stack;
    if (world.now() > end)
      throw new Complaint(`the stack ${name} is still ${status} after an hour`);
    if (status !== shown) world.say(`waiting for the stack ${name}: ${status}`);
    shown = status;
    await world.sleep(POLL_MS);
  }
}

/** Its creation or its deletion did not finish. CloudFormation cannot update such a stack, only delete it. */
export const isDefunct = ({ StackStatus: status }: Stack): boolean =>
  /^(?:REVIEW_IN_PROGRESS|CREATE_FAILED|ROLLBACK_COMPLETE|ROLLBACK_FAILED|DELETE_FAILED)$/.test(
    status,
  );

export const parameterOf = (stack: Stack | null, key: string): string | undefined =>
  stack?.Parameters?.find(({ ParameterKey }) => ParameterKey === key)?.ParameterValue;

export const outputOf = (stack: Stack | null, key: string): string | undefined =>
  stack?.Outputs?.find(({ OutputKey }) => OutputKey === key)?.OutputValue;

/** The zones that the data stack was created with, which never change; null if it does not exist. */
export async function zonesOf(world: World, cluster: string): Promise<string | null> {
  return parameterOf(await stackNamed(world, dataStackName({ cluster })), 'Zones') ?? null;
}

/** Null: there is no data stack, or it is incomplete. */
export async function knownBucketOf(world: World, cluster: string): Promise<string | null> {
  const stack = await stackNamed(world, dataStackName({ cluster }));
  const wanted = exportName({ cluster }, 'bucket');
  return stack?.Outputs?.find(({ ExportName }) => ExportName === wanted)?.OutputValue ?? null;
}

export async function bucketOf(world: World, cluster: string): Promise<string> {
  const bucket = await knownBucketOf(world, cluster);
  if (bucket === null) throw new Complaint(`${cluster} has no bucket; run deploy first`);
  return bucket;
}

interface StackEvent {
  readonly LogicalResourceId: string;
  readonly ResourceStatus: string;
  readonly ResourceStatusReason?: string;
}

const FAILURES_SHOWN_MAX = 5;

/** Why the last operation on a stack failed: an indented line for each resource, the first failure first. */
export async function failuresOf(world: World, stack: string): Promise<readonly string[]> {
  const { StackEvents: newestFirst = [] } = await ask<{ StackEvents: StackEvent[] }>(world, [
    'cloudformation',
    'describe-stack-events',
    '--stack-name',
    stack,
  ]);
  const start = newestFirst.findIndex((event) => event.ResourceStatusReason === 'User Initiated');
  return (start === -1 ? newestFirst : newestFirst.slice(0, start))
    .filter(({ ResourceStatus: status }) => /FAILED$|ROLLBACK_IN_PROGRESS$/.test(status))
    .map((event) => `  ${event.LogicalResourceId}: ${event.ResourceStatusReason ?? 'failed'}`)
    .filter((line) => !/: Resource \w+ cancelled$/.test(line))
    .reverse()
    .slice(0, FAILURES_SHOWN_MAX);
}

/** The command `aws` says only that an operation failed. This adds the reasons. */
async function explained(world: World, stack: string, error: unknown): Promise<unknown> {
  const hasBegun = /Failed to create\/update the stack|Waiter StackUpdateComplete failed/;
  if (!(error instanceof Complaint) || !hasBegun.test(error.message)) return error;
  return new Complaint(
    [`the stack ${stack} failed:`, ...(await failuresOf(world, stack))].join('\n'),
  );
}

/** Creates or updates a stack, and waits. What is not among `parameters` keeps its value. */
export async function deployStack(
  world: World,
  stack: string,
  template: object,
  parameters: Readonly<Record<string, string>>,
  more: readonly string[] = [],
): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'relevo-aws-'));
  try {
    const file = join(folder, `${stack}.template.json`);
    writeFileSync(file, JSON.stringify(template));
    await world.aws([
      'cloudformation',
      'deploy',
      '--stack-name',
      stack,
      '--template-file',
      file,
      '--no-fail-on-empty-changeset',
      ...more,
      '--parameter-overrides',
      ...Object.entries(parameters).map(([name, value]) => `${name}=${value}`),
    ]);
  } catch (error) {
    throw await explained(world, stack, error);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Changes a parameter of the hosts' stack. This changes launch templates, but no running host. */
export async function changeHosts(
  world: World,
  cluster: string,
  parameters: Readonly<Record<string, string>>,
): Promise<void> {
  const name = clusterStackName({ cluster });
  const stack = await stackNamed(world, name);
  if (stack === null) throw new Complaint(`${cluster} has no hosts; run deploy first`);
  const kept = (stack.Parameters ?? []).map(({ ParameterKey: key }) =>
    key in parameters
      ? `ParameterKey=${key},ParameterValue=${parameters[key] ?? ''}`
      : `ParameterKey=${key},UsePreviousValue=true`,
  );
  await world.aws([
    'cloudformation',
    'update-stack',
    '--stack-name',
    name,
    '--use-previous-template',
    '--capabilities',
    'CAPABILITY_IAM',
    '--parameters',
    ...kept,
  ]);
  try {
    await world.aws(['cloudformation', 'wait', 'stack-update-complete', '--stack-name', name]);
  } catch (error) {
    throw await explained(world, name, error);
  }
}
