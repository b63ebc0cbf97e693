/**
 * `npm run test:long -- etcd-behaviours`: compares a proxy with the etcd behind it. Exit status 1:
 * a result differs; 77: no etcd.
 */
import process from 'node:process';
import { isDeepStrictEqual } from 'node:util';
import { Command } from 'commander';
import { EtcdCluster } from '../../bench/etcd/etcd-cluster.js';
import { NEWEST_ETCD } from '../../bench/etcd/go-programs.js';
import type { Json } from '../program.js';
import { isNewest } from '../releases.js';
import { AREAS } from './areas/index.js';
import type { Area, Behaviour } from './behaviour.js';
import { isThrown, record, recorded, runAreas, type Results } from './run.js';
import { withEtcd, withProxyOverEtcd, withRelevo } from './servers.js';

interface Options {
  readonly etcd: string;
  readonly record?: true;
  readonly relevo?: true;
}

const SHOWN_MAX = 1_500;

const program = new Command('etcd-behaviours')
  .description("Compares what clients see through Relevo's proxy with what they see at etcd.")
  .argument('[areas...]', 'default: all')
  .option('--etcd <path>', 'the program to compare with', NEWEST_ETCD)
  .option('--record', 'write the results of etcd to recorded/')
  .option('--relevo', "compare Relevo's nodes with the record, without an etcd");
program.parse();
process.on('SIGTERM', () => process.exit(143));
process.on('SIGINT', () => process.exit(130));
process.exitCode = await main(program.args, program.opts());

async function main(names: readonly string[], options: Options): Promise<number> {
  const unknown = names.find((name) => !AREAS.some((area) => area.name === name));
  if (unknown !== undefined) program.error(`There is no area ${unknown}.`);
  const areas = AREAS.filter(({ name }) => names.length === 0 || names.includes(name));
  if (options.relevo === true) {
    const results = await runAreas(areas, withRelevo);
    return compare('Relevo', areas, results, (area, { name, differs }) => {
      return differs?.relevo ?? recorded(area.name)[name];
    });
  }
  const version = EtcdCluster.installed(options.etcd);
  if (version === null) {
    console.error(`NOT RUN: there is no etcd at ${options.etcd}`);
    return 77;
  }
  if (options.record === undefined) return compareOver(areas, options.etcd, version);
  if (!isNewest(version)) program.error(`etcd ${version} is too old for the record.`);
  const results = await runAreas(areas, withEtcd(options.etcd));
  for (const [area, seen] of results) record(area, seen);
  return compare('the record', areas, results, (area, { name }) => recorded(area.name)[name]);
}

/** With an older etcd, only the behaviours count in which it answers as the newest. */
async function compareOver(all: readonly Area[], etcd: string, version: string): Promise<number> {
  const isOld = !isNewest(version);
  const inRecord = (area: Area, { name }: Behaviour): Json | undefined => recorded(area.name)[name];
  const possible = filtered(all, (_, { needsNewest }) => !isOld || needsNewest === undefined);
  const direct = await runAreas(possible, withEtcd(etcd));
  if (!isOld && compare(`etcd ${version}`, all, direct, inRecord) !== 0) return 1;
  const areas = filtered(possible, (area, behaviour) =>
    isDeepStrictEqual(direct.get(area.name)?.[behaviour.name], inRecord(area, behaviour)),
  );
  if (isOld) console.log(`${count(all) - count(areas)} behaviours need a newer etcd.`);
  const results = await runAreas(areas, withProxyOverEtcd(etcd));
  return compare(`Relevo over etcd ${version}`, areas, results, (area, behaviour) => {
    return behaviour.differs?.over ?? inRecord(area, behaviour);
  });
}

/** Prints each difference, and returns the exit status. */
function compare(
  who: string,
  areas: readonly Area[],
  results: Results,
  expectedOf: (area: Area, behaviour: Behaviour) => Json | undefined,
): number {
  let failed = 0;
  for (const area of areas) {
    for (const behaviour of area.behaviours) {
      const [seen, expected] = [
        results.get(area.name)?.[behaviour.name],
        expectedOf(area, behaviour),
      ];
      if (isDeepStrictEqual(seen, expected) && !isThrown(seen)) continue;
      failed += 1;
      console.log(`\n${area.name}: ${behaviour.name}\n${shown(expected, seen)}`);
    }
  }
  console.log(`${who}: ${count(areas)} behaviours, ${failed} differ`);
  return failed === 0 && count(areas) > 0 ? 0 : 1;
}

/** Of two lists, only the elements that differ. */
function shown(expected: Json | undefined, seen: Json | undefined, place = ''): string {
  if (Array.isArray(expected) && Array.isArray(seen) && place === '') {
    const [left, right] = [expected as Json[], seen as Json[]];
    return Array.from({ length: Math.max(left.length, right.length) }, (_, at) =>
      isDeepStrictEqual(left[at], right[at]) ? '' : shown(left[at], right[at], `[${at}] `),
    ).join('');
  }
  const text = (value: Json | undefined): string =>
    JSON.stringify(value ?? null).slice(0, SHOWN_MAX);
  return `  ${place}expected ${text(expected)}\n  ${place}seen     ${text(seen)}\n`;
}

function filtered(
  areas: readonly Area[],
  isKept: (area: Area, behaviour: Behaviour) => boolean,
): Area[] {
  return areas
    .map((area) => ({ ...area, behaviours: area.behaviours.filter((each) => isKept(area, each)) }))
    .filter(({ behaviours }) => behaviours.length > 0);
}

function count(areas: readonly Area[]): number {
  return areas.reduce((sum, { behaviours }) => sum + behaviours.length, 0);
}
