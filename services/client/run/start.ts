/** Chooses the settings of the first start. A start needs no turn, and no cluster if there is a cache. */
import type { Records } from './records.js';
import type { Start } from './supervisor.js';
import { haveSameVariables, type Version } from './version.js';

export interface Known<V> {
  readonly newest: V;
  readonly cached: V | null;
  /** The last version that a member of the rollout has proved, if it can still be read. */
  readonly proved: V | null;
}

/** Returns null if no settings are valid. */
export function chooseStart<V extends Version>(
  { newest, cached, proved }: Known<V>,
  records: Records | null,
): Start<V> | null {
  const isValid = (version: V | null): version is V => version?.problem === null;
  const tried = [proved, cached].filter(isValid);
  const good = tried.find((each) => !haveSameVariables(each, newest)) ?? tried[0] ?? null;
  // Beside a healthy member, the newest settings must wait for a turn. Without one, they may be the repair.
  const members = [...(records?.members.values() ?? [])];
  const isBesideHealthy = members.some(({ value }) => value.state === 'healthy');
  const first = [isBesideHealthy ? proved : null, newest, good].find(isValid);
  return first === undefined ? null : { first, newest, good };
}
