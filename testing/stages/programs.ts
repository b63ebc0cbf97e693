/** The test programs. `npm run test:long -- NAME [OPTIONS]` runs one, and `stages.ts` gives each its options. */

export interface Program {
  readonly name: string;
  /** The JavaScript file, from the root of the repository. */
  readonly file: string;
  readonly checks: string;
}

export const PROGRAMS: readonly Program[] = [
  {
    name: 'model-check',
    file: 'dist/simulator/model-checker/main.js',
    checks: 'every order of events in small clusters',
  },
  {
    name: 'simulated-library',
    file: 'dist/testing/simulated-library/main.js',
    checks: 'programs with the real library, under faults in simulated time',
  },
  {
    name: 'upgrade',
    file: 'dist/testing/compatibility/upgrade/main.js',
    checks: 'a rolling upgrade between two packages and its way back, under load',
  },
  {
    name: 'storage-check',
    file: 'dist/testing/power-cuts/main.js',
    checks: 'crash states, damaged files and power failures',
  },
  {
    name: 'other-kernel',
    file: 'dist/testing/power-cuts/other-kernel/main.js',
    checks: 'a failed sync on ext4 under the kernel of Debian 13, in QEMU',
  },
  {
    name: 'faults',
    file: 'dist/testing/fault-injection/main.js',
    checks: 'real processes under load and faults',
  },
  {
    name: 'attack',
    file: 'dist/testing/attacker/main.js',
    checks: 'mutations and floods on every way in, while a polite user continues',
  },
  {
    name: 'backup-check',
    file: 'dist/testing/end-to-end/large-backups/main.js',
    checks: 'a large backup and its restore',
  },
  {
    name: 'web-app',
    file: 'dist/testing/end-to-end/web-app/main.js',
    checks: 'the sessions, the rate limit and the job of the example, under faults and restarts',
  },
  {
    name: 'year',
    file: 'dist/testing/end-to-end/year/main.js',
    checks: 'a year passes in jumps of the clocks, with TLS, users, an archiver and a dead node',
  },
  {
    name: 'etcd-check',
    file: 'dist/testing/etcd/main.js',
    checks: 'etcd and Relevo give the same responses',
  },
  {
    name: 'etcd-behaviours',
    file: 'dist/testing/etcd/behaviours/main.js',
    checks: 'what etcd promises to its clients also holds through a proxy in front of it',
  },
  {
    name: 'etcd-move',
    file: 'dist/testing/etcd/move/main.js',
    checks: 'data moves from etcd to Relevo and back, by snapshots',
  },
  {
    name: 'etcd-tenants',
    file: 'dist/testing/etcd/tenants/main.js',
    checks: "many watches of several users at two small proxies, while etcd's leader is killed",
  },
  {
    name: 'etcd-clients',
    file: 'dist/testing/etcd/clients/main.js',
    checks: 'real clients of etcd, while the leader is killed',
  },
  {
    name: 'kubernetes',
    file: 'dist/testing/etcd/kubernetes/main.js',
    checks: 'two API servers, while the leader is killed',
  },
  {
    name: 'etcd-applications',
    file: 'dist/testing/etcd/applications/main.js',
    checks: 'Vault and Vineyard, while the leader is killed',
  },
  {
    name: 'patroni',
    file: 'dist/testing/etcd/patroni/main.js',
    checks: 'PostgreSQL with Patroni, while hosts die',
  },
  {
    name: 'containers',
    file: 'dist/testing/containers/main.js',
    checks: 'the image and compose.yaml in Docker, also with a node on Arm',
  },
  {
    name: 'aws',
    file: 'dist/testing/aws/lab/account/main.js',
    checks: 'npm run aws from up to down, with a model of AWS and hosts with systemd',
  },
  {
    name: 'lab',
    file: 'dist/testing/aws/lab/five-hosts/main.js',
    checks: 'the commands of docs/ec2.md, on five hosts with systemd',
  },
  {
    name: 'production',
    file: 'dist/testing/aws/lab/production/main.js',
    checks: 'docs/production.md and the page for a team, on four hosts with systemd',
  },
];
