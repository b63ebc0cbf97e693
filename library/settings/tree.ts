/** Nests settings at the slashes of their names. The result is made of Maps, so `__proto__` is an ordinary name. */
import { SettingsError } from './error.js';
import { quoteKey, type Layer, type Setting } from './layers.js';

export type Tree = Map<string, Tree | Setting>;

/** Readers of a nested object are recursive. */
const DEPTH_MAX = 100;

/**
 * A stored `{}` becomes an empty Map, and so yields to the keys below it. Throws a SettingsError for any other clash of
 * `a` with `a/b`.
 */
export function toTree(settings: Layer): Tree {
  const root: Tree = new Map();
  for (const [name, setting] of settings) {
    const path = name.split('/');
    if (path.length > DEPTH_MAX) {
      const text = `${quoteKey(setting.key)} has more than ${DEPTH_MAX} levels`;
      throw new SettingsError(setting.key, text);
    }
    const last = setting.value === '{}' ? undefined : path.pop();
    let folder = root;
    for (const part of path) {
      const child = folder.get(part) ?? new Map<string, Tree | Setting>();
      if (!(child instanceof Map)) throw clash(child, setting);
      folder.set(part, child);
      folder = child;
    }
    if (last === undefined) continue;
    if (folder.has(last)) throw clash(setting, firstBelow(settings, name));
    folder.set(last, setting);
  }
  return root;
}

function firstBelow(settings: Layer, name: string): Setting | undefined {
  return [...settings].find(([other]) => other.startsWith(`${name}/`))?.[1];
}

function clash({ key }: Setting, below: Setting | undefined): SettingsError {
  const text = `${quoteKey(key)} has a value, so ${quoteKey(below?.key ?? key)} can't be nested below it; rename or delete one of them`;
  return new SettingsError(key, text);
}
