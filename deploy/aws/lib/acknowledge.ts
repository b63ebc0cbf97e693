/** Accepts findings of cdk-nag, the security linter of the stacks. Each needs a written reason, which a reviewer can check. */
import { Validations } from 'aws-cdk-lib';
import type { IConstruct } from 'constructs';

const REASON_LENGTH_MIN = 20;

/** `findings` maps the id of a rule to the reason. Throws if a reason is too short to be a sentence. */
export function acknowledge(
  construct: IConstruct,
  findings: Readonly<Record<string, string>>,
): void {
  for (const [id, reason] of Object.entries(findings)) {
    if (reason.length < REASON_LENGTH_MIN)
      throw new Error(`${id} is acknowledged without a reason`);
    Validations.of(construct).acknowledge({ id, reason });
  }
}
