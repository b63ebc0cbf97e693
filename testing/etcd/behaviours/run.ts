/** Runs behaviours on a server, and reads and writes the record. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY } from '../../fault-injection/repository.js';
import { Connection } from '../connection.js';
import type { Fields, Json } from '../program.js';
import { reset } from '../reset.js';
import type { Area, Behaviour } from './behaviour.js';
import type { WithServer } from './servers.js';
import { Subject } from './subject.js';

/** By the name of the area, and then by that of the behaviour. */
export type Results = ReadonlyMap<string, Fields>;

const BEHAVIOUR_MS_MAX = 60_000;

/** Areas without a setup come first, on one server. */
export async function runAreas(areas: readonly Area[], withServer: WithServer): Promise<Results> {
  const results = new Map<string, Fields>();
  const shared = areas.filter(({ setup }) => setup === undefined);
  const own = areas.filter(({ setup }) => setup !== undefined).map((area) => [area]);
  for (const group of shared.length > 0 ? [shared, ...own] : own) {
    await withServer(group[0]?.setup ?? {}, async (address) => {
      for (const { name, behaviours } of group) {
        const seen: Record<string, Json> = {};
        for (const behaviour of behaviours) seen[behaviour.name] = await run(behaviour, address);
        results.set(name, seen);
      }
    });
  }
  return results;
}

/** An exception becomes the result `{ thrown }`, so that the other behaviours still run. */
async function run(behaviour: Behaviour, address: string): Promise<Json> {
  let subject: Subject | undefined;
  let timer: NodeJS.Timeout | undefined;
  try {
    const connection = await Connection.open(address);
    subject = new Subject(address, await reset(connection).finally(() => connection.close()));
    const late = new Promise<never>((_, reject) => {
      timer = setTimeout(() => reject(new Error('it did not end')), BEHAVIOUR_MS_MAX);
    });
    return JSON.parse(JSON.stringify(await Promise.race([behaviour.run(subject), late]))) as Json;
  } catch (error) {
    return { thrown: String(error) };
  } finally {
    clearTimeout(timer);
    subject?.close();
  }
}

export function isThrown(result: Json | undefined): boolean {
  return typeof result === 'object' && 'thrown' in result;
}

const fileOf = (area: string): string =>
  join(REPOSITORY, 'testing', 'etcd', 'behaviours', 'recorded', `${area}.json`);

/** The results of the newest etcd; none if the area was never recorded. */
export function recorded(area: string): Fields {
  return existsSync(fileOf(area)) ? (JSON.parse(readFileSync(fileOf(area), 'utf8')) as Fields) : {};
}

/** A result that is a list gets one line for each element, so that a change is easy to read. */
export function record(area: string, results: Fields): void {
  const entries = Object.entries(results).map(([name, result]) => {
    const text = Array.isArray(result)
      ? `[\n${result.map((each) => `    ${JSON.stringify(each)}`).join(',\n')}\n  ]`
      : JSON.stringify(result);
    return `  ${JSON.stringify(name)}: ${text}`;
  });
  writeFileSync(fileOf(area), `{\n${entries.join(',\n')}\n}\n`);
}
