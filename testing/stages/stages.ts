/**
 * The stages of CI and of the full run. Each Jest file runs in CI. A program runs there only if it earns its minutes,
 * so a new stage of CI must replace an old one. Each run prints their times.
 */

export interface Stage {
  readonly name: string;
  /**
   * A line for bash. It exits with 0 (passed), 77 (this machine lacks something) or another status (failed).
   * It can use `$SEED`, which is new in each run, and `$REPORT`, a file for the JSON report of Jest.
   */
  readonly command: string;
}

/** Two queues that run side by side. Each runs its stages in turn. */
export interface Plan {
  /** These start clusters, and depend on real time. */
  readonly foreground: readonly Stage[];
  /** These only compute, and get the processor time that the others leave. */
  readonly background: readonly Stage[];
  /** A stage that still runs after this time has failed. It leaves room for a slow machine. */
  readonly minutesMax: number;
}

/** The oldest release that package.json allows, with the npm that it ships. */
const ON_OLDEST_NODE = 'bash tools/build/on-node.sh 20.12.0 10.5.0';
/** The stage `etcd-clients` builds it. */
const NEWEST_ETCD = 'results/etcd-clients/go/bin/etcd';
/** The stage `kubernetes` builds it. */
const API_SERVER = 'results/kubernetes/kube-apiserver';

/** These long tests start no cluster, and have no time limits, unlike those of the simulator's command. */
const COMPUTING = `(^|/)(${[
  'simulator(?!/cluster/cli)/',
  'testing/(mutation|power-cuts|fuzz)/',
  'testing/aws/(bootstrap|install|upgrade)',
  'testing/repository/(coverage|generated|lint)',
  'testing/(browser/lesson-steps|compatibility/interfaces|stages/stages)',
  'tools/(scenarios/|exercises/solutions/solutions)',
  'services/client/cli/formats/',
].join('|')})`;
/** It needs npm's registry. */
const INSTALL_TEST = 'releases/installation.long';
const OTHER_LONG_TESTS = `.long.test.ts --testPathIgnorePatterns '${COMPUTING}|${INSTALL_TEST}'`;
/** In the background, a test may wait for a processor for many minutes. The second worker shortens the end. */
const COMPUTING_TESTS = `'${COMPUTING}.*.long.test.ts' --maxWorkers=2 --testTimeout=3600000`;

const PROGRAM = 'npm run -s test:long --';
const SIMULATE = 'npm run -s simulate --';
const SHORT_BENCH = 'npm run -s bench -- --rounds 2 --seconds 1 --warm-up 1';
const CONTAINERS = `bash testing/containers/with-engine.sh ${PROGRAM} containers`;
const FROM_ZIP = `${ON_OLDEST_NODE} bash testing/stages/from-zip.sh`;
/** This test loads all commands, and Jest loads modules differently on Node 20. */
const LOAD_ON_OLDEST_NODE = `${ON_OLDEST_NODE} npm test -s -- cli/commands/index.test`;

function stage(name: string, ...commands: readonly string[]): Stage {
  return { name, command: commands.join(' && ') };
}

/** Runs the program of this name in programs.ts, once for each line of options. */
function program(name: string, options = '', ...more: readonly string[]): Stage {
  return stage(name, ...[options, ...more].map((line) => `${PROGRAM} ${name} ${line}`.trim()));
}

/** Runs the case of this name in fault-injection/cases.ts, once for each line of options. */
function faults(name: string, options = '', ...more: readonly string[]): Stage {
  const lines = [options, ...more].map((line) => `${PROGRAM} faults ${name} ${line}`.trim());
  return stage(name, ...lines);
}

/** `variables`: see testing/jest/size.ts. */
function jest(name: string, variables: string, files: string): Stage {
  const command = `${variables} npm test -s -- ${files} --json --outputFile="$REPORT"`;
  return stage(name, command.trim());
}

function needing(tool: string, { name, command }: Stage): Stage {
  const check = `command -v ${tool} >/dev/null || { echo 'NOT RUN: this machine has no ${tool}'; exit 77; }`;
  return { name, command: `${check}; ${command}` };
}

/**
 * For `.ci/run`. The seeds are fixed and the load is light, so that a stage fails because of a change,
 * and not because of the day.
 */
export const CI: Plan = {
  foreground: [
    jest('test', 'TEST_SIZE=0.2', ''),
    // These wait for a third of their time, so they get one more worker than CI has processors.
    jest('long-tests', 'TEST_SIZE=1', `${OTHER_LONG_TESTS} --maxWorkers=3`),
    faults('each-fault'),
    faults('each-fault-over-etcd'),
    needing('zsh', stage('zip', FROM_ZIP, LOAD_ON_OLDEST_NODE)),
    jest('install', '', INSTALL_TEST),
    program('lab', '--short'),
    program('production', '--short'),
  ],
  background: [
    stage('verify', 'npm run -s verify'),
    // Each worker pays for its own warm-up.
    stage('simulator', `${SIMULATE} --seeds 300 --workers 1`),
    stage('simulated-etcd', `${SIMULATE} --over-etcd --seeds 500`),
    stage('simulated-archive', `${SIMULATE} --archive --seeds 150 --start 1000`),
    stage('simulated-rollout', `${SIMULATE} --rollout --seeds 300`),
    program('simulated-library', '--seeds 90'),
    jest('computing-tests', 'TEST_SIZE=1', COMPUTING_TESTS),
    stage(
      'alerts',
      'cd deploy/monitoring/prometheus',
      'promtool check rules alerts.yml',
      'promtool test rules alerts_test.yml',
    ),
  ],
  minutesMax: 80,
};

const FULL_SIZE = 'TEST_SIZE=3 TEST_SEED=$SEED';
const ON_NEWEST_ETCD = `${FULL_SIZE} TEST_BACKEND=etcd ETCD=${NEWEST_ETCD}`;

/** `behaviours.long.test.ts` is in a folder further down, and has the stage `etcd-behaviours`. */
const WITH_REAL_ETCD = `'testing/etcd/[^/]*.long' 'end-to-end/backends/.*.long'`;

const BESIDE_ETCD = [
  // It compiles the newest etcd and the programs in Go, which later stages use.
  program('etcd-clients', '--load'),
  program('etcd-check', '--nodes 1 --seed $SEED', '--operations 30000 --over --seed $SEED'),
  needing(NEWEST_ETCD, program('etcd-behaviours')),
  needing(NEWEST_ETCD, jest('newest-etcd', ON_NEWEST_ETCD, WITH_REAL_ETCD)),
  needing(NEWEST_ETCD, jest('newest-etcd-archive', ON_NEWEST_ETCD, 'commands/archive.long')),
  needing(NEWEST_ETCD, program('etcd-tenants', '--mb 200 --watches 2000 --kills 3')),
  program('etcd-applications'),
  program('patroni'),
  needing(
    'go',
    stage(
      'kubernetes',
      'go -C testing/etcd/kubernetes/go/client test -vet=off tally.go tally_test.go',
      `${PROGRAM} kubernetes`,
    ),
  ),
  needing(API_SERVER, program('etcd-move', `--mib 128 --kubernetes ${API_SERVER}`)),
  stage(
    'bench',
    `${SHORT_BENCH} --rows watch-event`,
    `${SHORT_BENCH} --rows library-get --delay 1`,
  ),
];

const FAULTS = [
  faults('nemesis', '--seconds 180 --seed $SEED --rate 1000'),
  faults('calibration', '--seconds 30 --rate 400 --seed $SEED'),
  stage(
    'robustness',
    `${PROGRAM} faults robustness-etcd --seed $SEED && ${PROGRAM} faults robustness-kubernetes --seed $SEED`,
  ),
  faults('series', '--runs 1'),
  faults(
    'vanish',
    '--runs 3',
    '--runs 1 --faults vanish-leader --rest 60',
    '--runs 2 --system over-etcd',
  ),
  faults('proxy-cut-off', '--seconds 20', '--seconds 20 --system over-etcd'),
  faults('one-proxy'),
  faults('busy', '--seconds 60 --keys 100000'),
  faults('kills', '--nodes 5 --seed $SEED'),
  faults('blackout'),
  faults('majority-lost'),
  faults('locks', '--seconds 30'),
  program('web-app'),
  faults('deletion'),
  faults('members'),
  faults('full-disk'),
  faults('quota', '', '--value 100000'),
  faults('small-host', '--seconds 120 --keys 100000 --memory 384 --seed $SEED'),
  faults('long-life', '--seconds 480'),
  program('year'),
  faults('over-etcd', '--runs 2 --seed $SEED'),
  faults('etcd-resets', '--seconds 30 --seed $SEED'),
  stage('power-cuts', `${PROGRAM} storage-check cuts --seed $SEED`),
  program('other-kernel'),
  program('attack', '--seconds 180 --seed $SEED'),
  needing(
    NEWEST_ETCD,
    stage(
      'attack-etcd',
      `${PROGRAM} attack --backend etcd --etcd ${NEWEST_ETCD} --seconds 120 --seed $SEED`,
    ),
  ),
];

const INSTALLATION = [
  needing('zsh', stage('zip', `${FROM_ZIP} --with-tests`)),
  jest('install', FULL_SIZE, INSTALL_TEST),
  stage('smoke', 'npm run -s start -- --smoke --tls'),
  stage('scenarios', 'npm run -s scenario -- --fast --brief --all'),
  program('backup-check', '--cluster 64 --file 640 --log 192'),
  program('upgrade', '--rounds 2 --rate 1000'),
  program('lab'),
  program('production'),
  program('aws'),
  stage('containers', CONTAINERS),
  stage('arm', `${CONTAINERS} --arm`),
];

/** For `npm run test:long`, before a release. It tries new seeds in each run. */
export const FULL_RUN: Plan = {
  foreground: [
    jest('test', FULL_SIZE, ''),
    jest('long-tests', FULL_SIZE, OTHER_LONG_TESTS),
    jest('fuzz', 'TEST_SIZE=13 TEST_SEED=$SEED', 'fuzz.long'),
    ...BESIDE_ETCD,
    ...FAULTS,
    ...INSTALLATION,
  ],
  background: [
    stage('simulator', `${SIMULATE} --seeds 1500 --start $SEED --keep-going`),
    stage('heavy-simulator', `${SIMULATE} --heavy --seeds 200 --start $SEED --keep-going`),
    stage('simulated-etcd', `${SIMULATE} --over-etcd --seeds 5000 --start $SEED`),
    stage('simulated-archive', `${SIMULATE} --archive --seeds 2000 --start $SEED --keep-going`),
    stage('simulated-rollout', `${SIMULATE} --rollout --seeds 5000 --start $SEED --keep-going`),
    program('simulated-library', '--seeds 1000 --start $SEED --keep-going'),
    stage('simulated-life', `${SIMULATE} --life 2`),
    jest('computing-tests', FULL_SIZE, COMPUTING_TESTS),
    program('model-check', '--ci'),
    stage(
      'crash-states',
      `${PROGRAM} storage-check states --seconds 120 --start $SEED`,
      `${PROGRAM} storage-check flips`,
    ),
    stage('release', 'npm run -s release'),
  ],
  minutesMax: 360,
};
