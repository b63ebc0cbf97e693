/**
 * The resources that outlive instances and the deployment: volumes, the bucket, and the state of each node. All are
 * retained when the stack is deleted.
 */
import { CfnOutput, CfnParameter, Duration, Fn, RemovalPolicy, Stack, Tags } from 'aws-cdk-lib';
import type { StackProps } from 'aws-cdk-lib';
import { CfnVolume } from 'aws-cdk-lib/aws-ec2';
import { BlockPublicAccess, Bucket, BucketEncryption } from 'aws-cdk-lib/aws-s3';
import { CfnParameter as StoredParameter } from 'aws-cdk-lib/aws-ssm';
import type { Construct } from 'constructs';
import { acknowledge } from './acknowledge.js';
import { exportName, parameterPath, volumePath, ZONES } from './plan.js';
import type { NodePlan, Plan } from './plan.js';

/** A failed creation leaves nothing: there is no data yet, and the next attempt needs the same names. */
const KEPT = RemovalPolicy.RETAIN_ON_UPDATE_OR_DELETE;
const BACKUP_DAYS = 35;
const OLD_ARTEFACT_DAYS = 90;

export class DataStack extends Stack {
  readonly #plan: Plan;
  readonly #zones: CfnParameter;

  constructor(scope: Construct, id: string, plan: Plan, props: StackProps) {
    super(scope, id, { ...props, terminationProtection: true });
    this.#plan = plan;
    // The zones are a parameter, not a lookup: if AWS changed their order, the volumes would be created again in other
    // zones.
    this.#zones = new CfnParameter(this, 'Zones', {
      type: 'List<AWS::EC2::AvailabilityZone::Name>',
      description: `${ZONES} availability zones, such as eu-south-1a,eu-south-1b,eu-south-1c; never change their order`,
    });
    for (const node of plan.nodes) {
      this.#volumeOf(node, this.#volume(node).attrVolumeId);
      this.#state(node);
    }
    for (let zone = 0; zone < ZONES; zone += 1) {
      this.#export(`zone-${zone}`, Fn.select(zone, this.#zones.valueAsList));
    }
    this.#export('bucket', this.#bucket().bucketName);
  }

  #volume(node: NodePlan): CfnVolume {
    const volume = new CfnVolume(this, `Volume-${node.name}`, {
      availabilityZone: Fn.select(node.zone, this.#zones.valueAsList),
      size: this.#plan.profile.dataGiB,
      volumeType: 'gp3',
      encrypted: true,
    });
    volume.applyRemovalPolicy(KEPT);
    Tags.of(volume).add('Name', `${this.#plan.cluster} ${node.name}`);
    Tags.of(volume).add('relevo:cluster', this.#plan.cluster);
    Tags.of(volume).add('relevo:node', node.name);
    return volume;
  }

  /**
   * Not an export: CloudFormation refuses to change one that another stack uses, and a volume that is lost has to be
   * replaced.
   */
  #volumeOf(node: NodePlan, id: string): void {
    new StoredParameter(this, `VolumeOf-${node.name}`, {
      type: 'String',
      name: volumePath(this.#plan, node.name),
      value: id,
      description: 'The volume of this node',
    }).applyRemovalPolicy(KEPT);
  }

  /** `new` until the node reports that it has been part of a cluster: see instance/formed.sh. */
  #state(node: NodePlan): void {
    new StoredParameter(this, `State-${node.name}`, {
      type: 'String',
      name: `${parameterPath(this.#plan, node.name)}/state`,
      value: 'new',
      description: 'new: this node may use an empty volume; existing: it refuses one',
    }).applyRemovalPolicy(KEPT);
  }

  #bucket(): Bucket {
    const bucket = new Bucket(this, 'Bucket', {
      versioned: true,
      encryption: BucketEncryption.S3_MANAGED,
      blockPublicAccess: BlockPublicAccess.BLOCK_ALL,
      enforceSSL: true,
      removalPolicy: KEPT,
      lifecycleRules: [
        { prefix: 'backups/', expiration: Duration.days(BACKUP_DAYS) },
        { noncurrentVersionExpiration: Duration.days(OLD_ARTEFACT_DAYS) },
        { abortIncompleteMultipartUploadAfter: Duration.days(1) },
      ],
    });
    Tags.of(bucket).add('relevo:cluster', this.#plan.cluster);
    acknowledge(bucket, {
      'AwsSolutions-S1':
        'CloudTrail already records who reads artefacts and backups, so a second bucket for access logs is not worth its price.',
    });
    return bucket;
  }

  #export(part: string, value: string): void {
    const id = part.replaceAll(/(?:^|-)(\w)/g, (_, letter: string) => letter.toUpperCase());
    new CfnOutput(this, `${id}Out`, { value, exportName: exportName(this.#plan, part) });
  }
}
