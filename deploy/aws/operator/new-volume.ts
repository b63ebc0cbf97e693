/** Replaces a lost volume. */
import { volumePath } from '../lib/plan.js';
import type { Plan } from '../lib/plan.js';
import { changeHosts, zonesOf } from './stack.js';
import { Complaint } from './io.js';
import type { World } from './io.js';

/** Creates a blank volume in the node's zone, and updates the hosts' stack. The next instance attaches it. */
export async function newVolume(
  world: World,
  plan: Plan,
  name: string,
  yes: boolean,
): Promise<void> {
  const { cluster, profile, nodes } = plan;
  const node = nodes.find((each) => each.name === name);
  if (node === undefined) throw new Complaint(`${name} is not a node of ${cluster}`);
  const zone = (await zonesOf(world, cluster))?.split(',')[node.zone];
  if (zone === undefined) throw new Complaint(`${cluster} has no volumes; run deploy first`);
  const question = `Create an empty volume of ${profile.dataGiB} GiB in ${zone} for ${name}, to replace its lost volume?`;
  if (!yes && !(await world.agrees(question)))
    throw new Complaint('cancelled; nothing was changed');
  const tags = [
    `{Key=Name,Value=${cluster} ${name}}`,
    `{Key=relevo:cluster,Value=${cluster}}`,
    `{Key=relevo:node,Value=${name}}`,
  ];
  const made = await world.aws([
    'ec2',
    'create-volume',
    '--availability-zone',
    zone,
    '--size',
    String(profile.dataGiB),
    '--volume-type',
    'gp3',
    '--encrypted',
    '--tag-specifications',
    `ResourceType=volume,Tags=[${tags.join(',')}]`,
    '--query',
    'VolumeId',
    '--output',
    'text',
  ]);
  const volume = made.trim();
  await world.aws([
    'ssm',
    'put-parameter',
    '--overwrite',
    '--type',
    'String',
    '--name',
    volumePath({ cluster }, name),
    '--value',
    volume,
  ]);
  // The stack reads the parameter again: role and launch template name the new volume.
  await changeHosts(world, cluster, {});
  world.say(`the next instance of ${name} will use ${volume}`);
}
