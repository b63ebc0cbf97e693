/**
 * Writes and opens recordings: files with the frames (statuses) and events that the dashboard has seen, one JSON value
 * per line. An opened recording is a read-only `Source`, so a failover can be studied later, without the cluster.
 */
import type { FeedLine } from '#proto/generated/relevo/v1/status.js';
import { t } from '../texts/translations.js';
import type { Frame, Source, SourceEvents } from './source.js';

const BYTES_MAX = 64 * 1024 * 1024;
const HEADER = { relevo: 'recording', format: 2 } as const;

type RecordingEntry = { readonly frame: Frame } | { readonly line: FeedLine };

export function encodeRecording(frames: readonly Frame[], lines: readonly FeedLine[]): string {
  const records: readonly unknown[] = [
    HEADER,
    ...lines.map((line) => ({ line })),
    ...frames.map((frame) => ({ frame })),
  ];
  return `${records.map((each) => JSON.stringify(each)).join('\n')}\n`;
}

/** Passes the whole recording to `events`. Throws an Error that explains what is wrong with the text. */
export function openRecording(text: string, events: SourceEvents): Source {
  if (text.length > BYTES_MAX) throw new Error(t('the recording is larger than 64 MiB'));
  const [header = '', ...rest] = text.split('\n');
  if (header.trim() !== JSON.stringify(HEADER)) {
    throw new Error(t('this file is not a recording of this version of Relevo'));
  }
  // Parse everything before the dashboard clears its current content.
  const records = rest.flatMap((line, index) => {
    if (line.trim() === '') return [];
    const parsed = parseEntry(line);
    if (parsed === null)
      throw new Error(t('line {line} of the recording is damaged', { line: String(index + 2) }));
    return [parsed];
  });
  if (!records.some((each) => 'frame' in each)) throw new Error(t('the recording is empty'));
  events.restarted();
  events.lines(records.flatMap((each) => ('line' in each ? [each.line] : [])));
  for (const each of records) if ('frame' in each) events.frame(each.frame);
  const rejectRead = (): Promise<never> =>
    Promise.reject(new Error('the recording contains no more data'));
  return {
    kind: 'recording',
    get readOnlyReason() {
      return t('a recording is read-only');
    },
    applyAction: () => Promise.resolve({ ok: false, reason: t('a recording is read-only') }),
    store: null,
    keys: rejectRead,
    files: rejectRead,
    readFile: rejectRead,
    close: () => undefined,
  };
}

function parseEntry(text: string): RecordingEntry | null {
  try {
    const line = JSON.parse(text) as Partial<{ frame: Frame; line: FeedLine }>;
    const isFrame =
      typeof line.frame?.status.atMs === 'number' && Array.isArray(line.frame.status.members);
    return isFrame || typeof line.line?.text === 'string' ? (line as RecordingEntry) : null;
  } catch {
    return null;
  }
}
