/** What an account holds of a cluster besides its hosts. AWS is asked, because a stack may be gone or incomplete. */
import { PRICES } from '../lib/cost.js';
import { logGroupName } from '../lib/plan.js';
import { knownBucketOf } from './stack.js';
import { ask, Complaint } from './io.js';
import type { World } from './io.js';

const GIB = 2 ** 30;
const PARAMETERS_PER_CALL_MAX = 10;
/** S3 takes 1,000, but they must fit into one command line. */
const OBJECTS_PER_CALL_MAX = 100;

/** One thing that remains, or several of a kind. */
export interface Remainder {
  readonly text: string;
  /** List price of us-east-1. */
  readonly dollarsAMonth: number;
  delete(): Promise<void>;
}

/** The volumes, the bucket and the parameters of a cluster, in the region of the command `aws`. */
export async function remainsOf(world: World, cluster: string): Promise<readonly Remainder[]> {
  return [
    ...(await volumesOf(world, cluster)),
    ...(await bucketsOf(world, cluster)),
    ...(await parametersOf(world, cluster)),
  ];
}

/** One line for each item, and one for the total. */
export function listed(remains: readonly Remainder[]): string {
  const line = (dollars: number, text: string) => `  ${dollars.toFixed(2).padStart(6)}  ${text}`;
  const sum = remains.reduce((total, { dollarsAMonth }) => total + dollarsAMonth, 0);
  return [
    ...remains.map(({ dollarsAMonth, text }) => line(dollarsAMonth, text)),
    line(sum, 'USD a month in all, at the list prices of us-east-1'),
  ].join('\n');
}

interface Volume {
  readonly VolumeId: string;
  readonly Size: number;
  readonly State: string;
  readonly Tags: readonly { readonly Key: string; readonly Value: string }[];
}

async function volumesOf(world: World, cluster: string): Promise<readonly Remainder[]> {
  const { Volumes: volumes = [] } = await ask<{ Volumes: Volume[] }>(world, [
    'ec2',
    'describe-volumes',
    '--filters',
    `Name=tag:relevo:cluster,Values=${cluster}`,
    'Name=tag-key,Values=relevo:node',
  ]);
  return volumes
    .filter(({ State: state }) => state !== 'deleting' && state !== 'deleted')
    .map(({ VolumeId: id, Size: gib, Tags: tags }) => ({
      text: `volume ${id}: ${gib} GiB, the data of ${tags.find(({ Key }) => Key === 'relevo:node')?.Value ?? '?'}`,
      dollarsAMonth: gib * PRICES.gibMonth,
      delete: async () => {
        await world.aws(['ec2', 'delete-volume', '--volume-id', id]);
      },
    }));
}

interface Version {
  readonly Key: string;
  readonly VersionId: string;
  /** A delete marker has no size. */
  readonly Size?: number;
}

/** The search by tag also finds a bucket whose stack is gone, but it shows new and deleted buckets late. */
async function bucketsOf(world: World, cluster: string): Promise<readonly Remainder[]> {
  const { ResourceTagMappingList: tagged = [] } = await ask<{
    ResourceTagMappingList: { ResourceARN: string }[];
  }>(world, [
    'resourcegroupstaggingapi',
    'get-resources',
    '--resource-type-filters',
    's3',
    '--tag-filters',
    `Key=relevo:cluster,Values=${cluster}`,
  ]);
  const names = tagged.map(({ ResourceARN: arn }) => arn.slice(arn.lastIndexOf(':') + 1));
  const known = await knownBucketOf(world, cluster);
  const buckets: Remainder[] = [];
  for (const name of new Set(known === null ? names : [known, ...names])) {
    const versions = await versionsIn(world, name);
    if (versions === null) continue;
    const bytes = versions.reduce((sum, { Size: size = 0 }) => sum + size, 0);
    buckets.push({
      text: `bucket ${name}: ${(bytes / 2 ** 20).toFixed(1)} MiB of releases and backups`,
      dollarsAMonth: (bytes / GIB) * PRICES.bucketGibMonth,
      delete: () => deleteBucket(world, name, versions),
    });
  }
  return buckets;
}

/** Null: there is no such bucket. */
async function versionsIn(world: World, bucket: string): Promise<readonly Version[] | null> {
  try {
    const { Versions: versions = [], DeleteMarkers: markers = [] } = await ask<
      Record<'Versions' | 'DeleteMarkers', Version[]>
    >(world, ['s3api', 'list-object-versions', '--bucket', bucket]);
    return [...versions, ...markers];
  } catch (error) {
    if (error instanceof Complaint && error.message.includes('NoSuchBucket')) return null;
    throw error;
  }
}

async function deleteBucket(world: World, bucket: string, all: readonly Version[]): Promise<void> {
  for (const versions of batches(all, OBJECTS_PER_CALL_MAX)) {
    const objects = versions.map(({ Key, VersionId }) => ({ Key, VersionId }));
    const request = JSON.stringify({ Objects: objects, Quiet: true });
    await world.aws(['s3api', 'delete-objects', '--bucket', bucket, '--delete', request]);
  }
  await world.aws(['s3api', 'delete-bucket', '--bucket', bucket]);
}

async function parametersOf(world: World, cluster: string): Promise<readonly Remainder[]> {
  const path = `/relevo/${cluster}`;
  const { Parameters: found = [] } = await ask<{ Parameters: { Name: string }[] }>(world, [
    'ssm',
    'get-parameters-by-path',
    '--path',
    path,
    '--recursive',
  ]);
  if (found.length === 0) return [];
  const all = found.map(({ Name: name }) => name);
  const remove = async (): Promise<void> => {
    for (const names of batches(all, PARAMETERS_PER_CALL_MAX)) {
      await world.aws(['ssm', 'delete-parameters', '--names', ...names]);
    }
  };
  return [{ text: `${all.length} parameters under ${path}/`, dollarsAMonth: 0, delete: remove }];
}

/** The name of the cluster's log group, if that exists. */
export async function logGroupsOf(world: World, cluster: string): Promise<readonly string[]> {
  const wanted = logGroupName({ cluster });
  const { logGroups = [] } = await ask<{ logGroups: { logGroupName: string }[] }>(world, [
    'logs',
    'describe-log-groups',
    '--log-group-name-prefix',
    wanted,
  ]);
  return logGroups.map((group) => group.logGroupName).filter((name) => name === wanted);
}

const batches = <T>(items: readonly T[], size: number): readonly (readonly T[])[] =>
  Array.from({ length: Math.ceil(items.length / size) }, (_, at) =>
    items.slice(at * size, (at + 1) * size),
  );
