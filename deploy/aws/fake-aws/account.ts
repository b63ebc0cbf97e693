/** A fake CloudFormation with stack states. It creates, retains and deletes resources as the templates say. */
import { readFileSync } from 'node:fs';
import { Arguments } from './arguments.js';
import { decided } from '../lib/resources.js';
import type { Resource, Template } from '../lib/resources.js';
import { Complaint } from '../operator/io.js';
import { Amazon } from '../test/fake-io.js';

/** A resource that was created. */
export interface Thing {
  readonly logicalId: string;
  readonly id: string;
  readonly resource: Resource;
  status: string;
}

interface Stack {
  status: string;
  isProtected: boolean;
  readonly parameters: Readonly<Record<string, string>>;
  readonly things: Thing[];
  /** The oldest first: resource, status, reason. */
  readonly events: (readonly [string, string, string])[];
  skipped: readonly string[];
}

const ZONE = 'AWS::Route53::HostedZone';
const WILDCARD = '\\052.relevo.internal.';
const tagsOf = ({ resource }: Thing) =>
  (resource.Properties?.['Tags'] ?? []) as readonly { Key: string; Value: string }[];
const refuse = (text: string): never => {
  throw new Complaint(text);
};

export class CloudFormation extends Amazon {
  readonly stacks = new Map<string, Stack>();
  /** Everything that exists, by id. */
  readonly things = new Map<string, Thing>();
  /** The names that hosts have set in the zone. */
  readonly names = new Set<string>();
  /** The versions in the bucket. */
  readonly versions = new Set(Array.from({ length: 150 }, (_, at) => `version-${at}`));
  /** Parameters that no stack created. */
  readonly values = new Map<string, string>();
  /** Types that this account may not create, and those that it may not delete. */
  uncreatable = /^$/;
  undeletable = /^$/;
  /** What happens in the account right after the next call of delete-stack. */
  whileDeleting = (): void => undefined;
  #created = 0;

  /** A stack in any state, with all its resources. */
  seed(name: string, template: Template, status: string): void {
    const stack = this.#open(name, {});
    stack.status = status;
    stack.isProtected = name.endsWith('-data');
    if (status === 'REVIEW_IN_PROGRESS') return;
    const zones = { Zones: this.offered.toSorted().slice(0, 3).join() };
    Object.assign(stack.parameters, name.endsWith('-data') ? zones : { ArtefactSha256: 'old' });
    for (const each of Object.entries(decided(template).Resources)) this.#create(stack, ...each);
    if (name.endsWith('-hosts')) this.names.add('ada.relevo.internal.');
    if (status !== 'ROLLBACK_COMPLETE') return;
    this.names.clear();
    this.#remove(stack, true);
  }

  /** A resource that belongs to no stack. */
  add(id: string, type: string): void {
    this.things.set(id, { logicalId: id, id, resource: { Type: type }, status: '' });
  }

  override async aws(words: readonly string[]): Promise<string> {
    const call = this.#calls[words[1] ?? ''];
    if (call === undefined) return super.aws(words);
    this.calls.push(words);
    const response = call(new Arguments(words));
    return response === undefined ? '' : JSON.stringify(response);
  }

  /** Operations end while the caller waits. */
  override sleep(milliseconds: number): Promise<void> {
    for (const [name, stack] of this.stacks) {
      if (stack.status === 'DELETE_IN_PROGRESS') {
        if (this.#remove(stack, false)) this.stacks.delete(name);
        else stack.status = 'DELETE_FAILED';
      } else if (stack.status === 'ROLLBACK_IN_PROGRESS') {
        stack.status = this.#remove(stack, true) ? 'ROLLBACK_COMPLETE' : 'ROLLBACK_FAILED';
      } else if (stack.status !== 'REVIEW_IN_PROGRESS') {
        stack.status = stack.status.replace(/(?:COMPLETE_CLEANUP_)?IN_PROGRESS/, 'COMPLETE');
      }
    }
    return super.sleep(milliseconds);
  }

  readonly #calls: Readonly<Record<string, (args: Arguments) => unknown>> = {
    deploy: (args) => this.#deploy(args),
    'describe-stacks': (args) => {
      const { status, isProtected, parameters, things } = this.#stack(args);
      const bucket = things.find(({ resource }) => resource.Type === 'AWS::S3::Bucket');
      const hasOutputs = /^(?:CREATE_COMPLETE|UPDATE_)/.test(status) && bucket !== undefined;
      return {
        StackStatus: status,
        EnableTerminationProtection: isProtected,
        Parameters: Object.entries(parameters).map(([ParameterKey, ParameterValue]) => ({
          ParameterKey,
          ParameterValue,
        })),
        Outputs: hasOutputs
          ? [{ ExportName: 'relevo-data:bucket', OutputValue: bucket.id }]
          : undefined,
      };
    },
    'describe-stack-events': (args) => ({
      StackEvents: this.#stack(args)
        .events.toReversed()
        .map(([id, status, reason]) => ({
          LogicalResourceId: id,
          ResourceStatus: status,
          ResourceStatusReason: reason,
        })),
    }),
    'list-stack-resources': (args) => ({
      StackResourceSummaries: this.#stack(args).things.map(
        ({ logicalId, id, resource, status }) => ({
          LogicalResourceId: logicalId,
          PhysicalResourceId: id,
          ResourceType: resource.Type,
          ResourceStatus: status,
        }),
      ),
    }),
    'update-termination-protection': (args) => {
      this.#stack(args).isProtected = args.has('enable-termination-protection');
    },
    'delete-stack': (args) => {
      this.#deleteStack(args);
    },
    'list-resource-record-sets': (args) => {
      this.#existing(args.one('hosted-zone-id'), 'NoSuchHostedZone');
      const addresses = [WILDCARD, ...this.names].map((Name) => ({ Name, Type: 'A' }));
      return { ResourceRecordSets: [{ Name: 'relevo.internal.', Type: 'SOA' }, ...addresses] };
    },
    'change-resource-record-sets': (args) => {
      const batch = JSON.parse(args.one('change-batch')) as {
        Changes: { ResourceRecordSet: { Name: string } }[];
      };
      for (const { ResourceRecordSet: record } of batch.Changes) {
        if (!this.names.delete(record.Name)) refuse(`${record.Name} is not the name of a host`);
      }
    },
    'describe-volumes': (args) => ({
      Volumes: this.#tagged('AWS::EC2::Volume', args.list('filters')[0]).map((thing) => ({
        VolumeId: thing.id,
        Size: thing.resource.Properties?.['Size'],
        State: 'available',
        Tags: tagsOf(thing),
      })),
    }),
    'get-resources': (args) => ({
      ResourceTagMappingList: this.#tagged('AWS::S3::Bucket', args.one('tag-filters')).map(
        ({ id }) => ({ ResourceARN: `arn:aws:s3:::${id}` }),
      ),
    }),
    'list-object-versions': (args) => {
      this.#existing(args.one('bucket'), 'NoSuchBucket');
      const all = [...this.versions].map((VersionId) => ({ Key: 'key', VersionId }));
      const versions = all
        .slice(1)
        .map(({ Key, VersionId }) => ({ Key, VersionId, Size: 2 ** 26 }));
      return all.length === 0 ? undefined : { DeleteMarkers: all.slice(0, 1), Versions: versions };
    },
    'delete-objects': (args) => {
      const { Objects: objects } = JSON.parse(args.one('delete')) as {
        Objects: { VersionId: string }[];
      };
      for (const { VersionId: id } of objects) this.versions.delete(id);
    },
    'delete-bucket': (args) =>
      this.versions.size > 0 ? refuse('BucketNotEmpty') : this.things.delete(args.one('bucket')),
    'delete-volume': (args) =>
      this.stacks.has('relevo-hosts')
        ? refuse('VolumeInUse')
        : this.things.delete(args.one('volume-id')),
    'get-parameters-by-path': (args) => ({
      Parameters: this.#ofType('AWS::SSM::Parameter')
        .filter(({ id }) => id.startsWith(`${args.one('path')}/`))
        .map(({ id }) => ({ Name: id })),
    }),
    'put-parameter': (args) => {
      this.add(args.one('name'), 'AWS::SSM::Parameter');
      this.values.set(args.one('name'), args.one('value'));
    },
    'get-parameter': (args) => ({
      Parameter: { Value: this.values.get(args.one('name')) ?? refuse('ParameterNotFound') },
    }),
    'delete-parameters': (args) => {
      if (args.list('names').length > 10) refuse('ValidationException');
      for (const name of args.list('names')) this.things.delete(name);
    },
    'describe-log-groups': (args) => ({
      logGroups: this.#ofType('AWS::Logs::LogGroup')
        .filter(({ id }) => id.startsWith(args.one('log-group-name-prefix')))
        .map(({ id }) => ({ logGroupName: id })),
    }),
    'delete-log-group': (args) => this.things.delete(args.one('log-group-name')),
    'list-instance-profiles-for-role': (args) => ({
      InstanceProfiles:
        args.one('role-name') === 'LabRole' ? [{ InstanceProfileName: 'LabInstanceProfile' }] : [],
    }),
  };

  #deploy(args: Arguments): undefined {
    const name = args.one('stack-name');
    const given = Object.fromEntries(
      args.list('parameter-overrides').map((word) => word.split('=') as [string, string]),
    );
    const old = this.stacks.get(name);
    if (old !== undefined && old.status !== 'REVIEW_IN_PROGRESS') {
      if (!/^(?:CREATE|UPDATE|UPDATE_ROLLBACK)_COMPLETE$/.test(old.status))
        refuse(`${name} is in ${old.status} state and can not be updated`);
      Object.assign(old.parameters, given);
      return;
    }
    const stack = this.#open(name, given);
    const template = JSON.parse(readFileSync(args.one('template-file'), 'utf8')) as Template;
    for (const [id, resource] of Object.entries(decided(template, given).Resources)) {
      if (this.#create(stack, id, resource)) continue;
      stack.events.push(['Other', 'CREATE_FAILED', 'Resource creation cancelled']);
      stack.status = this.#remove(stack, true) ? 'ROLLBACK_COMPLETE' : 'ROLLBACK_FAILED';
      refuse(
        'Failed to create/update the stack. Run the following command to fetch the list of events',
      );
    }
  }

  #deleteStack(args: Arguments): void {
    const stack = this.#stack(args);
    if (stack.isProtected) refuse('cannot be deleted while TerminationProtection is enabled');
    if (/(?:UPDATE|ROLLBACK).*IN_PROGRESS/.test(stack.status))
      refuse(`cannot be deleted while in status ${stack.status}`);
    if (args.has('retain-resources') && stack.status !== 'DELETE_FAILED')
      refuse('resources can be retained only in the state DELETE_FAILED');
    stack.skipped = args.has('retain-resources') ? args.list('retain-resources') : [];
    stack.status = 'DELETE_IN_PROGRESS';
    stack.events.push([args.one('stack-name'), stack.status, 'User Initiated']);
    this.whileDeleting();
    this.whileDeleting = () => undefined;
  }

  #open(name: string, parameters: Readonly<Record<string, string>>): Stack {
    const stack: Stack = {
      status: 'CREATE_COMPLETE',
      isProtected: false,
      parameters,
      things: [],
      skipped: [],
      events: [[name, 'CREATE_IN_PROGRESS', 'User Initiated']],
    };
    this.stacks.set(name, stack);
    return stack;
  }

  #create(stack: Stack, logicalId: string, resource: Resource): boolean {
    const { Type: type, Properties: properties = {} } = resource;
    const name = type === 'AWS::SSM::Parameter' ? properties['Name'] : properties['LogGroupName'];
    this.#created += 1;
    const isNamed = typeof name === 'string' && /Parameter|LogGroup/.test(type);
    const id = isNamed ? name : `${logicalId}-${this.#created}`;
    const thing = { logicalId, id, resource, status: 'CREATE_COMPLETE' };
    if (this.things.has(id)) {
      stack.events.push([logicalId, 'CREATE_FAILED', `${id} already exists`]);
      return false;
    }
    stack.things.push(thing);
    if (this.uncreatable.test(type)) {
      const action = type.replace(
        /^AWS::(\w+)::/,
        (_, service: string) => `${service.toLowerCase()}:Create`,
      );
      stack.events.push([logicalId, 'CREATE_FAILED', `not authorized to perform: ${action}`]);
      return false;
    }
    this.things.set(id, thing);
    return true;
  }

  /** Whether every resource was deleted or skipped. */
  #remove(stack: Stack, isRollback: boolean): boolean {
    for (const thing of stack.things.filter(
      ({ status }) => !/^DELETE_(?:COMPLETE|SKIPPED)/.test(status),
    )) {
      const { Type: type, DeletionPolicy: policy } = thing.resource;
      const isKept = policy === 'Retain' || (policy === 'RetainExceptOnCreate' && !isRollback);
      if (isKept || stack.skipped.includes(thing.logicalId)) {
        thing.status = 'DELETE_SKIPPED';
      } else if (this.undeletable.test(type) || (type === ZONE && this.names.size > 0)) {
        thing.status = 'DELETE_FAILED';
        stack.events.push([thing.logicalId, thing.status, 'it is in use']);
      } else {
        thing.status = 'DELETE_COMPLETE';
        this.things.delete(thing.id);
      }
    }
    return stack.things.every(({ status }) => status !== 'DELETE_FAILED');
  }

  #stack(args: Arguments): Stack {
    const name = args.one('stack-name');
    return this.stacks.get(name) ?? refuse(`Stack with id ${name} does not exist`);
  }

  #existing(id: string, error: string): Thing {
    return this.things.get(id) ?? refuse(error);
  }

  #ofType(type: string): readonly Thing[] {
    return [...this.things.values()].filter(({ resource }) => resource.Type === type);
  }

  #tagged(type: string, filter = ''): readonly Thing[] {
    return this.#ofType(type).filter((thing) =>
      tagsOf(thing).some(({ Key, Value }) => filter.endsWith(`${Key},Values=${Value}`)),
    );
  }
}
