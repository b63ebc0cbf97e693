/**
 * Validates arguments at run time, because JavaScript, a cast or a spread can pass anything. A misspelt field must not
 * be dropped silently: it may be the condition of a write. This file has the building blocks, and `signatures.ts`
 * applies them. A schema library would copy each argument on every call.
 */
import { escapeControl } from '#core/text/safe-text.js';
import { nearest } from '#runtime/text/nearest.js';

/**
 * Returns null for a valid value. Otherwise it returns the text that follows the name of the value, such as
 * `.ttl has to be ...`. That text names only the type of a wrong value, because the value itself may be a secret.
 */
export type Check = (value: unknown) => string | null;

/** One check for each field of an object. The compiler reports a field that is missing. */
export type Checks<Type> = Readonly<Record<keyof Type, Check>>;

type Fields = Readonly<Record<string, unknown>>;

/** Builds a check from a predicate. `expected` completes the sentence "... has to be". */
export function is(expected: string, isValid: (value: unknown) => boolean): Check {
  return (value) => (isValid(value) ? null : describeWrongType(expected, value));
}

export function numeric(expected: string, isValid: (value: number) => boolean): Check {
  return (value) => {
    if (typeof value !== 'number') return describeWrongType(expected, value);
    return isValid(value) ? null : ` has to be ${expected}, not ${value}`;
  };
}

export function oneOf(...words: string[]): Check {
  return (value) =>
    words.includes(value as string) ? null : ` has to be one of ${words.join(', ')}`;
}

export function optional(check: Check): Check {
  return (value) => (value === undefined ? null : check(value));
}

export function listOf(check: Check): Check {
  return (value) => {
    if (!Array.isArray(value)) return describeWrongType('an array', value);
    for (let index = 0; index < value.length; index++) {
      const problem = check(value[index]);
      if (problem !== null) return `[${index}]${problem}`;
    }
    return null;
  };
}

/** Accepts an object with these fields and no others. `checkCombination` runs after the checks of the fields. */
export function object<Type = Fields>(
  fields: NoInfer<Checks<Type>>,
  checkCombination?: (value: Type) => string | null,
): Check {
  const entries = Object.entries<Check>(fields).map(([name, check]) => ({ name, check }));
  const names = Object.keys(fields);
  return (value) => {
    if (!isObject(value)) return describeWrongType(`an object { ${names.join(', ')} }`, value);
    for (const name in value) {
      if (names.includes(name)) continue;
      const similar = nearest(name, names);
      const hint =
        similar === null ? `its fields are ${names.join(', ')}` : `did you mean ${similar}?`;
      return ` has no field ${escapeControl(name)}; ${hint}`;
    }
    for (const { name, check } of entries) {
      const problem = check(value[name]);
      if (problem !== null) return `.${name}${problem}`;
    }
    return checkCombination?.(value as Type) ?? null;
  };
}

/** Accepts a discriminated union, whose field `tag` selects the check. */
export function variants(tag: string, checks: Readonly<Record<string, Check>>): Check {
  const checkTag = oneOf(...Object.keys(checks));
  return (value) => {
    if (!isObject(value)) return describeWrongType('an object', value);
    const problem = checkTag(value[tag]);
    return problem === null ? (checks[value[tag] as string] as Check)(value) : `.${tag}${problem}`;
  };
}

/** A Map, or a promise that lacks its `await`, has no fields. It must not count as an empty object. */
export function isObject(value: unknown): value is Fields {
  return Object.prototype.toString.call(value) === '[object Object]';
}

function describeWrongType(expected: string, value: unknown): string {
  const tag = Object.prototype.toString.call(value).slice('[object '.length, -1);
  const type = typeof value === 'object' ? tag : typeof value;
  return ` has to be ${expected}, not ${value === null ? 'null' : type}`;
}

type Method = (this: unknown, ...args: unknown[]) => unknown;

/** These methods throw. All other checked methods return a promise, and reject. */
const SYNCHRONOUS_METHODS = ['watch', 'namespace', 'keepAlive'];

/**
 * Wraps methods of `target`, so that invalid arguments cause a `TypeError`. A signature has a check for each
 * parameter, in their order.
 */
export function checkArguments<Name extends string>(
  target: NoInfer<Record<Name, unknown>>,
  signatures: Readonly<Record<Name, Checks<Fields>>>,
): void {
  for (const name in signatures) {
    const method = target[name] as Method;
    const parameters = Object.keys(signatures[name]);
    const checks = Object.values<Check>(signatures[name]);
    const checked: Method = function (...args) {
      for (let index = 0; index < checks.length; index++) {
        const problem = (checks[index] as Check)(args[index]);
        if (problem === null) continue;
        const text = `${name}(${parameters.join(', ')}): ${parameters[index] ?? ''}${problem}`;
        if (SYNCHRONOUS_METHODS.includes(name)) throw new TypeError(text);
        return Promise.reject(new TypeError(text));
      }
      return method.apply(this, args);
    };
    // The wrapper reports the same number of parameters as the original method.
    target[name] = Object.defineProperty(checked, 'length', { value: method.length });
  }
}
