/**
 * Writes keys as nested YAML, which `yaml.ts` turns into the same keys. The package writes the layout, and the quotes
 * that the syntax needs. This file adds what other readers need, because each guesses the type of plain text in its own
 * way: `NO` is false for PyYAML, `1,000` is a number for Ruby, and `0_7` is one for Go.
 */
import { Document, Pair, Scalar, YAMLMap, YAMLSeq, type Node, type ScalarTag } from 'yaml';
import { Literal, type TypedValue } from './typed-value.js';
import { FALSE_SPACE } from './yaml.js';

/** The start of a number, a date, Ruby's symbol or a special key, and the words for true, false and null. */
const MAY_HAVE_TYPE = /^[\d+\-.:~=<]|^(?:y|n|yes|no|on|off|true|false|null)$/iu;
/** In YAML 1.1, a number with an exponent needs a point, and a sign in the exponent. */
const TEXT_IN_YAML_1_1 = /^-?\d+e|\de\d/i;
const UNPRINTABLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\uFFFE\uFFFF]/gu;
const NOT_ASCII = /[^ -~]/gu;

/** A scalar that the package cannot spell: it changes the digits of numbers, and escapes too few characters. */
class Verbatim {
  readonly yaml: string;

  constructor(yaml: string) {
    this.yaml = yaml;
  }
}

const VERBATIM_TAG: ScalarTag = {
  tag: 'verbatim',
  default: true,
  identify: (value) => value instanceof Verbatim,
  resolve: (text) => text,
  stringify: ({ value }) => (value as Verbatim).yaml,
};

export function formatYaml(root: TypedValue, needsAscii: boolean): string {
  const document = new Document(null, { compat: 'yaml-1.1', customTags: [VERBATIM_TAG] });
  document.contents = toNode(root, needsAscii ? NOT_ASCII : UNPRINTABLE);
  return document.toString({ lineWidth: 0, doubleQuotedAsJSON: true });
}

function toNode(value: TypedValue, escaped: RegExp): Node {
  if (typeof value === 'string') return toText(value, escaped);
  if (value instanceof Literal)
    return verbatim(TEXT_IN_YAML_1_1.test(value.json) ? `!!float ${value.json}` : value.json);
  if (Array.isArray(value))
    return Object.assign(new YAMLSeq(), { items: value.map((item) => toNode(item, escaped)) });
  const items = Array.from(value, ([name, field]) => {
    // Ruby merges also at a `<<` in quotes.
    const key = name === '<<' ? verbatim('!!str "<<"') : toText(name, escaped);
    return new Pair(key, toNode(field, escaped));
  });
  return Object.assign(new YAMLMap(), { items });
}

function toText(text: string, escaped: RegExp): Scalar {
  if (text.search(escaped) !== -1) return verbatim(JSON.stringify(text).replace(escaped, escape));
  const scalar = new Scalar(text);
  if (MAY_HAVE_TYPE.test(text) || FALSE_SPACE.test(text)) scalar.type = 'QUOTE_DOUBLE';
  return scalar;
}

const verbatim = (yaml: string): Scalar => new Scalar(new Verbatim(yaml));

function escape(character: string): string {
  const code = (character.codePointAt(0) ?? 0).toString(16);
  return code.length > 4 ? `\\U${code.padStart(8, '0')}` : `\\u${code.padStart(4, '0')}`;
}
