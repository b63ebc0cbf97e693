/** Returns the first key after all keys with this prefix, or null if there is none. A character stands for one byte. */
export function endOfPrefix(prefix: string): string | null {
  let last = prefix.length - 1;
  while (last >= 0 && prefix[last] === '\xff') last -= 1;
  return last < 0 ? null : prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1);
}
