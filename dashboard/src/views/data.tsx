/** The stored data: keys with their revisions, for each node, and the files on disk. */
import { useEffect, useState } from 'preact/hooks';
import type { ShownFile, ShownPair } from '../sources/source.js';
import { cursor, frame, kind, nameOf, source, version } from '../state/store.js';
import { History } from './history.js';
import { troubleText } from './labels.js';
import { translated } from './translations.js';

const REFRESH_MS = 1_000;
const SHOWN_CHARACTERS = 40_000;

export function DataView() {
  if (kind.value === 'recording') {
    return <p class="note">A recording does not contain keys and files.</p>;
  }
  return (
    <div class="data">
      {cursor.value !== null && (
        <p class="note">Keys and files always show the current state, not the selected moment.</p>
      )}
      <Keys />
      <Files />
    </div>
  );
}

function Keys() {
  const members = frame.value?.status.members ?? [];
  const leader =
    members.find(({ status, state }) => state === 'up' && status?.role === 'leader')?.node ?? 0;
  const [node, setNode] = useState(0);
  const [prefix, setPrefix] = useState('');
  const [open, setOpen] = useState<string | null>(null);
  const other = node === 0 ? (members.find((member) => member.node !== leader)?.node ?? 0) : node;
  const left = usePairs(leader, prefix);
  const right = usePairs(other, prefix);
  const isSilent = members.some(({ node: each, state }) => each === other && state !== 'up');
  const found = [...left.pairs, ...right.pairs].map(({ key }) => key ?? '(bytes)');
  // The open key stays if it is deleted.
  const keys = [...new Set(open === null ? found : [...found, open])].sort();
  return (
    <section aria-label="keys">
      <h2>{translated('Keys')}</h2>
      <p class="row">
        <label>
          prefix <input value={prefix} onInput={(event) => setPrefix(event.currentTarget.value)} />
        </label>
        <label>
          {'compare the leader with '}
          <select value={other} onChange={(event) => setNode(Number(event.currentTarget.value))}>
            {members.map((member) => (
              <option key={member.node} value={member.node}>
                {member.name}
              </option>
            ))}
          </select>
        </label>
      </p>
      <table class="keys">
        <thead>
          <tr>
            <th scope="col">key</th>
            <th scope="col">{leader === 0 ? 'no leader' : `${nameOf(leader)} (leader)`}</th>
            <th scope="col">revision</th>
            <th scope="col">changes</th>
            <th scope="col">{`${nameOf(other)}${isSilent ? ' (no answer)' : ''}`}</th>
          </tr>
        </thead>
        <tbody>
          {keys.map((key) => {
            const [mine, its] = [left, right].map(({ pairs }) =>
              pairs.find((pair) => (pair.key ?? '(bytes)') === key),
            );
            const differs = !isSilent && mine?.modRevision !== its?.modRevision;
            const row = (
              <tr key={key} class={differs ? 'differs' : ''}>
                <th scope="row">
                  <button
                    type="button"
                    onClick={() => setOpen(open === key ? null : key)}
                    aria-expanded={open === key}
                  >
                    {key}
                  </button>
                </th>
                <td>{mine === undefined ? '–' : (mine.value ?? '(bytes)')}</td>
                <td>{mine?.modRevision ?? '–'}</td>
                <td>{mine?.version ?? '–'}</td>
                <td class={isSilent ? 'old' : ''}>
                  {its === undefined ? '–' : (its.value ?? '(bytes)')}
                </td>
              </tr>
            );
            return open === key ? [row, <History key={`history of ${key}`} of={key} />] : row;
          })}
        </tbody>
      </table>
      {(left.trouble !== null || keys.length === 0) && (
        <p class="note">{left.trouble ?? 'there are no keys yet; write one in the Cluster view'}</p>
      )}
    </section>
  );
}

interface Found {
  readonly pairs: readonly ShownPair[];
  readonly trouble: string | null;
}

function usePairs(node: number, prefix: string): Found {
  const [found, setFound] = useState<Found>({ pairs: [], trouble: 'loading …' });
  useEffect(() => {
    let isOver = false;
    const look = (): void => {
      source.value?.keys(node, prefix).then(
        (pairs) => isOver || setFound({ pairs, trouble: null }),
        (error: unknown) => isOver || setFound({ pairs: [], trouble: troubleText(error) }),
      );
    };
    look();
    const timer = setInterval(look, REFRESH_MS);
    return () => {
      isOver = true;
      clearInterval(timer);
    };
  }, [node, prefix, source.value]);
  return found;
}

function Files() {
  const members = frame.value?.status.members ?? [];
  const [chosen, setChosen] = useState(0);
  const node = chosen === 0 ? (members[0]?.node ?? 0) : chosen;
  const [files, setFiles] = useState<readonly ShownFile[]>([]);
  const [path, setPath] = useState('');
  const [text, setText] = useState('');
  const tick = Math.floor(version.value / 20);
  useEffect(() => {
    if (node === 0) return;
    source.value?.files(node).then(
      (found) => {
        setFiles(found);
        if (!found.some((file) => file.path === path)) {
          // Simulated nodes have no keys.txt.
          const keys = found.find((file) => file.path === 'keys.txt');
          setPath((keys ?? found.findLast((file) => file.path.startsWith('log/')))?.path ?? '');
        }
      },
      (error: unknown) => setText(troubleText(error)),
    );
  }, [node, tick, source.value]);
  useEffect(() => {
    if (path !== '')
      source.value
        ?.readFile(node, path)
        .then(setText, (error: unknown) => setText(troubleText(error)));
  }, [node, path, tick]);
  return (
    <section aria-label="files" class="files">
      <h2>{translated('Files')}</h2>
      <p class="row">
        <label>
          {'of '}
          <select value={node} onChange={(event) => setChosen(Number(event.currentTarget.value))}>
            {members.map((member) => (
              <option key={member.node} value={member.node}>
                {member.name}
              </option>
            ))}
          </select>
        </label>
        <label>
          <span class="unseen">file</span>
          <select value={path} onChange={(event) => setPath(event.currentTarget.value)}>
            {files.map((file) => (
              <option key={file.path} value={file.path}>
                {`${file.path} (${String(file.bytes)} bytes)`}
              </option>
            ))}
          </select>
        </label>
      </p>
      <pre role="region" tabIndex={0} aria-label="contents">
        {text.length > SHOWN_CHARACTERS ? `${text.slice(0, SHOWN_CHARACTERS)}\n…` : text}
      </pre>
    </section>
  );
}
