/**
 * Builds the user data of a launch template: the script that an instance runs at its first boot. It writes the host's
 * configuration, downloads and verifies the artefact, and leaves the rest to the artefact's install.sh.
 */
import { UserData } from 'aws-cdk-lib/aws-ec2';

export interface Artefact {
  readonly bucketName: string;
  readonly key: string;
  readonly sha256: string;
}

/**
 * A host whose setup failed is useless, but looks healthy to AWS. So it shuts down, and its group starts another. It
 * stays up if another host would fail in the same way (statuses 2 and above of bootstrap.sh), so that a person can
 * inspect it. The delay of five minutes lets the agent send the logs.
 */
const FAILURE_HANDLER = `by_bootstrap=0
give_up() {
  local status=$?
  if ((status == 0 || (by_bootstrap && status >= 2 && status <= 6))); then exit "$status"; fi
  echo "relevo: setup failed (status $status); this instance stops in 5 minutes, and a new one replaces it"
  shutdown -h +5
  exit "$status"
}`;

/** `configuration` has the names of instance/lib/configuration.sh. Its values may contain CDK tokens. */
export function buildUserData(
  configuration: Readonly<Record<string, string>>,
  { bucketName, key, sha256 }: Artefact,
): UserData {
  const lines = Object.entries(configuration).map(([name, value]) => `${name}=${value}`);
  const data = UserData.forLinux();
  data.addCommands(
    'set -euo pipefail',
    FAILURE_HANDLER,
    'trap give_up EXIT',
    'mkdir -p /etc/relevo /opt/relevo',
    `cat >/etc/relevo/instance.conf <<'END'\n${lines.join('\n')}\nEND`,
    `sum=${sha256}`,
    // The network may still be coming up.
    `for _ in 1 2 3 4 5; do aws s3 cp --only-show-errors 's3://${bucketName}/${key}' /opt/relevo/relevo.tgz && break; sleep 5; done`,
    'echo "$sum  /opt/relevo/relevo.tgz" | sha256sum --check --quiet',
    "tar -xzOf /opt/relevo/relevo.tgz --wildcards '*/instance/install.sh' >/opt/relevo/install.sh",
    'by_bootstrap=1',
    'bash /opt/relevo/install.sh configured --artefact /opt/relevo/relevo.tgz --sha256 "$sum"',
  );
  return data;
}
