/** Calls the `aws` command, and turns its errors into sentences with a remedy. */
import { COMMAND, Failure, run } from './terminal.js';

/** The first pattern that matches the error counts. The codes are those of "Error codes for the Amazon EC2 API". */
const REMEDIES: readonly (readonly [RegExp, string])[] = [
  [
    /Unable to locate credentials|profile .* could not be found/,
    'There are no AWS credentials. Run `aws configure` or `aws sso login`, or set AWS_PROFILE.',
  ],
  [
    /ExpiredToken|voc-cancel-cred|RequestExpired|InvalidClientTokenId|AuthFailure|SignatureDoesNotMatch|\bSSO\b|from sso/,
    'AWS does not accept your credentials. Renew them; an account for a course gives new ones each time that you start its lab. ' +
      'Also check that this region is enabled.',
  ],
  [
    /UnauthorizedOperation|AccessDenied|not authorized/,
    'Your AWS user lacks a right; docs/ec2.md lists those that it needs. An account for a course often allows only --region us-east-1.',
  ],
  [
    /VcpuLimitExceeded|InstanceLimitExceeded/,
    'The instances exceed your quota of vCPUs. Raise "Running On-Demand Standard instances" in Service Quotas. Outside the free plan, you can ' +
      `also run \`${COMMAND} down\`, and then \`${COMMAND} up --type t2.micro\`, which needs one vCPU for each host.`,
  ],
  [
    /not eligible for Free Tier/,
    'The free plan does not allow this type. It allows t3.micro, which needs a quota of two vCPUs for each host. ' +
      `Raise "Running On-Demand Standard instances" in Service Quotas, or upgrade the plan. Then run \`${COMMAND} down\`, and begin again.`,
  ],
  [
    /PendingVerification|RequestLimitExceeded|Throttling/,
    'AWS cannot do this at the moment. Run the same command again later.',
  ],
  [
    /Could not connect to the endpoint|doesn't match a supported format/,
    'AWS cannot be reached. Check your network, and the name of the region.',
  ],
];

/** Returns the error of AWS, followed by the remedy if one is known. */
export function explain(error: string): Failure {
  // An encoded message has about a thousand characters, which only an administrator can decode.
  const text = error.replace(/Encoded authorization failure message: \S+/, '').trim();
  const remedy = REMEDIES.find(([pattern]) => pattern.test(text))?.[1];
  return new Failure(remedy === undefined ? text : `${text}\n${remedy}`);
}

/** The code of the error for a zone without a free instance. */
export const FULL_ZONE = 'InsufficientInstanceCapacity';

/** Replaces the text of AWS, which names no zone, or advises another one. */
export function explainFullZone(zone: string): Failure {
  return new Failure(
    `The zone ${zone} has no free instance of this type at the moment (${FULL_ZONE}).\n` +
      'Each host keeps its zone, so that the nodes stay in three. Run the same command again later; it continues here.',
  );
}

/**
 * Runs one call, such as `ec2 describe-subnets`, and returns its JSON. Each option is one word, or a list of words.
 * An empty answer gives undefined.
 */
export async function callAws<Answer>(
  region: string,
  call: string,
  options: Readonly<Record<string, string | readonly string[] | undefined>> = {},
): Promise<Answer> {
  const flags = Object.entries({ ...options, region, output: 'json' }).flatMap(([name, value]) =>
    (value as unknown) === undefined ? [] : [`--${name}`, value].flat(),
  );
  const { status, out, err } = await run('aws', [...call.split(' '), ...flags]);
  if (status !== 0) throw explain(err);
  return (out.trim() === '' ? undefined : JSON.parse(out)) as Answer;
}

/** Returns the region of the environment or of the user's profile, in the order of the `aws` command. */
export async function findRegion(environment: NodeJS.ProcessEnv): Promise<string> {
  const region =
    environment['AWS_REGION'] ??
    environment['AWS_DEFAULT_REGION'] ??
    (await run('aws', ['configure', 'get', 'region'])).out.trim();
  if (region !== '') return region;
  throw new Failure(
    'No AWS region is set. Add one, such as --region us-east-1, or set AWS_REGION.',
  );
}
