/** Wraps the messages of `npm start` to the width of the terminal. */
import wrapAnsi from 'wrap-ansi';

const INDENT = '  ';

/** Returns the lines of `text`. A line that does not fit is broken between words, and its continuation is indented. */
export function wrapLines(text: string, columns: number): readonly string[] {
  return text.split('\n').flatMap((line) => {
    if (line.length < columns) return [line];
    const margin = line.slice(0, line.length - line.trimStart().length);
    // The last column stays free, because some terminals add an empty line after a full line.
    const width = columns - 1 - margin.length - INDENT.length;
    const rows = wrapAnsi(line, width).split('\n');
    return rows.map((row, index) => margin + (index === 0 ? '' : INDENT) + row);
  });
}
