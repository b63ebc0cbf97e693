/** Runs the programs, and kills the leader. */
import process from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';
import type { Relevo } from '#library/index.js';
import type { Cluster } from '#tools/cluster/index.js';
import type { Client } from './clients.js';
import { prefixOf, Program } from './program.js';
import { problemsOf, type Report } from './verdict.js';

export interface Result {
  readonly client: Client;
  /** The number of kills after which the client continued. */
  readonly kills: number;
  readonly report: Report | null;
  readonly problems: readonly string[];
}

const POLL_MS = 50;
/** With all nodes, before each kill. */
const BEFORE_MS = 2_000;
/** How long all clients may take for a few operations. */
const PROGRESS_MS_MAX = 60_000;

export async function runThroughKills(
  cluster: Cluster,
  clients: readonly Client[],
  kills: number,
): Promise<Result[]> {
  const relevo = await cluster.connect();
  const programs = clients.map((client) => new Program(client, cluster.endpoints));
  const killAll = (): void => {
    for (const program of programs) program.kill();
  };
  process.once('exit', killAll);
  const survived = new Map(programs.map((program) => [program, 0]));
  try {
    let working = await progress(relevo, programs);
    for (let kill = 1; kill <= kills; kill += 1) {
      await pause(BEFORE_MS);
      const leader = await cluster.leader();
      if (leader === null) throw new Error(`there is no leader before kill ${kill}`);
      await cluster.kill(leader);
      working = await progress(relevo, working);
      for (const program of working) survived.set(program, kill);
      await cluster.start(leader);
      await cluster.waitUntilReady();
    }
    return await Promise.all(
      programs.map((program) => resultOf(relevo, program, survived.get(program) ?? 0, kills)),
    );
  } finally {
    killAll();
    process.off('exit', killAll);
    await relevo.close();
  }
}

/** Waits until each counter grows, and returns the programs that did it in time. */
async function progress(relevo: Relevo, programs: readonly Program[]): Promise<Program[]> {
  const end = performance.now() + PROGRESS_MS_MAX;
  const grows = async (program: Program): Promise<boolean> => {
    const before = await counterOf(relevo, program);
    while (performance.now() < end && !program.hasEnded) {
      if ((await counterOf(relevo, program)) > before) return true;
      await pause(POLL_MS);
    }
    return false;
  };
  const grown = await Promise.all(programs.map(grows));
  return programs.filter((_, at) => grown[at]);
}

async function counterOf(relevo: Relevo, { client }: Program): Promise<number> {
  const pair = await relevo.get(`${prefixOf(client)}counter`);
  return Number(pair?.text ?? 0);
}

async function resultOf(
  relevo: Relevo,
  program: Program,
  survived: number,
  kills: number,
): Promise<Result> {
  const { client } = program;
  const report = await program.end();
  if (typeof report === 'string') {
    return { client, kills: survived, report: null, problems: [report] };
  }
  const problems = problemsOf(report, await counterOf(relevo, program));
  if (survived < kills) problems.push(`it continued after only ${survived} of ${kills} kills`);
  return { client, kills: survived, report, problems };
}
