/**
 * Every kind of test, with a short form for `.ci/run` and a long form for `npm run proof`.
 *
 * Short forms have fixed seeds and a light load, so that they fail because of a change, and not because of the day or the
 * machine. Long forms use `$SEED`, so that each run tries something new. Within a lane, put long stages first.
 */
import { PROGRAMS } from './programs.js';
import type { Lane, Stage } from './stage.js';

const ON_NODE_24 = 'bash scripts/on-node.sh 24 11';
/** The oldest release that package.json allows, with the npm that it ships. */
const ON_OLDEST_NODE = 'bash scripts/on-node.sh 20.12.0 10.5.0';
const REPORT = '--json --outputFile="$REPORT"';
/** The stage `etcd-clients` builds it. */
const NEWEST_ETCD = 'results/etcd-clients/go/bin/etcd';
/** The stage `kubernetes` builds it. */
const API_SERVER = 'results/kubernetes/kube-apiserver';

/** The long tests in these folders only compute. */
const COMPUTING = `'/(simulator|testing/(mutants|power-cuts))/'`;

/** The command for a test program or an npm script. */
function run(called: string, options = ''): string {
  if (PROGRAMS.some(({ name }) => name === called))
    return run('proof', `${called} ${options}`.trim());
  return options === '' ? `npm run -s ${called}` : `npm run -s ${called} -- ${options}`;
}

const all = (...commands: string[]): string => commands.join(' && ');

/** A stage that is one test program or npm script. `short` and `long` are its options. */
function script(name: string, lane: Lane, called: string, short: string | null, long = ''): Stage {
  return { name, lane, short: short === null ? null : run(called, short), long: run(called, long) };
}

/** A stage that is one case of the harness. */
function fault(name: string, lane: Lane, short: string, long = ''): Stage {
  const options = (own: string): string => `${name} ${own}`.trim();
  return script(name, lane, 'faults', options(short), options(long));
}

/** A stage that is always short. */
function quick(name: string, lane: Lane, command: string): Stage {
  return { name, lane, short: command, long: command };
}

/** A stage that runs Jest. See testing/jest/size.ts for the sizes. */
function tests(name: string, lane: Lane, command: string): Stage {
  const ofSize = (size: number): string => `TEST_SIZE=${size} ${command} ${REPORT}`;
  return { name, lane, short: ofSize(1), long: ofSize(3) };
}

const FIRST: readonly Stage[] = [
  tests('test', 'first', 'npm test -s --'),
  // It compiles the newest etcd and the programs in Go, which later stages use.
  script(
    'etcd-clients',
    'first',
    'etcd-clients',
    '--only etcdctl,etcdctl-installed,go,python,gateway,java,javascript --kills 2',
  ),
  {
    name: 'busy',
    lane: 'first',
    short: run('faults', 'busy --seconds 10 --busy 4 --warm-up 3'),
    long: all(run('faults', 'busy'), run('faults', 'busy --keys 1000000')),
  },
];

const ALONE: readonly Stage[] = [
  // Two runs of Jest at the same time would use the same ports.
  tests('long-tests', 'alone', run('test:long', `--testPathIgnorePatterns=${COMPUTING}`)),
  // Pure code needs no second release of Node.
  quick(
    'test-24',
    'alone',
    `${ON_NODE_24} npm test -s -- --roots runtime services tools --testPathIgnorePatterns /core/ long.test ${REPORT}`,
  ),
  {
    ...quick(
      'newest-etcd',
      'alone',
      `ETCD=${NEWEST_ETCD} ${run('test:long', `etcd/over-etcd.long commands/archive.long -t 'idle watch|dashboard|etcd .*up to date' ${REPORT}`)}`,
    ),
    needs: [NEWEST_ETCD],
  },
  {
    name: 'library-over-etcd',
    lane: 'alone',
    short: `TEST_SIZE=1 ETCD=${NEWEST_ETCD} ${run('test:long', `etcd/library-faults ${REPORT}`)}`,
    long: `TEST_SIZE=25 ETCD=${NEWEST_ETCD} ${run('test:long', `etcd/library-faults ${REPORT}`)}`,
    needs: [NEWEST_ETCD],
  },
  quick('smoke', 'alone', run('start', '--smoke')),
  {
    ...quick(
      'smoke-zip',
      'alone',
      `${ON_OLDEST_NODE} bash testing/proof/from-zip.sh npm start -- --smoke`,
    ),
    needs: ['git', 'unzip'],
  },
  quick('smoke-24', 'alone', `${ON_NODE_24} ${run('start', '--smoke --tls')}`),
  {
    name: 'series-24',
    lane: 'alone',
    short: `${ON_NODE_24} ${run('faults', 'series --runs 1 --rate 360 --faults kill-leader,stop-leader,kill-proxy,freeze-leader')}`,
    long: `${ON_NODE_24} ${run('faults', 'series --runs 1')}`,
  },
  fault('series', 'alone', '--runs 1 --rate 360 --faults hang-leader-disk', '--runs 3'),
  script(
    'abuse',
    'alone',
    'abuse',
    '--only tcp-resets,continuation-flood,header-bomb,http-long-headers,unknown-kinds',
  ),
  script('hostile', 'alone', 'hostile', '--seconds 20 --seed 1', '--seconds 1800 --seed $SEED'),
  {
    name: 'page',
    lane: 'alone',
    short: all(
      run('page-check', "'live: written'"),
      run('page-check', "'live: forked'"),
      run('page-check', "'picture: live'"),
      run('page-check', "'a message dropped'"),
      run('page-check', "'data: pages'"),
    ),
    long: run('page-check'),
  },
  fault('vanish', 'alone', '--runs 1 --clients relevo --rate 360 --warm-up 1'),
  script(
    'vanish-idle',
    'alone',
    'faults',
    'vanish --runs 1 --rest 3 --faults vanish-leader --rate 360 --warm-up 1',
    'vanish --runs 5 --rest 60',
  ),
  script(
    'vanish-over-etcd',
    'alone',
    'faults',
    'vanish --runs 1 --system over-etcd --faults vanish-leader --rate 360 --warm-up 1',
    'vanish --runs 10 --system over-etcd',
  ),
  fault('proxy-cut-off', 'alone', '--seconds 12'),
  script(
    'cut-off-over-etcd',
    'alone',
    'faults',
    'proxy-cut-off --system over-etcd --seconds 12',
    'proxy-cut-off --system over-etcd',
  ),
  fault('locks', 'paired', '--seconds 5'),
  fault('deletion', 'alone', '--keys 30000'),
  fault('members', 'alone', ''),
  script('upgrade', 'alone', 'upgrade', '', '--rounds 10 --rate 1000'),
  fault('full-disk', 'alone', ''),
  fault('over-etcd', 'alone', '', '--runs 7 --seed $SEED'),
  {
    name: 'quota',
    lane: 'alone',
    short: run('faults', 'quota --value 100000'),
    long: all(run('faults', 'quota'), run('faults', 'quota --value 100000')),
  },
  // The three long forms take 20 minutes each. With few tiny values, large ones fill the quota.
  {
    name: 'small-host',
    lane: 'alone',
    // Each activity occurs once. The smaller quota is full sooner.
    short: run('faults', 'small-host --seconds 1 --keys 10000 --memory 384'),
    long: `bash scripts/on-node.sh 20 10 ${run('faults', 'small-host --seed $SEED --keys 300000')}`,
  },
  {
    name: 'small-host-24',
    lane: 'alone',
    short: null,
    long: all(
      `${ON_NODE_24} ${run('faults', 'small-host --seed $((SEED + 1))')}`,
      `${ON_NODE_24} ${run('faults', 'small-host --seed $((SEED + 2)) --memory 384')}`,
    ),
  },
  script('cost', 'alone', 'cost', ''),
  script(
    'bench',
    'alone',
    'bench',
    '--seconds 1 --warm-up 1 --rounds 1 --callers 100 --kinds put --compare etcd',
    '--seconds 1 --warm-up 1 --rounds 1 --callers 100 --kinds put,get,txn,watched --compare etcd',
  ),
  { ...script('etcd-large', 'alone', 'etcd-large', ''), needs: [NEWEST_ETCD] },
  script('fairness', 'alone', 'bench', null, 'fairness'),
  script('crowd', 'alone', 'etcd-crowd', '--watches 500 --leases 1000'),
  script('calls', 'alone', 'etcd-calls', '--calls 300 --clients 20 --users 10'),
  script('etcd-applications', 'alone', 'etcd-applications', ''),
  script('kubernetes', 'alone', 'kubernetes', null),
  {
    name: 'etcd-move-large',
    lane: 'alone',
    short: null,
    long: run('etcd-move', `--mib 1024 --kubernetes ${API_SERVER}`),
    needs: [API_SERVER],
  },
];

const PAIRED: readonly Stage[] = [
  // One stage, because these commands install the packages of deploy/aws.
  {
    name: 'aws',
    lane: 'paired',
    short: all(run('aws-check'), run('lab', '--page --ci')),
    long: all(run('aws-check'), run('lab'), run('lab', '--page')),
  },
  script('patroni', 'paired', 'patroni', '--short'),
  // One client of each kind, so the short form checks etcd's API too.
  fault(
    'nemesis',
    'paired',
    '--seconds 18 --seed 33 --clients relevo,etcd-api --rate 320',
    '--seconds 360 --seed $SEED --rate 1300',
  ),
  fault(
    'nemesis-etcd-api',
    'paired',
    '--seconds 18 --seed 33 --clients etcd-api --rate 200',
    '--seconds 180 --seed $SEED --rate 600',
  ),
  fault('calibration', 'paired', '--seconds 30 --rate 400', '--seed $SEED'),
  script(
    'scenarios',
    'paired',
    'scenario',
    'leader-off leader-cut-off wiped-disk --fast --brief',
    '--all --fast --brief',
  ),
  fault('majority-lost', 'paired', ''),
  {
    name: 'kills',
    lane: 'paired',
    short: run('faults', 'kills --nodes 3 --seconds 15 --seed 3'),
    long: all(
      run('faults', 'kills --nodes 3 --seed $SEED'),
      run('faults', 'kills --nodes 5 --seed $SEED'),
    ),
  },
  fault('blackout', 'paired', '--runs 1'),
  script(
    'source-mutants',
    'paired',
    'source-mutants',
    'lost-entries-not-resent unlimited-sessions stop-cancels-watches applied-again-after-recall',
  ),
  {
    name: 'etcd-api',
    lane: 'paired',
    short: all(
      run('etcd-check', '--operations 5000 --nodes 1'),
      run('etcd-check', '--operations 3000 --over'),
    ),
    long: all(
      run('etcd-check', '--nodes 1 --seed $SEED'),
      run('etcd-check', '--operations 30000 --over --seed $SEED'),
    ),
  },
  // The installed etcd is too old for most behaviours.
  { ...script('etcd-behaviours', 'paired', 'etcd-behaviours', ''), needs: [NEWEST_ETCD] },
  fault('etcd-resets', 'paired', '--seconds 6 --rate 700', '--seed $SEED'),
  script('etcd-move', 'paired', 'etcd-move', ''),
  script('backups', 'paired', 'backup-check', '--cluster 8 --file 192 --log 192'),
  script('power-cuts', 'paired', 'storage-proof', 'cuts --cycles 10', 'cuts --seed $SEED'),
];

const IDLE: readonly Stage[] = [
  tests('computing-tests', 'idle', run('test:long', `--maxWorkers=1 ${COMPUTING}`)),
  {
    ...quick(
      'kubernetes-checks',
      'idle',
      'cd testing/etcd/kubernetes/go/client && go test -vet=off tally.go tally_test.go',
    ),
    needs: ['go'],
  },
  quick('verify', 'idle', run('verify')),
  quick('release', 'idle', run('release')),
  script(
    'simulate-over-etcd',
    'idle',
    'simulate',
    '--over-etcd --seeds 1000',
    '--over-etcd --seeds 20000 --start $SEED',
  ),
  script(
    'model-check',
    'idle',
    'model-check',
    '--terms 2 --timeouts 2 --reads 1 --messages 3',
    '--ci',
  ),
  script(
    'crash-states',
    'idle',
    'storage-proof',
    'states --history 5',
    'states --seconds 120 --start $SEED',
  ),
  script('damaged-files', 'idle', 'storage-proof', 'flips', 'flips'),
  script('simulated-life', 'idle', 'simulate', '--life 1', '--life 4'),
  script('checkers', 'idle', 'checkers', '', '--start $SEED'),
  script('fuzz', 'idle', 'fuzz', '--inputs 20000', '--inputs 2000000 --start $SEED'),
  script(
    'mutants',
    'idle',
    'mutants',
    '--ci --start 1 --minutes 1 --workers 1 --only half-is-a-quorum,renamed-before-sync,confirmed-write-done-again,everybody-let-in,partial-revision-left-open',
    '--ci --start $SEED --minutes 30',
  ),
  script(
    'simulator',
    'idle',
    'simulate',
    '--seeds 24 --start 1000',
    '--seeds 2400 --start $SEED --keep-going',
  ),
  {
    ...quick(
      'alerts',
      'idle',
      'cd deploy/monitoring/prometheus && promtool check rules alerts.yml && promtool test rules alerts_test.yml',
    ),
    needs: ['promtool'],
  },
];

export const STAGES: readonly Stage[] = [...FIRST, ...ALONE, ...PAIRED, ...IDLE];
