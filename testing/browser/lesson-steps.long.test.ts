/**
 * Each step of each lesson shows what its caption says, and nothing from a later step. This prepares and plays a lesson
 * as the dashboard's worker does, but needs no browser.
 */
import { recordLesson } from '#dashboard/src/sources/lesson.js';
import type { LessonStep } from '#dashboard/src/sources/messages.js';
import type { ClusterStatus, MemberStatus } from '#proto/generated/relevo/v1/status.js';
import { rulesOf } from '#simulator/mutants/rules.js';
import { Playground, ScriptPlayer, type CallStatus } from '#simulator/playground/index.js';
import { parseScenario } from '#simulator/scenarios/index.js';
import { listScenarios, readScenario } from '#tools/scenarios/files.js';
import { LESSON_FACTS } from './lesson-facts.js';

const RUNS = listScenarios().flatMap((name) => {
  const { text } = readScenario(name);
  const rules = parseScenario(name, text).rule === null ? ['on'] : ['off', 'on'];
  return rules.map((rule) => ({ name, text, rule }));
});

function describeNode(cluster: Playground, all: ClusterStatus, member: MemberStatus): string[] {
  const { node, name, state, status } = member;
  const { log = [], lastIndex = 0, commitIndex = 0, timeout } = status ?? {};
  const pairs = log.filter(({ value }) => value !== undefined);
  const route = all.proxies[0]?.routes.find((each) => each.node === node);
  const facts = [
    state === 'up' ? status?.role : state,
    `t${status?.term}`,
    `voted ${cluster.names().get(status?.votedFor ?? 0)}`,
    route?.health,
    status?.snapshot && 'snapshot',
    all.links.some(({ from, cut }) => cut && from === node) && 'cut',
    timeout && timeout.ms < 500 && 'timeout below 500',
    ...cluster.keys(node).map(({ key, value }) => `has ${key}=${value}`),
    ...pairs.map(({ key, value }) => `logs ${key}=${value}`),
    // Such an entry is not committed.
    ...pairs.map(({ key, value, index }) => index > commitIndex && `holds ${key}=${value}`),
    ...all.members.map((other) => {
      const difference = lastIndex - (other.status?.lastIndex ?? 0);
      return difference >= 0 && `${difference > 0 ? 'longer than' : 'as long as'} ${other.name}`;
    }),
  ];
  return facts.filter((fact) => typeof fact === 'string').map((fact) => `${name} ${fact}`);
}

function describeCall({ action, outcome, value, revision }: CallStatus): string[] {
  const request = `${action.type} ${action.key}${'value' in action ? `=${action.value}` : ''}`;
  if (outcome !== 'ok') return [`${request} ${outcome === 'pending' ? 'waits' : 'failed'}`];
  if (action.type === 'get') return [`${request} ${value ?? 'missing'}`];
  return [`${request} OK`, `${request} revision ${revision}`];
}

function describePicture(cluster: Playground, { began, arrows }: LessonStep): unknown[] {
  const status = cluster.status();
  const { members, proxies, broken } = status;
  const ends = members.map((each) => `${each.status?.lastIndex} ${each.status?.lastTerm}`);
  const calls = cluster.calls().filter(({ doneMs }) => (doneMs ?? Infinity) > began.atMs);
  return [
    ...members.flatMap((member) => describeNode(cluster, status, member)),
    ...calls.flatMap(describeCall),
    ...arrows.map(({ from, to, kind }) => `${from}>${to} ${kind}`),
    `queue ${proxies[0]?.queued}`,
    new Set(ends).size === 1 && 'logs equal',
    !members.some((each) => each.state === 'up' && each.status?.role === 'leader') && 'no leader',
    broken && 'broken',
  ];
}

/** An answer to the client is labelled with the result of its call, so the client must have that result by now. */
const findEarlyArrows = ({ atMs }: Playground, { arrows }: LessonStep) =>
  arrows.filter(
    ({ kind, to, dueMs, call }) =>
      dueMs > atMs || (kind === 'answer' && to === 'client' && (call?.doneMs ?? Infinity) > atMs),
  );

test.each(RUNS)('each step of $name shows its own moment, rule $rule', ({ name, text, rule }) => {
  const { steps, script } = recordLesson(name, text, rule === 'off');
  const claims = LESSON_FACTS[name] ?? {};
  expect(Object.keys(claims)).toEqual(steps.map(({ id }) => id));

  const cluster = new Playground(script.start, rulesOf);
  const player = new ScriptPlayer(script);
  const problems = steps.flatMap((step) => {
    // A step with controls has no end.
    player.end = step.ended.atMs === Infinity ? step.began : step.ended;
    player.advance(cluster, player.end.atMs);
    const picture = describePicture(cluster, step);
    const both = claims[step.id] ?? '';
    const facts = (typeof both === 'string' ? both : both[rule === 'off' ? 0 : 1]).split(', ');
    return [
      ...facts.filter((fact) => picture.includes(fact.replace('!', '')) === fact.startsWith('!')),
      ...findEarlyArrows(cluster, step).map(({ from, to }) => `${from}>${to} is from later`),
      ...(step.passed ? [] : [step.failure]),
    ].map((problem) => `${step.id}: ${problem}`);
  });
  expect(problems).toEqual([]);
});
