/**
 * Adapts the hosts' stack to restricted accounts, such as those of AWS Academy, which may not create roles and may start only
 * some instance types. These choices are CloudFormation parameters, so the committed template works in such accounts too.
 */
import { Aspects, CfnCondition, CfnParameter, CfnResource, Fn } from 'aws-cdk-lib';
import type { Stack } from 'aws-cdk-lib';
import type { IConstruct } from 'constructs';
import { imageParameterName } from './plan.js';
import type { Plan } from './plan.js';

/** The parameters of the hosts' stack that adapt it to an account. The plan gives their defaults. */
export class AccountParameters {
  readonly imageId: string;
  readonly #instanceType: string;
  readonly #instanceProfile: string;
  readonly #hasOwnTypes: CfnCondition;
  readonly #createsRoles: CfnCondition;

  constructor(stack: Stack, { instanceType, instanceProfile, profile }: Plan) {
    this.#instanceType = new CfnParameter(stack, 'InstanceType', {
      description: `The type of all instances; empty: ${profile.node.type} for nodes, ${profile.proxy.type} for the others. ImageId must match it`,
      default: instanceType,
    }).valueAsString;
    this.imageId = new CfnParameter(stack, 'ImageId', {
      type: 'AWS::SSM::Parameter::Value<AWS::EC2::Image::Id>',
      description: 'Amazon Linux 2023. The name ends with arm64 or x86_64, to match InstanceType',
      default: imageParameterName(instanceType || profile.node.type),
    }).valueAsString;
    this.#instanceProfile = new CfnParameter(stack, 'InstanceProfile', {
      description:
        'An existing instance profile for all hosts, such as LabInstanceProfile; empty: the stack creates a role for each host',
      default: instanceProfile,
    }).valueAsString;
    this.#hasOwnTypes = new CfnCondition(stack, 'HasOwnTypes', {
      expression: Fn.conditionEquals(this.#instanceType, ''),
    });
    this.#createsRoles = new CfnCondition(stack, 'CreatesRoles', {
      expression: Fn.conditionEquals(this.#instanceProfile, ''),
    });
    Aspects.of(stack).add({
      visit: (construct) => {
        if (needsRoles(construct)) construct.cfnOptions.condition = this.#createsRoles;
      },
    });
  }

  /** Returns an expression for a host's type: the parameter InstanceType, or `defaultType` if that is empty. */
  instanceType(defaultType: string): string {
    return Fn.conditionIf(this.#hasOwnTypes.logicalId, defaultType, this.#instanceType).toString();
  }

  /** Returns the IamInstanceProfile of a launch template: the existing profile if one is given, and otherwise `ownArn`. */
  instanceProfile(ownArn: string): unknown {
    const existing = { Name: this.#instanceProfile };
    return Fn.conditionIf(this.#createsRoles.logicalId, { Arn: ownArn }, existing);
  }
}

/** A flow log needs a role to write to a log group. */
function needsRoles(construct: IConstruct): construct is CfnResource {
  return (
    CfnResource.isCfnResource(construct) &&
    /^AWS::(?:IAM::|EC2::FlowLog$)/.test(construct.cfnResourceType)
  );
}
