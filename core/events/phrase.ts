/**
 * A phrase describes an event, or a part of an event such as its reason, as a code with parameters. Raft, the nodes,
 * the proxy and the playground report phrases instead of sentences, so that logs can print the phrases in English and
 * the dashboard in the user's language. english.ts has a template for each code, such as `does not campaign: {Reason}`.
 *
 * A capitalised placeholder such as `{Reason}` takes a nested phrase, which is translated too. A lower-case placeholder
 * such as `{term}` takes a plain text or number.
 */
import { ENGLISH } from './english.js';

export type Code = keyof typeof ENGLISH;

/** A phrase has the shape of the message `Phrase` in status.proto, so it is sent without conversion. */
export interface Phrase {
  /** A `Code`, unless the phrase comes from a process of a newer release. */
  readonly code: string;
  readonly parameters: Parameter[];
}

/** Fills the placeholder `name` with a plain `value`, or with a nested `phrase`. With a `phrase`, `value` is empty. */
interface Parameter {
  readonly name: string;
  readonly value: string;
  readonly phrase?: Phrase | undefined;
}

/** The names between braces in a template. */
export type Placeholder<Template> = Template extends `${string}{${infer Name}}${infer Rest}`
  ? Name | Placeholder<Rest>
  : never;

export type ParameterName<C extends Code> = Placeholder<(typeof ENGLISH)[C]>;

/** Requires a phrase for each capitalised placeholder, and a plain value for each other placeholder. */
type Values<Names extends string> = {
  readonly [Name in Names]: Name extends Capitalize<Name> ? Phrase : string | number;
};

/** The arguments of `phrase` after the code: none if the template has no placeholders, otherwise their values. */
export type Arguments<C extends Code> = [ParameterName<C>] extends [never]
  ? []
  : [values: Values<ParameterName<C>>];

/**
 * Creates a phrase. The compiler checks the values against the English template of the code.
 * Further values appear only in JSON logs.
 */
export function phrase<C extends Code>(code: C, ...values: Arguments<C>): Phrase;
export function phrase(
  code: Code,
  values: Readonly<Record<string, Phrase | string | number>> = {},
): Phrase {
  const parameters = Object.entries(values).map(([name, value]) =>
    typeof value === 'object' ? { name, value: '', phrase: value } : { name, value: String(value) },
  );
  return { code, parameters };
}

const isCode = (code: string): code is Code => Object.hasOwn(ENGLISH, code);

/** Formats a phrase with the templates of one language. For an unknown code, it returns the code itself. */
export function formatPhrase(
  { code, parameters }: Phrase,
  templateFor: (code: Code) => string,
): string {
  if (!isCode(code)) return code;
  return templateFor(code).replace(/( ?)\{(\w+)\}/g, (placeholder, space: string, name: string) => {
    const parameter = parameters.find((each) => each.name === name);
    if (parameter === undefined) return placeholder;
    const text = parameter.phrase ? formatPhrase(parameter.phrase, templateFor) : parameter.value;
    // An empty text, such as a hidden key, leaves no gap.
    return text === '' ? '' : space + text;
  });
}

export const toEnglish = (event: Phrase): string => formatPhrase(event, (code) => ENGLISH[code]);

/** Describes a node's role, such as `follower`. `leader` is null if the node knows no leader. */
export function describeRole(role: string, term: number, leader: number | null): Phrase {
  // The name of each role is also its code.
  const values = { Role: { code: role, parameters: [] }, term };
  if (role === 'leader') return phrase('role', values);
  return leader === null
    ? phrase('role-without-leader', values)
    : phrase('role-with-leader', { ...values, leader });
}

/** Says in plain words what a safety property demands. A property without a code keeps its English name. */
export function describeProperty(property: string): Phrase {
  const code = `property:${property}`;
  return isCode(code) ? { code, parameters: [] } : phrase('verbatim', { text: property });
}

/** Describes a violated safety property. Only the English text has the `detail`. */
export function describeViolation(property: string, detail: string): Phrase {
  return phrase('violation', { Property: describeProperty(property), detail });
}

/** An event as the log, the dashboard and the lessons get it. `FeedLine` in status.proto explains the fields. */
export interface ClusterEvent {
  readonly kind: string;
  readonly phrase: Phrase;
  readonly text: string;
}

export function feedEvent(kind: string, event: Phrase): ClusterEvent {
  return { kind, phrase: event, text: toEnglish(event) };
}

/**
 * Whether an event is about requests or entries. Such events have passed a limiter, and a full feed drops them before
 * other events.
 */
export function isTraffic({ kind }: { readonly kind?: string }): boolean {
  return kind === 'request' || kind === 'entry' || kind === 'routine';
}

/** Writes each node as `#` and its id. Pure code knows no names, so the program that shows the text calls `named`. */
export const formatNodes = (nodes: readonly number[]): string =>
  nodes.map((node) => `#${node}`).join(', ');

export interface Names {
  get(node: number): string | undefined;
}

/** Replaces `#6789` by the name of node 6789, if that name is known. Text in quotes, such as a key, stays as it is. */
export function named(text: string, names: Names): string {
  return text.replace(/"(?:[^"\\]|\\.)*"|#(\d+)/g, (found, id?: string) =>
    id === undefined ? found : (names.get(Number(id)) ?? found),
  );
}
