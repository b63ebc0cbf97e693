/**
 * `npm run test:long -- year`: a year passes in jumps of both clocks, while one of three nodes is dead. The only care
 * is to follow the advice about the certificates. Exits with 77 if this machine lacks libfaketime.
 *
 * The cluster has TLS, users and an archiver. After each jump, a program's mirror, watch and lock, the backups and
 * `doctor` must work, and keys must expire on their day. This does not find what grows with the work of a year, such as
 * a slow leak of memory.
 */
import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { program } from 'commander';
import { ExitCode } from '#services/client/cli/exit-code.js';
import { findLibrary } from '../../fault-injection/hosts/wall-clock.js';
import { outputOf } from '../command.js';
import { CERTIFICATES, NODES, Site } from './site.js';

const CERTIFICATE_DAYS = 365;
const KEY_TTL_DAYS = 100;
/** Day 25 is after 2^31 ms, and day 50 after 2^32 ms. The last one is the day before the warning is due. */
const QUIET_DAYS = [25, 50, KEY_TTL_DAYS - 1, KEY_TTL_DAYS, 150, 200, 250, 300, 334];
const WARNING_DAYS = [335, 336];
/** Before and after the end of the first certificates. */
const RENEWED_DAYS = [364, 366];
const DEAD_NODE = 'cy';
const SERVICES = ['ada', 'bob', 'proxy', 'archiver'];
const WARNING = /certificates? of .* expires in/g;

program.name('npm run test:long -- year').parse();
const library = findLibrary();
if (library === null) {
  console.log('NOT RUN: libfaketime is missing: apt-get install libfaketime');
  process.exit(77);
}

const site = new Site(library);
let increments = 0;
console.log(`the logs are in ${site.folder}`);
try {
  await site.start(CERTIFICATE_DAYS);
  await outputOf(site.relevo(`set token secret --ttl ${KEY_TTL_DAYS}d`));
  await checkApplication();
  await checkArchive(await checkBackup(0));
  await site.kill(DEAD_NODE);
  await site.untilHealthy(NODES.length - 1);

  for (const day of QUIET_DAYS) await visit(day, 0);
  for (const [at, day] of WARNING_DAYS.entries()) await visit(day, at + 1);
  await followAdvice();
  for (const day of RENEWED_DAYS) await visit(day, WARNING_DAYS.length);
  await bringNodeBack();
  await restartProxy();
  console.log('ok');
} finally {
  await site.killAll();
}
// After a failure, the folder stays for its logs.
rmSync(site.folder, { recursive: true });

/** Jumps to this day, and checks everything. Each service must have logged `warnings` warnings since its start. */
async function visit(day: number, warnings: number): Promise<void> {
  site.clocks.jumpTo(day);
  await checkApplication();
  await checkKey(day);
  const revision = await checkBackup(day);
  await checkArchive(revision);
  await checkStatus(WARNING_DAYS.includes(day));
  for (const name of SERVICES) {
    const count = (): number => site.log(name).match(WARNING)?.length ?? 0;
    await site.until(`${name} warns of its certificate`, () => count() >= warnings);
    assert.equal(count(), warnings, `${name} warns too often`);
  }
  console.log(`day ${day}: revision ${revision} is saved; warnings in each log: ${warnings}`);
}

async function checkApplication(): Promise<void> {
  increments += 1;
  site.send('application', 'counter');
  const expected = `counter: ${increments}\n`;
  await site.until('the application has counted', () => site.log('application').endsWith(expected));
}

async function checkKey(day: number): Promise<void> {
  if (day < KEY_TTL_DAYS) assert.equal(await outputOf(site.relevo('get token')), 'secret\n');
  else await site.untilAnswer('get token', ({ err }) => err.includes('no such key'));
}

/** Returns the revision of the backup. */
async function checkBackup(day: number): Promise<number> {
  const file = `backup-${increments}.jsonl`;
  const summary = await outputOf(site.relevo(`backup ${file}`));
  const content = readFileSync(join(site.folder, file), 'utf8');
  assert(content.includes(`"settings/counter","value":"${increments}"`), `${file} is out of date`);
  assert.equal(content.includes('"key":"token"'), day < KEY_TTL_DAYS, `the token in ${file}`);
  return Number(/revision (\d+)/.exec(summary)?.[1]);
}

function checkArchive(revision: number): Promise<void> {
  return site.untilAnswer(
    'archive verify archive',
    ({ status, out }) => status === ExitCode.ok && out.includes(`newest revision ${revision}\n`),
  );
}

/** Both commands must name the dead node, and warn of the certificates only when that is due. */
async function checkStatus(shouldWarn: boolean): Promise<void> {
  const expectedLines = {
    cluster: [`${DEAD_NODE}\tunreachable`],
    doctor: [`node ${DEAD_NODE}: unreachable`, 'ok    archive: '],
  };
  for (const [command, lines] of Object.entries(expectedLines)) {
    await site.untilAnswer(
      command,
      ({ status, out, err }) =>
        status === ExitCode.noFaultTolerance &&
        lines.every((line) => out.includes(line)) &&
        ((out + err).match(WARNING) !== null) === shouldWarn,
    );
  }
}

/** Does what `relevo cluster` says. No process restarts. */
async function followAdvice(): Promise<void> {
  const { err } = await site.relevo('cluster');
  const [, command] = /run `relevo (.+?)`.* copy each folder/.exec(err) ?? [];
  assert(command !== undefined, `the warning has no advice: ${err}`);
  console.log(err.trim());
  await outputOf(site.relevo(command.replace('DIR', CERTIFICATES)));
  site.copyCertificates();
  await checkStatus(false);
}

/** The node must catch up over new connections, and then take the place of another in the majority. */
async function bringNodeBack(): Promise<void> {
  site.startAgain(DEAD_NODE);
  await site.untilHealthy(NODES.length);
  await site.untilAnswer('doctor', ({ status }) => status === ExitCode.ok);
  await site.kill('ada');
  await checkApplication();
  console.log(`${DEAD_NODE} is back, and is part of the majority`);
}

/** An open connection outlives its certificate. So only a new one shows that the clients use their new files. */
async function restartProxy(): Promise<void> {
  await site.kill('proxy');
  site.startAgain('proxy');
  await site.untilHealthy(NODES.length - 1);
  await checkApplication();
  await checkArchive(await checkBackup(Math.max(...RENEWED_DAYS)));
  console.log('the application and the archiver have connected again');
}
