/**
 * Checks whether a condition of a scenario is true now, for the interpreter. This file handles the conditions that need
 * more data from the stage, such as logs and snapshots. It passes all others to ./view-checks.ts.
 */
import type { Condition, NodeName } from '../language/syntax.js';
import { insertNames, nodeName, type NameResolver } from './name-resolver.js';
import { checkOutcome } from './outcome-checks.js';
import {
  readEvents,
  readCall,
  readLog,
  readSnapshots,
  readVersion,
  type StageTask,
} from './stage-requests.js';
import type { LogView, View } from './stage.js';
import { checkView, verdict, type Verdict } from './view-checks.js';

export function* checkCondition(
  condition: Condition,
  view: View,
  resolver: NameResolver,
): StageTask<Verdict> {
  switch (condition.type) {
    case 'call':
      return checkOutcome(condition.outcome, yield* readCall(resolver.call(condition.call)), view);
    case 'version': {
      const node = resolver.find(condition.node, view);
      const version = node === null ? null : yield* readVersion(node.id, condition.key);
      const description = `${condition.key} was changed ${version ?? '?'} times at ${condition.node}`;
      return verdict(version === condition.version, description);
    }
    case 'files-equal':
      return yield* compareSnapshots(view);
    case 'reported':
      return yield* checkReported(condition, view, resolver);
    case 'logs':
      return yield* compareLogs(condition, view, resolver);
    case 'log': {
      const log = yield* readLogByName(condition.node, view, resolver);
      const expected = condition.terms.join(' ');
      return verdict(log?.terms.join(' ') === expected, describeLog(condition.node, log));
    }
    case 'begins-behind': {
      const log = yield* readLogByName(condition.node, view, resolver);
      return verdict((log?.firstIndex ?? 0) > condition.index, describeLog(condition.node, log));
    }
    default:
      return checkView(condition, view, resolver);
  }
}

function* readLogByName(
  name: NodeName,
  view: View,
  resolver: NameResolver,
): StageTask<LogView | null> {
  const node = resolver.find(name, view);
  return node === null ? null : yield* readLog(node.id);
}

function* compareLogs(
  { nodes, equal }: Extract<Condition, { readonly type: 'logs' }>,
  view: View,
  resolver: NameResolver,
): StageTask<Verdict> {
  const left = yield* readLogByName(nodes[0], view, resolver);
  const right = yield* readLogByName(nodes[1], view, resolver);
  const description = `${describeLog(nodes[0], left)}; ${describeLog(nodes[1], right)}`;
  if (left === null || right === null) return verdict(false, description);
  return verdict(logsMatch(left, right) === equal, description);
}

/** Compares the part that both logs still have. If the terms are equal, the entries are too (paper, 5.3). */
function logsMatch(left: LogView, right: LogView): boolean {
  const first = Math.max(left.firstIndex, right.firstIndex);
  const from = ({ firstIndex, terms }: LogView): string =>
    terms.slice(first - firstIndex).join(' ');
  return from(left) === from(right);
}

function* compareSnapshots(view: View): StageTask<Verdict> {
  const files = yield* readSnapshots();
  const [first] = files;
  const same = files.every(({ path, sha256 }) => path === first?.path && sha256 === first.sha256);
  if (first !== undefined && first.path !== '' && same) {
    return verdict(
      true,
      `${first.path} on ${files.length} nodes, sha256 ${first.sha256.slice(0, 16)}…`,
    );
  }
  const descriptions = files.map(({ node, path, sha256 }) =>
    path === ''
      ? `${nodeName(view, node)} none`
      : `${nodeName(view, node)} ${path} ${sha256.slice(0, 8)}…`,
  );
  return verdict(false, descriptions.join(', '));
}

function* checkReported(
  { node: name, description }: Extract<Condition, { readonly type: 'reported' }>,
  view: View,
  resolver: NameResolver,
): StageTask<Verdict> {
  const node = resolver.find(name, view);
  if (node === null) return verdict(false, `${name} is not known`);
  const events = (yield* readEvents(0)).filter((event) => event.node === node.id);
  const texts = events.map(({ text }) => insertNames(text, view));
  const found = texts.findLast((text) => text.includes(description));
  if (found !== undefined) return verdict(true, `${node.name} ${found}`);
  return verdict(false, `last message of ${node.name}: ${texts.at(-1) ?? 'none'}`);
}

function describeLog(name: NodeName, log: LogView | null): string {
  if (log === null) return `${name} is not known`;
  return log.terms.length === 0
    ? `${name}'s log is empty from ${log.firstIndex} on`
    : `${name}'s log from ${log.firstIndex} on has terms ${log.terms.join(' ')}`;
}
