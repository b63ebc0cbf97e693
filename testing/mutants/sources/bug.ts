/** A fixed bug, as edits of one file that bring it back. */
export interface SourceBug {
  readonly name: string;
  readonly what: string;
  /** Relative to the root of the repository. */
  readonly file: string;
  readonly edits: readonly { readonly text: string; readonly replacement: string }[];
  /** Must pass without the edits, and fail with them. */
  readonly test: NamedTest;
}

export interface NamedTest {
  readonly file: string;
  /** Without the names of its `describe` blocks. */
  readonly name: string;
}

/** Returns the source with the bug. Throws unless the text of each edit occurs exactly once. */
export function plant({ name, file, edits }: SourceBug, source: string): string {
  return edits.reduce((edited, { text, replacement }) => {
    const parts = edited.split(text);
    if (parts.length === 2) return parts.join(replacement);
    throw new Error(
      `${name}: ${file} contains "${text}" ${parts.length - 1} times, but must contain it once; ` +
        'correct the edit in testing/mutants/sources/bugs',
    );
  }, source);
}
