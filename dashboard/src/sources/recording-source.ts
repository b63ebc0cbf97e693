/**
 * Writes and opens recordings: files with the frames (statuses) and events that the dashboard has seen, one JSON value
 * per line. An opened recording is a read-only `Source`, so a failover can be studied later, without the cluster.
 */
import { PICTURE } from '#core/diagnostics/picture.js';
import type { FeedLine } from '#proto/generated/relevo/v1/status.js';
import { t } from '../texts/translations.js';
import { readLines } from './proxy-api.js';
import type { Frame, Source } from './source.js';

/** The timeline keeps 3,000 frames, however long it runs. Each would need 350 KB to reach this. */
const BYTES_MAX = 1024 ** 3;
const HEADER_BYTES_MAX = 100;
const HEADER = { relevo: 'recording', format: 2 } as const;

export interface Recording {
  readonly frames: readonly Frame[];
  readonly lines: readonly FeedLine[];
}

type RecordingEntry = { readonly frame: Frame } | { readonly line: FeedLine };

/** Leaves out all keys and values. The logs of the nodes have them, also where no view shows them. */
export function withoutData({ frames, lines }: Recording): Recording {
  return {
    frames: frames.map(({ status, followsThinning }) => ({
      status: PICTURE.status(status),
      ...(followsThinning && { followsThinning }),
    })),
    lines: lines.map(PICTURE.line),
  };
}

/** Returns a Blob, because a long recording may not fit into one string. */
export function encodeRecording({ frames, lines }: Recording): Blob {
  const records: readonly unknown[] = [
    HEADER,
    ...lines.map((line) => ({ line })),
    ...frames.map((frame) => ({ frame })),
  ];
  return new Blob(records.map((each) => `${JSON.stringify(each)}\n`));
}

/** Rejects with an Error that explains what is wrong with the file. */
export async function readRecording(file: Blob): Promise<Recording> {
  if (file.size > BYTES_MAX) throw new Error(t('the recording is larger than 1 GiB'));
  const [header = ''] = (await file.slice(0, HEADER_BYTES_MAX).text()).split('\n');
  if (header.trim() !== JSON.stringify(HEADER))
    throw new Error(t('this file is not a recording of this version of Relevo'));

  const frames: Frame[] = [];
  const lines: FeedLine[] = [];
  let number = 0;
  // The last line may lack its end.
  for await (const texts of readLines(new Response(new Blob([file, '\n'])))) {
    for (const text of texts) {
      number += 1;
      if (number === 1 || text.trim() === '') continue;
      const entry = parseEntry(text);
      if (entry === null)
        throw new Error(t('line {line} of the recording is damaged', { line: String(number) }));
      if ('frame' in entry) frames.push(entry.frame);
      else lines.push(entry.line);
    }
  }
  if (frames.length === 0) throw new Error(t('the recording is empty'));
  return { frames, lines };
}

/** The frames and lines of a recording are all in the timeline, so its source only refuses. */
export function createRecordingSource(): Source {
  const rejectRead = (): Promise<never> =>
    Promise.reject(new Error('the recording contains no more data'));
  return {
    kind: 'recording',
    hasRealData: true,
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
    if (line.frame === undefined)
      return typeof line.line?.text === 'string' ? { line: line.line } : null;
    const { atMs, members, links, proxies } = line.frame.status;
    const isFrame = typeof atMs === 'number' && [members, links, proxies].every(Array.isArray);
    return isFrame ? { frame: line.frame } : null;
  } catch {
    return null;
  }
}
