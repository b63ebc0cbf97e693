import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { Supervisor } from './supervisor.js';

test('a supervisor that does not answer gets no action, which it could carry out much later', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'relevo-'));
  const socketPath = join(
    process.platform === 'win32' ? '\\\\.\\pipe' : '',
    folder,
    'control.sock',
  );
  const methods: unknown[] = [];
  const server = createServer(({ method, socket }) => {
    methods.push(method);
    socket.destroy();
  });
  await once(server.listen(socketPath), 'listening');
  try {
    const action = new Supervisor(socketPath, () => undefined).applyAction('kill', 1);
    await expect(action).rejects.toThrow('type fg');
    expect(methods).toEqual(['GET']);
  } finally {
    server.close();
    rmSync(folder, { recursive: true });
  }
});
